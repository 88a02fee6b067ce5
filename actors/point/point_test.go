//troupe:norace

package point

import (
	"encoding/json"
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
	decided        int64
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
	// ownTimes gives each marker the time at which it is written, as release 28375a93 does. If still is set, nothing is written.
	ownTimes, still bool
	read            int // batches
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
	if w.still {
		return
	}
	for range w.random.IntN(steps) {
		w.step(int64(w.random.IntN(len(w.current))), w.random.IntN(len(w.logs)))
	}
}

func (w *world) step(id int64, p int) {
	t := w.current[id]
	if t == nil || t.ended && len(t.markers) == len(t.first) {
		t = &transaction{producer: id, first: map[int]int64{}, last: map[int]int64{}, markers: map[int]int64{}}
		if before := w.current[id]; before != nil {
			t.epoch = before.epoch + int16(id%2)
		}
		w.current[id], w.all = t, append(w.all, t)
	}
	_, wrote := t.first[p]
	_, marked := t.markers[p]
	switch {
	case t.ended && wrote && !marked:
		m, at := record.Marker{ProducerID: id, ProducerEpoch: t.epoch + int16(id%2), Commit: t.commit, SharedTime: !w.ownTimes}, t.decided
		if w.ownTimes {
			w.now++
			at = w.now
		}
		t.markers[p] = w.append(p, record.BuildMarker(m, time.UnixMilli(at)))
	case t.ended:
	case len(t.first) > 0 && w.random.IntN(3) == 0:
		w.now++
		t.ended, t.commit, t.decided = true, w.random.IntN(5) > 0, w.now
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
		found = append(found, w.survey(s, w.logs[p]))
	}
	return found, nil
}

// survey pauses now and then, and resumes from what another node would get.
func (w *world) survey(s msg.Survey, log []record.Batch) msg.Findings {
	s.From = max(s.From, 0)
	v := NewSurveyor(s)
	for at := s.From; at < s.To && !v.Done(); at++ {
		w.read++
		err := v.Add(log[at])
		if at%101 == 30 && err == nil {
			text, _ := json.Marshal(v.Pause(at + 1))
			s.Resume = nil
			err = json.Unmarshal(text, &s.Resume)
			v = NewSurveyor(s)
		}
		if err != nil {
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

// Only markers with their own times may lead to a split, and only with a warning.
func TestPointSplitsNoTransaction(t *testing.T) {
	for seed := range uint64(150) {
		w := &world{random: rand.New(rand.NewPCG(seed, 0)), ownTimes: seed >= 100}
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
			for _, at := range []Point{present, past} {
				if some, all := x.shown(at.Partitions); some > 0 && (all != len(x.first) && at.Warning == "" || !x.commit) {
					t.Fatalf("seed %d: got %+v in %d partitions, whole in %d; want all or none, at %+v", seed, x, some, all, at)
				}
				if at.Warning != "" && !w.ownTimes {
					t.Fatalf("seed %d: got the warning %q, want none", seed, at.Warning)
				}
			}
			if some, _ := x.shown(present.Partitions); x.endedBeforeNow && some == 0 {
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
		found, got := w.survey(msg.Survey{End: 3, To: int64(len(c.log))}, c.log), int64(-1)
		if revoked := Conclude(&found, nil).Revoked; revoked != nil {
			got = *revoked
		}
		if got != c.want {
			t.Errorf("%s: got offset %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPastPointReadsOnlyTheShorterSideIfThatHasNoTransactions(t *testing.T) {
	w := &world{still: true}
	commit := record.BuildMarker(record.Marker{ProducerID: 7, Commit: true}, time.UnixMilli(1))
	for at := range 100 {
		switch at {
		case 40:
			w.append(0, data(7, 0))
		case 60:
			w.append(0, commit)
		default:
			w.append(0, record.Gap(1))
		}
	}
	for _, c := range []struct {
		end        int64
		read, open int
	}{{3, 3, 0}, {95, 5, 0}, {45, 41 + 100, 1}, {55, 6 + 100, 1}} {
		w.read = 0
		at, err := At(w, []int64{c.end, 0, 0, 0})
		if err != nil || at.Partitions[0].End != c.end || len(at.Partitions[0].Open) != c.open || w.read != c.read {
			t.Errorf("at %d: got %+v, %v after %d batches; want %d open transactions after %d", c.end, at, err, w.read, c.open, c.read)
		}
	}
}
