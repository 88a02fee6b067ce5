package partitions

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// transferTimeout is how long a stop waits for other nodes to take over the leaderships of this one. If they are distant, the
// time that the last transfer travels is added.
const transferTimeout = time.Second

// idleTransfers is how many idle partitions are transferred at the same time. Each transfer is an election, and if thousands of
// them were under way, closing the partitions would have to wait for them. It scales with the distance, as maxElections does.
const idleTransfers = 64

// busyTransfers is how many partitions in use are transferred at once, for the same reason. Further ones come before the idle ones.
const busyTransfers = 512

// commitTimeout is how long Close lets leaders wait for the commit of what they have accepted. Followers that have closed never respond,
// and their nodes stay linked while they wait for this one in turn. Slow ones do respond, so the wait is extended by commitSilence for as
// long as something was committed in the last one.
const (
	commitTimeout = 20 * time.Second
	commitSilence = 5 * time.Second
)

// BeginStop is the first step of a stop. From now on, records with acks=1 are acknowledged only when a majority has them.
func (h *Host) BeginStop() { h.stopping.Store(true) }

// TransferLeaderships transfers the leadership of each partition that is led here and has other members to one that is
// caught up. It then calls done, after transferTimeout at the latest. If it is called before the node closes its listeners,
// clients learn the new leaders from this node, and are hardly interrupted. Idle partitions whose turn does not come in that
// time elect new leaders when the node is gone.
func (h *Host) TransferLeaderships(done func()) {
	t := &transfers{finish: sync.OnceFunc(done)}
	var inUse []*hosted
	for _, p := range h.open() {
		switch s := p.View().State(); {
		case s.Role != msg.Leader || s.Lease == nil:
		case h.isBusy(p):
			inUse = append(inUse, p)
		default:
			t.idle = append(t.idle, p)
		}
	}
	trip := h.o.Farthest()
	if atOnce := busyTransfers * replica.WindowScale(trip); len(inUse) > atOnce {
		inUse, t.idle = inUse[:atOnce], slices.Concat(inUse[atOnce:], t.idle)
	}
	timer := h.o.System.Clock().AfterFunc(transferTimeout+electionTravel(trip), t.end)
	t.pending = len(inUse) + 1
	for _, p := range inUse {
		t.begin(p, t.ended)
	}
	for range idleTransfers * replica.WindowScale(trip) {
		t.next()
	}
	if t.ended(nil); t.isOver() {
		timer.Stop()
	}
}

// transfers are the transfers of a node's leaderships. Transfers may end on any goroutine.
type transfers struct {
	finish func()

	mu      sync.Mutex
	pending int       // transfers under way
	idle    []*hosted // wait for their turn
}

func (*transfers) begin(p *hosted, ended func(error)) {
	if p.postRunning(&msg.Transfer{Completion: msg.Completion{Done: ended}, To: msg.NoNode}) != nil {
		ended(nil)
	}
}

// next begins the transfer of the next idle partition, if there is one.
func (t *transfers) next() {
	t.mu.Lock()
	if len(t.idle) == 0 {
		t.mu.Unlock()
		return
	}
	p := t.idle[0]
	t.idle = t.idle[1:]
	t.pending++
	t.mu.Unlock()
	t.begin(p, func(error) {
		t.next()
		t.ended(nil)
	})
}

func (t *transfers) ended(error) {
	t.mu.Lock()
	t.pending--
	t.mu.Unlock()
	if t.isOver() {
		t.finish()
	}
}

func (t *transfers) isOver() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pending == 0
}

// end begins no further transfers, and does not wait for those under way.
func (t *transfers) end() {
	t.mu.Lock()
	t.idle = nil
	t.mu.Unlock()
	t.finish()
}

// Close is called before a clean stop. It transfers leadership; then all partitions, at the same time, answer what is
// in flight, save their state, and stop; then it calls done. New requests are refused meanwhile.
func (h *Host) Close(done func()) {
	h.mu.Lock()
	h.closing = true
	h.mu.Unlock()
	h.TransferLeaderships(func() { h.closeAll(done) })
}

func (h *Host) closeAll(done func()) {
	all := h.All()
	var pending atomic.Int64
	pending.Store(int64(len(all)) + 1)
	var timer clock.Timer
	finishOne := func() {
		if pending.Add(-1) > 0 {
			return
		}
		timer.Stop()
		if done != nil {
			done()
		}
	}
	stops := make([]func(), len(all))
	for i, id := range all {
		stops[i] = sync.OnceFunc(func() { h.Stop(id, finishOne) })
		h.finish(id, stops[i])
	}
	giveUp := func() {
		if pending.Load() == 0 {
			return
		}
		h.o.Log.Warn().Int64("partitions", pending.Load()).
			Msg("closing partitions without waiting for their followers any longer; records with acks=1 that no follower has may be lost")
		for _, stop := range stops {
			stop()
		}
	}
	timer = h.o.System.Clock().AfterFunc(commitTimeout-commitSilence, func() { h.whenCommitsStall(giveUp) })
	finishOne()
}

// whenCommitsStall calls f after the first commitSilence in which no high watermark has advanced, and no partition has closed.
func (h *Host) whenCommitsStall(f func()) {
	committed := func() (sum int64) {
		for _, p := range h.open() {
			sum += p.View().State().HighWatermark
		}
		return sum
	}
	before := committed()
	h.o.System.Clock().AfterFunc(commitSilence, func() {
		if committed() == before {
			f()
			return
		}
		h.whenCommitsStall(f)
	})
}

// finish lets a partition answer what is in flight, and then calls stop.
func (h *Host) finish(id msg.TopicPartition, stop func()) {
	found, ok := h.partitions.Load(id)
	if !ok || found.(*hosted).postRunning(&finish{done: stop}) != nil {
		stop()
	}
}
