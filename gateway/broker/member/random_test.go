package member

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/test/long"
)

// simulation has a client that loses some messages, leaders that answer late or not at all, and a coordinator that
// assigns and revokes partitions. It checks the guarantees of the member.
type simulation struct {
	*testing.T
	rng    *rand.Rand
	now    time.Time
	m      *Member
	epoch  int32
	owned  map[int32]bool  // by the coordinator
	logs   [3]int64        // the end offsets of the partitions
	next   map[int32]int64 // the client's positions
	commit [3]int64        // the committed offsets
	// after is the last delivery number without a gap before it.
	after          int64
	counted        bool
	arrived        map[int64]Deliver
	lossless       bool
	fetches        []Fetch
	heartbeats     []*msg.HeartbeatConsumer
	offsetRequests []*msg.FetchOffsets
	done           int
}

// A client that acknowledges its deliveries receives every record of its partitions, in order and without gaps,
// whatever is lost. When it gets a partition back, it continues at its committed offset. Never more is in flight than
// it allows.
func TestUnacknowledgedRecordsAreRedelivered(t *testing.T) {
	seeds := long.Size[uint64](30, 300)
	for seed := range seeds {
		w := &simulation{T: t, rng: rand.New(rand.NewPCG(seed, 1)), now: time.UnixMilli(1), owned: map[int32]bool{},
			next: map[int32]int64{}, arrived: map[int64]Deliver{}}
		w.m = New(w.now, "g", "m", "")
		w.logs = [3]int64{50, 50, 50}
		for range 3000 {
			w.step()
		}
		w.finish()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

const credit = 7

func (w *simulation) push() {
	q := &model.PushRequest{Membership: model.Membership{Member: "m", Topics: []string{"a"}, Reset: model.FromEarliest},
		Deliver: "d", Credit: credit}
	if w.counted {
		q.After = &w.after
	}
	clear(w.arrived)
	w.m.Push(w.now, q, "r")
	w.effects()
}

func (w *simulation) step() {
	w.now = w.now.Add(time.Duration(w.rng.IntN(200)) * time.Millisecond)
	if due := w.m.Due(); !due.IsZero() && !due.After(w.now) {
		w.m.Tick(w.now)
		w.effects()
	}
	switch w.rng.IntN(12) {
	case 0:
		w.push() // as after a lost delivery, or without a reason
	case 1, 2:
		w.m.Credit(w.now, &model.CreditRequest{Member: "m", Receipt: model.Receipt{After: w.acknowledged()}}, "")
		w.effects()
	case 3:
		w.commitDone()
	case 4:
		w.rebalance()
	case 5:
		w.logs[w.rng.IntN(3)] += int64(w.rng.IntN(5))
	default:
		w.answer(w.rng.IntN(10) > 0)
	}
}

// isComplete reports whether all records of a partition were processed, now or before it was revoked.
func (w *simulation) isComplete(p int32) bool {
	at, mine := w.next[p]
	return mine && at == w.logs[p] || !mine && w.commit[p] == w.logs[p]
}

func (w *simulation) acknowledged() *int64 {
	if !w.counted {
		return nil
	}
	after := w.after
	return &after
}

// finish stops all failures, and waits until the client has received everything.
func (w *simulation) finish() {
	w.lossless = true
	w.owned = map[int32]bool{0: true, 1: true, 2: true}
	w.push()
	for range 5000 {
		w.now = w.now.Add(100 * time.Millisecond)
		w.m.Tick(w.now)
		w.effects()
		w.answer(true)
		w.m.Credit(w.now, &model.CreditRequest{Member: "m", Receipt: model.Receipt{After: w.acknowledged()}}, "")
		w.effects()
		if w.isComplete(0) && w.isComplete(1) && w.isComplete(2) {
			return
		}
	}
	w.Errorf("the client is at %v, the logs end at %v", w.next, w.logs)
}

// rebalance makes the coordinator assign or revoke a partition.
func (w *simulation) rebalance() {
	p := int32(w.rng.IntN(3))
	w.owned[p] = !w.owned[p]
}

// answer answers a request of the member, or fails to.
func (w *simulation) answer(well bool) {
	switch {
	case len(w.heartbeats) > 0:
		q := w.heartbeats[0]
		w.heartbeats = w.heartbeats[1:]
		w.epoch++
		q.NewEpoch, q.Interval = w.epoch, time.Second
		t := msg.AssignedTopic{Topic: topicID("a"), Name: "a"}
		for p := range int32(3) {
			if w.owned[p] {
				t.Partitions = append(t.Partitions, p)
			}
		}
		q.Assignment = &[]msg.AssignedTopic{t}
		w.m.HeartbeatAnswered(w.now, q, nil)
	case len(w.offsetRequests) > 0:
		q := w.offsetRequests[0]
		w.offsetRequests = w.offsetRequests[1:]
		for i := range q.Offsets {
			q.Offsets[i].Offset = w.commit[q.Offsets[i].Partition]
		}
		w.m.OffsetsFetched(w.now, q, nil)
	case len(w.fetches) > 0:
		w.fetched(well)
	}
	w.effects()
}

func (w *simulation) fetched(well bool) {
	i := w.rng.IntN(len(w.fetches))
	f := w.fetches[i]
	w.fetches = append(w.fetches[:i], w.fetches[i+1:]...)
	end := w.logs[f.Place.Partition]
	began := int64(0)
	if f.Start.Offset != nil {
		began = *f.Start.Offset
	}
	switch {
	case !well && w.rng.IntN(2) == 0:
		return // it is lost
	case !well:
		w.m.Fetched(w.now, f.Token, 0, 0, Busy)
	case f.MaxBytes == 0 || began >= end:
		w.m.Fetched(w.now, f.Token, began, end, nil)
	default:
		count := min(end-began, int64(1+w.rng.IntN(6)))
		base := max(0, began-int64(w.rng.IntN(3)))
		w.m.RunFetched(w.now, f.Token, msg.Run{Offset: began, Next: began + count, Count: int(began + count - base), Epoch: 3,
			Bytes: batch(base, int(began+count-base))})
		w.effects()
		w.m.Fetched(w.now, f.Token, began, end, nil)
	}
}

// effects executes the member's effects.
func (w *simulation) effects() {
	for _, e := range w.m.Effects() {
		switch e := e.(type) {
		case Heartbeat:
			w.heartbeats = append(w.heartbeats, e.Request)
		case FetchOffsets:
			w.offsetRequests = append(w.offsetRequests, e.Request)
		case Fetch:
			w.fetches = append(w.fetches, e)
			w.m.Waiting(w.now, e.Token, false)
			defer w.effects()
		case Deliver:
			if !w.counted || e.Number-w.after > credit {
				w.Errorf("delivery %d behind %d: more than the credit of %d", e.Number, w.after, credit)
			}
			if w.lossless || w.rng.IntN(20) > 0 { // or it is lost
				w.arrived[e.Number] = e
			}
			w.receive()
		case SendStatus:
			w.receiveStatus(e)
		}
	}
}

// receive processes the deliveries that have no gap before them.
func (w *simulation) receive() {
	for {
		d, came := w.arrived[w.after+1]
		if !came {
			return
		}
		w.after++
		w.done++
		p, o := d.Place.Partition, d.Run.Offset
		if at, has := w.next[p]; !has {
			w.next[p] = o
			if o != w.commit[p] {
				w.Errorf("partition %d begins at %d, and %d is committed", p, o, w.commit[p])
			}
		} else if o > at || o < w.commit[p] {
			w.Errorf("partition %d goes on at %d behind %d", p, o, at)
		}
		w.next[p] = o + 1
	}
}

// receiveStatus handles a status. The answer to a push has the number before the next delivery. Positions of revoked
// partitions are committed and dropped.
func (w *simulation) receiveStatus(e SendStatus) {
	if e.Subject == "r" {
		w.after, w.counted = e.Status.Delivery, true
	}
	for _, gone := range append(e.Status.Revoking, e.Status.Lost...) {
		for _, p := range gone.Partitions {
			if at, has := w.next[p]; has {
				w.commit[p] = at
				delete(w.next, p)
			}
		}
	}
}

func (w *simulation) commitDone() {
	var all []model.Position
	for p := range int32(3) {
		if at, has := w.next[p]; has {
			w.commit[p] = at
			all = append(all, model.Position{Topic: "a", Partition: p, Offset: at})
		}
	}
	w.m.Commit(w.now, &model.CommitRequest{Member: "m", Offsets: all}, "c")
	w.effects()
}
