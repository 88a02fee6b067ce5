package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

const entryTime = 3 * tickTime

// narrowGroup is led by member 1 on a draining node, whose links take entryTime for each entry.
type narrowGroup struct {
	*group
	inService, stopping, stuck bool
	released                   time.Time
	// queued are the messages with entries, by their member.
	queued map[uint64][]*raftpb.Message
	// busy is until when the link to a member carries the last of them.
	busy map[uint64]time.Time
}

// newNarrowGroup returns a group whose followers lack the entries of this much time.
func newNarrowGroup(t *testing.T, behind time.Duration) *narrowGroup {
	g := &narrowGroup{group: newGroup(t, 1, 2, 3), queued: map[uint64][]*raftpb.Message{}, busy: map[uint64]time.Time{}}
	g.elect(1)
	g.members[1].core.Drain = g
	g.members[1].core.Stopping = func() bool { return g.stopping }
	g.fallBehind(behind)
	return g
}

func (g *narrowGroup) Active() bool              { return !g.inService }
func (g *narrowGroup) Released() time.Time       { return g.released }
func (g *narrowGroup) NoteRelease(now time.Time) { g.released = now }

func (g *narrowGroup) fallBehind(by time.Duration) {
	for range by / entryTime {
		g.write(-1)
	}
}

func (g *narrowGroup) write(acks int16) *request { return g.post(msg.Append{Acks: acks}) }

func (g *narrowGroup) post(a msg.Append) *request {
	r := &request{Append: a}
	r.Batches, r.LeaderEpoch, r.Sink = []record.Batch{replicatest.Batch(-1, -1, -1, 1, 1)}, -1, r
	g.members[1].core.Append(&r.Append)
	g.drive(1)
	return r
}

// step is one tick.
func (g *narrowGroup) step() {
	g.now = g.now.Add(tickTime)
	for _, id := range g.voters {
		g.tick(id, 1)
	}
	for {
		g.wire = slices.DeleteFunc(g.wire, func(m *raftpb.Message) bool {
			queues := m.GetFrom() == 1 && m.GetType() == raftpb.MsgApp
			if queues {
				g.queued[m.GetTo()] = append(g.queued[m.GetTo()], m)
			}
			return queues
		})
		if len(g.wire) > 0 {
			g.deliver(0)
			continue
		}
		next := slices.IndexFunc(g.voters, func(id uint64) bool { return len(g.queued[id]) > 0 && !g.now.Before(g.busy[id]) && !g.stuck })
		if next < 0 {
			return
		}
		to := g.voters[next]
		m := g.queued[to][0]
		g.queued[to], g.wire = g.queued[to][1:], []*raftpb.Message{m}
		g.busy[to] = g.now.Add(time.Duration(len(m.GetEntries())) * entryTime)
		g.deliver(0)
		for _, id := range g.voters {
			g.flush(id, -1)
		}
	}
}

// await returns how long it takes until a transfer is answered.
func (g *narrowGroup) await(h *transferRequest) time.Duration {
	began := g.now
	for !h.answered && g.now.Sub(began) < time.Minute {
		g.step()
	}
	return g.now.Sub(began)
}

// wantFailure checks that a transfer fails after a time in a range, and that the leader stays.
func (g *narrowGroup) wantFailure(h *transferRequest, least, most time.Duration) {
	g.t.Helper()
	took := g.await(h)
	if !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) || took < least || took > most || g.leader() != 1 {
		g.t.Fatalf("got %v after %v and the leader %d, want a failure after %v to %v, and leader 1", h.err, took, g.leader(), least, most)
	}
}

const usualTransfer = transferTime + 2*tickTime

// The responses of member 2 come first, so those of member 3 commit nothing.
func TestDrainHoldsProposalsUntilTheSuccessorHasCaughtUp(t *testing.T) {
	for _, to := range []uint64{2, 3} {
		g := newNarrowGroup(t, 5*time.Second)
		acknowledged := g.write(1)
		h, held := g.transfer(1, msg.NodeID(to)), g.write(1)
		g.await(h)
		if h.err != nil || g.leader() != to {
			t.Fatalf("got %v and the leader %d, want leader %d", h.err, g.leader(), to)
		}
		if end := g.members[to].core.next; acknowledged.Err != nil || acknowledged.Base != end-1 {
			t.Errorf("the last record before the drain: got offset %d and %v, want offset %d", acknowledged.Base, acknowledged.Err, end-1)
		}
		if !errors.Is(held.Err, kerr.NotLeaderForPartition) {
			t.Errorf("the held request: got %v, want NOT_LEADER_OR_FOLLOWER", held.Err)
		}
	}
}

func TestDrainThatHasHeldInVainPausesForAMinute(t *testing.T) {
	g := newNarrowGroup(t, 15*time.Second)
	g.wantFailure(g.transfer(1, 2), msg.DrainHold-transferTime-2*tickTime, msg.DrainHold-transferTime)
	g.wantFailure(g.transfer(1, 2), 0, usualTransfer)
	for range msg.DrainPause / tickTime {
		g.step()
	}
	g.fallBehind(5 * time.Second)
	h := g.transfer(1, 2)
	g.await(h)
	if h.err != nil {
		t.Errorf("after the pause: got %v, want a transfer", h.err)
	}
}

