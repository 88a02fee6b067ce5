package point

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// transaction is what a world knows of one transaction. The maps are by partition.
type transaction struct {
	producer       int64
	epoch          int16
	ended, commit  bool
	marker         record.Batch
	first, last    map[int]int64
	markers        map[int]int64
	endedBeforeNow bool
}

// world is a topic whose producers go on between any two looks at it. Those with odd ids use TransactionV2.
type world struct {
	random  *rand.Rand
	logs    [4][]record.Batch
	current [4]*transaction // by producer
	all     []*transaction
	now     int64
}

func data(producer int64, epoch int16) record.Batch {
	b := record.Build([]record.Record{{Value: []byte("v")}}, time.UnixMilli(1))
	b.StampProducer(producer, epoch, 0)
	b.StampTransaction()
	return b
}

func (w *world) append(p int, b record.Batch) int64 {
	at := int64(len(w.logs[p]))
	b.Stamp(at, 1)
	w.logs[p] = append(w.logs[p], b)
	return at
}

func (w *world) run(steps int) {
	for range w.random.IntN(steps) {
		w.step(int64(w.random.IntN(len(w.current))), w.random.IntN(len(w.logs)))
	}
}

func (w *world) step(id int64, p int) {
	t := w.current[id]
	if t == nil || t.ended && len(t.markers) == len(t.first) {
		t = &transaction{producer: id, first: map[int]int64{}, last: map[int]int64{}, markers: map[int]int64{}}
		if before := w.current[id]; before != nil {
			t.epoch = before.marker.ProducerEpoch()
		}
		w.current[id], w.all = t, append(w.all, t)
	}
	_, wrote := t.first[p]
	_, marked := t.markers[p]
	switch {
	case t.ended && wrote && !marked:
		t.markers[p] = w.append(p, slices.Clone(t.marker))
	case t.ended:
	case len(t.first) > 0 && w.random.IntN(3) == 0:
		w.now++
		t.ended, t.commit = true, w.random.IntN(5) > 0
		t.marker = record.BuildMarker(record.Marker{ProducerID: id, ProducerEpoch: t.epoch + int16(id%2), Commit: t.commit},
			time.UnixMilli(w.now))
	default:
		if t.last[p] = w.append(p, data(id, t.epoch)); !wrote {
			t.first[p] = t.last[p]
		}
	}
}

func (w *world) Positions() (all []msg.Position, _ error) {
	for p := range w.logs {
		w.run(40)
		at := msg.Position{End: int64(len(w.logs[p])), From: int64(len(w.logs[p]))}
		for _, t := range slices.DeleteFunc(slices.Clone(w.current[:]), func(t *transaction) bool { return t == nil }) {
			first, wrote := t.first[p]
			if _, marked := t.markers[p]; wrote && !marked {
				at.Open = append(at.Open, msg.OpenTransaction{ProducerID: t.producer, Epoch: t.epoch, FirstOffset: first})
			}
		}
		all = append(all, at)
	}
	return all, nil
}

func (w *world) Committing([]msg.OpenTransaction) (map[int64]bool, error) {
	committing := map[int64]bool{}
	for id, t := range w.current {
		committing[int64(id)] = t != nil && t.commit && len(t.markers) < len(t.first)
	}
	return committing, nil
}

func (w *world) Wait(int, msg.OpenTransaction) error { return nil }

func (w *world) Survey(surveys []msg.Survey) (found []msg.Findings, _ error) {
	for p, s := range surveys {
		found = append(found, survey(s, w.logs[p]))
	}
	return found, nil
}

func survey(s msg.Survey, log []record.Batch) msg.Findings {
	s.From = max(s.From, 0)
	v := NewSurveyor(s)
	for _, b := range log {
		if err := v.Add(b); err != nil {
			panic(err)
		}
	}
	return v.Findings()
}

// shown counts the partitions in which a copy shows records of the transaction, and those in which it shows all.
func (t *transaction) shown(points []msg.ForkPoint) (some, all int) {
	for p, first := range t.first {
		marker, marked := t.markers[p]
		commits := slices.ContainsFunc(points[p].Open, func(o msg.OpenTransaction) bool {
			return o.FirstOffset == first && o.Commit != nil
		})
		if commits || t.commit && marked && marker < points[p].End {
			if some++; t.last[p] < points[p].End {
				all++
			}
		}
	}
	return some, all
}

func TestPointSplitsNoTransaction(t *testing.T) {
	for seed := range uint64(100) {
		w := &world{random: rand.New(rand.NewPCG(seed, 0))}
		w.run(400)
		for _, x := range w.all {
			x.endedBeforeNow = x.commit
		}
		present, err := Now(w)
		if err != nil {
			t.Fatal(err)
		}
		var ends []int64
		for _, log := range w.logs {
			ends = append(ends, int64(len(log)/2+w.random.IntN(len(log)/2)))
		}
		past, err := At(w, ends)
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range w.all {
			for _, points := range [][]msg.ForkPoint{present, past} {
				if some, all := x.shown(points); some > 0 && (all != len(x.first) || !x.commit) {
					t.Fatalf("seed %d: got %+v in %d partitions, whole in %d; want all or none, at %+v", seed, x, some, all, points)
				}
			}
			if some, _ := x.shown(present); x.endedBeforeNow && some == 0 {
				t.Fatalf("seed %d: got %+v in no partition, want what was committed before the copy began", seed, x)
			}
		}
	}
}

func TestRevokedIsWhereTheSourceMayCommitWhatTheCopyAborts(t *testing.T) {
	marker := func(commit bool) record.Batch {
		return record.BuildMarker(record.Marker{ProducerID: 7, Commit: commit}, time.UnixMilli(1))
	}
	plain := func() record.Batch { return record.Gap(1) }
	for _, c := range []struct {
		name string
		log  []record.Batch
		want int64
	}{
		{"committed later", []record.Batch{plain(), data(7, 0), plain(), marker(true)}, 1},
		{"still open", []record.Batch{plain(), data(7, 0), plain()}, 1},
		{"aborted later", []record.Batch{plain(), data(7, 0), plain(), marker(false)}, -1},
		{"its batches are removed", []record.Batch{data(7, 0), marker(true), plain(), marker(true)}, 2},
		{"begun later", []record.Batch{plain(), plain(), plain(), data(7, 0), marker(true)}, -1},
	} {
		w := &world{}
		for _, b := range c.log {
			w.append(0, b)
		}
		found, got := survey(msg.Survey{End: 3, To: int64(len(c.log))}, c.log), int64(-1)
		if revoked := Conclude(&found, nil).Revoked; revoked != nil {
			got = *revoked
		}
		if got != c.want {
			t.Errorf("%s: got offset %d, want %d", c.name, got, c.want)
		}
	}
}
