package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// leaseLeft is how much longer a member's lease lasts, 0 if it has none that does.
func (g *group) leaseLeft(id uint64) time.Duration {
	s := g.members[id].core.State(g.now)
	if s.Lease == nil {
		return 0
	}
	return max(0, s.Lease.Until().Sub(g.now))
}

const leaseTime = msg.LeaseTicks * tickTime

func TestMajorityRenewsLease(t *testing.T) {
	inBothModes(t, func(t *testing.T, g *group) {
		g.elect(1)
		if got := g.leaseLeft(1); got != leaseTime {
			t.Fatalf("a new leader whom all have heard has a lease of %v", got)
		}
		if g.members[2].core.State(g.now).Lease != nil {
			t.Fatal("a follower has a lease")
		}
		g.cut[3] = true
		g.run(20)
		if got := g.leaseLeft(1); got != leaseTime {
			t.Fatalf("heard by 2 of 3 the lease lasts %v", got)
		}
		g.cut[2] = true
		g.run(3)
		if got := g.leaseLeft(1); got != leaseTime-3*tickTime {
			t.Fatalf("after three ticks without answers, the lease lasts %v", got)
		}
	})
}

// A node whose link has been silent for msg.LinkTimeout votes at once, where it would otherwise wait for the lease to expire.
func TestSilentLinkOutlastsLease(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	const fastestClock = 1.1
	if got := time.Duration(fastestClock * float64(g.leaseLeft(1))); got <= 0 || got >= msg.LinkTimeout {
		t.Errorf("got a lease of %v by a fast clock, want less than the links' timeout of %v", got, msg.LinkTimeout)
	}
	follower := g.members[2].core
	g.endSession(1, 2)
	follower.PeerDown(1, g.now)
	if follower.leadership.MustWithholdVote(g.now.Add(msg.LinkTimeout)) {
		t.Errorf("got a vote withheld for more than %v, want no longer than a silent link ends that", msg.LinkTimeout)
	}
}

// The answer took half a second.
func TestLeaseCountsFromSendingOfHeartbeat(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.members[1].core.Session = func(msg.NodeID) leadership.Session { return nil } // as over a relay, where no pings renew the lease
	g.elect(1)
	g.now = g.now.Add(tickTime)
	g.tick(1, 1)
	g.now = g.now.Add(500 * time.Millisecond)
	g.deliverAll()
	if got := g.leaseLeft(1); got != leaseTime-500*time.Millisecond {
		t.Fatalf("the lease lasts %v", got)
	}
	// What cannot be does no harm.
	for _, ctx := range [][]byte{nil, {1}, heartbeatWithoutLease.context(-1), heartbeatWithoutLease.context(time.Hour)} {
		m := &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(2)), To: new(uint64(1)),
			Term: new(uint64(g.members[1].core.term)), Context: ctx}
		if err := g.members[1].core.Step(m, 2, g.now); err != nil {
			t.Fatal(err)
		}
		g.drive(1)
	}
	if got := g.leaseLeft(1); got != leaseTime-500*time.Millisecond {
		t.Fatalf("after answers to what was never sent the lease lasts %v", got)
	}
}

// The leader's process was stopped for half a minute. Before it has received anything, its views have expired, and it
// refuses appends whatever their acks.
func TestPausedLeaderServesNothingWhenItResumes(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	s := g.members[1].core.State(g.now)
	if s.Expired(g.now) {
		t.Fatal("the lease has expired under a leader that is heard")
	}
	g.cut[1] = true
	g.now = g.now.Add(30 * time.Second)
	if !s.Expired(g.now) {
		t.Fatal("the lease of a paused leader has not expired")
	}
	for _, acks := range []int16{0, 1, -1} {
		r := &request{}
		r.Append = msg.Append{Batches: batches(replicatest.Batch(-1, 0, 0, 1, 1)), Acks: acks, LeaderEpoch: -1, Sink: r}
		g.members[1].core.Append(&r.Append)
		g.drive(1)
		if !errors.Is(r.Err, kerr.NotLeaderForPartition) {
			t.Fatalf("acks=%d: %v, %v", acks, r.answered, r.Err)
		}
	}
	// Without another leader, it serves again once it is heard, with the same view.
	g.cut[1] = false
	g.run(1)
	if s.Expired(g.now) {
		t.Fatal("the lease was not renewed")
	}
}

func TestLeaseEndsWithItsTerm(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	old := g.members[1].core.State(g.now)
	g.elect(2)
	if !old.Expired(g.now) {
		t.Fatal("a view of the term before is served")
	}
	g.elect(1)
	if !old.Expired(g.now) {
		t.Fatal("leading again revives a view of another term")
	}
}

// A member behind a broken link may vote for another candidate at once, or be another process soon.
func TestBrokenLinkEndsItsShareOfLease(t *testing.T) {
	inBothModes(t, func(t *testing.T, g *group) {
		g.elect(1)
		g.cut[3] = true
		g.run(20)
		g.endSession(1, 2)
		g.members[1].core.PeerDown(2, g.now)
		if got := g.leaseLeft(1); got != 0 {
			t.Fatalf("the lease lasts %v", got)
		}
	})
}

func TestJointLeaseNeedsBothMajorities(t *testing.T) {
	m := initialMembership([]Voter{{1, 1}, {2, 2}, {3, 3}})
	m.conf.VotersOutgoing = []uint64{1, 4, 5}
	base := time.UnixMilli(1000)
	at := map[uint64]time.Time{1: base.Add(9), 2: base.Add(8), 3: base.Add(7), 4: base.Add(2), 5: base.Add(1)}
	f := func(id uint64) time.Time { return at[id] }
	if got, ok := m.voters().QuorumTime(f); !ok || got != base.Add(2) {
		t.Fatalf("heard %v, %v", got, ok)
	}
	delete(at, 4)
	delete(at, 5)
	if _, ok := m.voters().QuorumTime(f); ok {
		t.Fatal("the majority that goes was never heard")
	}
}