func TestDrainEndsAlthoughProducersOutrunTheLinks(t *testing.T) {
	g := newNarrowGroup(t, 15*time.Second)
	g.wantFailure(g.transfer(1, 2), transferTime, msg.DrainHold)
	var written []*request
	for range msg.DrainPause / (2 * tickTime) {
		written = append(written, g.write(1))
		g.step()
		g.step()
	}
	if r := written[len(written)*9/10]; !r.answered || r.Err != nil {
		t.Errorf("a record late in the pause: got answered: %t, and %v, want it acknowledged", r.answered, r.Err)
	}
	h := g.transfer(1, 2)
	g.await(h)
	if h.err != nil {
		t.Errorf("after the pause: got %v, want a transfer", h.err)
	}
}

func TestFailedHoldSlowsOnlyRepeatableRequestsOfADrain(t *testing.T) {
	for name, release := range map[string]func(*narrowGroup){
		"undrain": func(g *narrowGroup) { g.inService = true; g.drive(1) },
		"stop":    func(g *narrowGroup) { g.stopping = true; g.drive(1) },
		"acks=0":  func(g *narrowGroup) { g.write(0) },
	} {
		g := newNarrowGroup(t, 15*time.Second)
		g.wantFailure(g.transfer(1, 2), transferTime, msg.DrainHold)
		r, leader := g.write(1), g.members[1].core
		if leader.Queued() == 0 {
			t.Fatalf("%s: got the request proposed at once, want it to wait for room", name)
		}
		release(g)
		if leader.Queued() > 0 || r.Err != nil {
			t.Errorf("%s: got %d bytes that wait, and %v, want the request proposed", name, leader.Queued(), r.Err)
		}
	}
}

// soundNodes is the Health of nodes among which a stalled leader resigns.
type soundNodes struct{ leadership.Unmonitored }

func (soundNodes) Fit(msg.NodeID) bool                { return true }
func (soundNodes) Path(_, _ msg.NodeID) msg.PathState { return msg.PathSound }

func TestOnlyTheBurstOfAFailedHoldDelaysAResignation(t *testing.T) {
	const usual = msg.ResignTicks * tickTime
	for name, c := range map[string]struct {
		isStuck, holdsRequest bool
		want                  time.Duration
	}{
		"a burst":                 {false, true, msg.DrainPause},
		"nothing was held":        {false, false, usual},
		"a stall before the hold": {true, true, usual - holdSilence},
	} {
		g := newNarrowGroup(t, 15*time.Second)
		g.members[1].core.leadership.Health, g.stuck = soundNodes{}, c.isStuck
		h := g.transfer(1, 2)
		if c.holdsRequest {
			g.write(1)
		}
		g.wantFailure(h, transferTime, msg.DrainHold)
		g.stuck = true
		began := g.now
		for g.leader() == 1 && g.now.Sub(began) < 2*msg.DrainPause {
			g.step()
		}
		if got := g.now.Sub(began); (got - c.want).Abs() > time.Second {
			t.Errorf("%s: got a resignation %v after the hold, want it after %v", name, got, c.want)
		}
	}
}

func TestDrainHoldsOnlyWhileTheSuccessorAdvances(t *testing.T) {
	g := newNarrowGroup(t, 5*time.Second)
	g.stuck = true
	g.wantFailure(g.transfer(1, 2), holdSilence, holdSilence+tickTime)
}

func TestOtherTransfersKeepTheirLimit(t *testing.T) {
	for name, change := range map[string]func(*narrowGroup){
		"preferred election":     func(g *narrowGroup) { g.inService = true },
		"stop of a drained node": func(g *narrowGroup) { g.stopping = true },
		"producer with acks=0":   func(g *narrowGroup) { g.write(0) },
		"plain publish, acks=1":  func(g *narrowGroup) { g.post(msg.Append{Acks: 1, Unheard: true}) },
		"plain publish, acks=-1": func(g *narrowGroup) { g.post(msg.Append{Acks: -1, Unheard: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newNarrowGroup(t, 5*time.Second)
			change(g)
			g.wantFailure(g.transfer(1, 2), 0, usualTransfer)
		})
	}
}

func TestRecordWithoutAcknowledgementEndsAHoldAndIsStored(t *testing.T) {
	for _, a := range []msg.Append{{Acks: 0}, {Acks: 1, Unheard: true}, {Acks: -1, Unheard: true}} {
		g := newNarrowGroup(t, 5*time.Second)
		h := g.transfer(1, 2)
		g.step()
		r := g.post(a)
		g.wantFailure(h, 0, tickTime)
		for i := 0; a.Acks == -1 && !r.answered && i < 100; i++ { // until the followers have caught up
			g.step()
		}
		if !r.answered || r.Err != nil {
			t.Errorf("acks=%d: got appended: %v, and %v, want the record appended", a.Acks, r.answered, r.Err)
		}
	}
}

func TestStopEndsTheHoldOfADrain(t *testing.T) {
	g := newNarrowGroup(t, 5*time.Second)
	drain := g.transfer(1, 3)
	g.step()
	g.stopping = true
	stop := g.transfer(1, msg.NoNode)
	g.wantFailure(drain, 0, 0)
	g.wantFailure(stop, transferTime, usualTransfer)
}
