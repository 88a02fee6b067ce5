package replica

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// newFortifyingGroup returns a group that 1 leads, before it asks for promises.
func newFortifyingGroup(t *testing.T) *group {
	g := newGroup(t, 1, 2, 3)
	g.winElection(1)
	return g
}

// newTicklessGroup returns a group that 1 leads, which has just had a write.
func newTicklessGroup(t *testing.T) *group {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.run(2)
	g.wantWithoutTicks(1, 2, 3)
	return g
}

func (g *group) wantWithoutTicks(want ...uint64) {
	g.t.Helper()
	got := slices.DeleteFunc(slices.Clone(g.voters), func(id uint64) bool { return g.members[id].core.Ticking() })
	if !slices.Equal(got, want) {
		g.t.Fatalf("members without ticks: got %v, want %v", got, want)
	}
}

func TestFortifiedFollowerIgnoresCandidatesAndNewsOfOtherSessions(t *testing.T) {
	g := newFortifyingGroup(t)
	g.run(2)
	g.wantWithoutTicks(1, 2, 3)
	g.now = g.now.Add(time.Hour)
	c := g.members[2].core
	c.PeerDown(1, g.now)
	c.PeerGone(1)
	c.TryCampaign(g.now)
	g.wire = append(g.wire, &raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), From: new(uint64(3)), To: new(c.Self), Term: new(c.term + 1)})
	g.run(3 * electionTicks)
	if s := c.State(g.now); s.Leader != 1 || g.leaseLeft(1) != leaseTime {
		t.Errorf("got leader %d and a lease of %v, want 1 and %v", s.Leader, g.leaseLeft(1), leaseTime)
	}
}

func TestOutdatedRequestGetsNoPromise(t *testing.T) {
	for name, outdate := range map[string]func(*group, *Core){
		"another session": func(g *group, c *Core) {
			other := &testSession{id: g.lastSession + 1, echo: g.pings(1, 2)}
			c.Session = func(msg.NodeID) leadership.Session { return other }
		},
		"released": func(g *group, c *Core) { c.Promises.Release(1, c.term, 0, g.now) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newFortifyingGroup(t)
			outdate(g, g.members[2].core)
			g.run(3)
			g.wantWithoutTicks(3)
		})
	}
}

func TestConsentFromBeforeAReleaseDoesNotSupportTheLease(t *testing.T) {
	for _, noticed := range []bool{false, true} {
		g := newFortifyingGroup(t)
		c := g.members[1].core
		g.tick(1, 1)
		c.Promises.ReleaseFollowers(g.now)
		if noticed {
			c.CheckPromises(g.now)
		}
		g.deliverAll()
		g.now = g.now.Add(leaseTime)
		if got := g.leaseLeft(1); got > 0 {
			t.Errorf("the leader has noticed the release: %v; got a lease of %v, want none", noticed, got)
		}
	}
}

func TestLateMessagesOfAnAbortedTransferElectNobody(t *testing.T) {
	for _, promisesAgain := range []bool{true, false} {
		g := newFortifyingGroup(t)
		g.run(2)
		c := g.members[1].core
		term := c.term
		c.transferLeadership(2, g.now)
		g.drive(1)
		late := g.wire
		g.wire = nil
		if !promisesAgain {
			c.Session = func(msg.NodeID) leadership.Session { return nil }
		}
		g.run(msg.TransferTicks + 4)
		g.wire = late
		g.deliverAll()
		if got := g.members[2].core.term; got != term || g.leaseLeft(1) <= 0 {
			t.Errorf("new promises: %v; got term %d and a lease of %v, want term %d and a lease", promisesAgain, got, g.leaseLeft(1), term)
		}
	}
}

func TestIdleLeaderProbesASilentMemberWithoutTicking(t *testing.T) {
	g := newFortifyingGroup(t)
	g.run(2)
	c := g.members[1].core
	g.silent[3] = true
	c.PeerDown(3, g.now)
	c.PeerUp(3, g.now)
	g.wantWithoutTicks(1, 2, 3)
	g.lost = nil
	g.run(3 * (msg.ProbeTicks + 1))
	if got := len(g.lost); got != 3 {
		t.Errorf("got %d heartbeats to the silent member, want 3", got)
	}
	g.silent[3] = false
	g.run(2 * msg.ProbeTicks)
	g.wantWithoutTicks(1, 2, 3)
	if got := c.State(g.now).InSync; len(got) != 3 {
		t.Errorf("got the ISR %v, want all members", got)
	}
}

func TestIdleGroupTicksUntilTheFeatureLevelRises(t *testing.T) {
	g := newUnfortifiedGroup(t, 1, 2, 3)
	g.answerPings(nil)
	g.elect(1)
	g.run(electionTicks)
	g.wantWithoutTicks()
	g.fortifies = true
	g.run(2)
	r := g.append(1, 5, 1, 1)
	g.deliverAll()
	g.wantWithoutTicks(1, 2, 3)
	if !r.answered || r.Err != nil {
		t.Errorf("got answered %v and %v, want success", r.answered, r.Err)
	}
}

func TestOfflineMemberLeavesTheISRUntilItResponds(t *testing.T) {
	members := []msg.Placed{{Node: 1, RaftID: 1}, {Node: 2, RaftID: 2}, {Node: 3, RaftID: 3}}
	for name, report := range map[string]func(*Core, time.Time){
		"failed disk":   func(c *Core, now time.Time) { c.MemberOffline(3, now) },
		"replaced disk": func(c *Core, now time.Time) { c.Assign(&msg.Assign{Members: members, Gone: []uint64{3}}, now) },
	} {
		g := newFortifyingGroup(t)
		g.run(2)
		leader := g.members[1].core
		report(leader, g.now)
		if got := leader.State(g.now).InSync; !slices.Equal(got, []msg.NodeID{1, 2}) {
			t.Errorf("%s: got the ISR %v, want [1 2]", name, got)
		}
		g.run(electionTicks)
		if got := leader.State(g.now).InSync; len(got) != 3 {
			t.Errorf("%s, and the news was outdated: got the ISR %v, want all three", name, got)
		}
		g.wantWithoutTicks(1, 2, 3)
	}
}

func TestHeartbeatsBeforeALeadersFirstReadyBelongToItsNewTerm(t *testing.T) {
	g := newFortifyingGroup(t)
	g.run(2)
	g.transfer(1, 2) // which raises the number of the round
	g.run(2 * electionTicks)
	g.transfer(2, 1)
	for g.wire[0].GetType() != raftpb.MsgVoteResp {
		g.deliver(0)
		for _, id := range g.voters {
			g.flush(id, -1)
		}
	}
	winner := g.members[1]
	if err := winner.receive(g.wire[0], g.now); err != nil {
		t.Fatal(err)
	}
	g.tick(1, 1)
	var numbers []uint64
	for _, m := range g.wire {
		if m.GetType() == raftpb.MsgHeartbeat && m.GetTerm() == winner.core.term {
			numbers = append(numbers, binary.BigEndian.Uint64(m.GetContext()[9:]))
		}
	}
	if want := []uint64{0, 0}; !slices.Equal(numbers, want) {
		t.Errorf("got heartbeats of the rounds %v, want %v", numbers, want)
	}
	g.deliverAll()
	g.run(electionTicks)
	g.wantWithoutTicks(1, 2, 3)
}
