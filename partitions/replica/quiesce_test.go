package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// answerPings gives every member the pings of its node. Nodes in away don't answer.
func (g *group) answerPings(away map[msg.NodeID]bool) {
	g.broken = map[msg.NodeID]uint64{}
	for _, id := range g.voters {
		g.members[id].core.Breaks = func(node msg.NodeID) uint64 { return g.broken[node] }
		g.members[id].core.Echo = func(node msg.NodeID) time.Time {
			if away[node] {
				return time.Time{}
			}
			return g.now.Add(-10 * time.Millisecond)
		}
	}
}

func (g *group) quiesced() []uint64 {
	var out []uint64
	for _, id := range g.voters {
		if !g.members[id].core.Ticking() {
			out = append(out, id)
		}
	}
	return out
}

// quiesceTime is the number of ticks after which an idle group has quiesced.
const quiesceTime = msg.AwayTicks + 3

// newQuiescedGroup returns a quiesced group that 1 leads, and the nodes that answer no pings.
func newQuiescedGroup(t *testing.T) (*group, map[msg.NodeID]bool) {
	t.Helper()
	g := newQuiescingGroup(t, 1, 2, 3)
	away := map[msg.NodeID]bool{}
	g.answerPings(away)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.run(quiesceTime)
	if got := g.quiesced(); !slices.Equal(got, []uint64{1, 2, 3}) {
		t.Fatalf("quiesced are %v", got)
	}
	return g, away
}

func TestIdleGroupQuiesces(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	g.now = g.now.Add(time.Hour)
	g.run(0)
	s := g.members[1].core.State(g.now)
	if g.leaseLeft(1) < leaseTime-20*time.Millisecond || !slices.Equal(s.InSync, []msg.NodeID{1, 2, 3}) {
		t.Fatalf("after an hour the lease lasts %v, in sync are %v", g.leaseLeft(1), s.InSync)
	}
	g.members[1].core.TopicConfig.MinInsyncReplicas = 3
	r := g.append(1, 5, 1, 1)
	g.deliverAll()
	if r.Err != nil || len(g.quiesced()) != 0 {
		t.Fatalf("%v, quiesced are %v", r.Err, g.quiesced())
	}
	if got := g.leaseLeft(1); got < leaseTime-20*time.Millisecond {
		t.Fatalf("woken, its lease lasts %v", got)
	}
	g.run(quiesceTime)
	if got := g.quiesced(); len(got) != 3 {
		t.Fatalf("quiesced again are %v", got)
	}
}

func TestGroupDoesNotQuiesceWithoutPings(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	g.elect(1)
	g.run(9)
	if got := g.quiesced(); len(got) != 0 {
		t.Fatalf("quiesced are %v", got)
	}
}

func TestGroupDoesNotQuiesceWhileMemberIsBehind(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	away := map[msg.NodeID]bool{}
	g.answerPings(away)
	g.elect(1)
	g.cut[3] = true
	g.append(1, 5, 0, 1)
	g.run(9)
	if got := g.quiesced(); len(got) != 0 {
		t.Fatalf("quiesced are %v", got)
	}
	// Its link is known to be broken: the others don't wait for it, and it is not in sync.
	away[3] = true
	g.members[1].core.PeerDown(3, g.now)
	g.run(quiesceTime)
	if got := g.quiesced(); !slices.Equal(got, []uint64{1, 2}) {
		t.Fatalf("quiesced are %v", got)
	}
	if s := g.members[1].core.State(g.now); !slices.Equal(s.InSync, []msg.NodeID{1, 2}) {
		t.Fatalf("in sync are %v", s.InSync)
	}
	// With a link again they do, until it has answered.
	away[3] = false
	g.members[1].core.PeerUp(3, g.now)
	g.run(9)
	if got := g.quiesced(); len(got) != 0 {
		t.Fatalf("before member 3 has answered quiesced are %v", got)
	}
	g.cut[3] = false
	g.run(2)
	if s := g.members[1].core.State(g.now); !slices.Equal(s.InSync, []msg.NodeID{1, 2, 3}) ||
		g.logs[3].LastIndex() != g.logs[1].LastIndex() {
		t.Fatalf("in sync are %v, member 3 has %d", s.InSync, g.logs[3].LastIndex())
	}
}

// The member answers over a third node, as its own has no link to the leader's.
func TestGroupDoesNotQuiesceWhileMemberHasNoLink(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	away := map[msg.NodeID]bool{3: true}
	g.answerPings(away)
	g.elect(1)
	g.run(9)
	if got := g.quiesced(); len(got) != 0 {
		t.Fatalf("quiesced are %v: the leader would not notice that member 3 is lost", got)
	}
	delete(away, 3)
	g.run(quiesceTime)
	if got := g.quiesced(); !slices.Equal(got, []uint64{1, 2, 3}) {
		t.Fatalf("with the link back quiesced are %v, want all", got)
	}
}

// The leader has just lost its link to the member's node, and has not heard yet that the member answers over a third one.
func TestLeaderKeepsMemberWhoseLinkHasBroken(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	g.answerPings(nil)
	g.elect(1)
	g.deliverAll()
	for at, lost := range map[uint64]msg.NodeID{1: 3, 3: 1} {
		c := g.members[at].core
		ping := c.Echo
		c.Echo = func(node msg.NodeID) time.Time {
			if node == lost {
				return time.Time{}
			}
			return ping(node)
		}
		c.PeerDown(lost, g.now)
	}
	g.run(30)
	if got := g.members[3].core.State(g.now).Leader; got != 1 {
		t.Errorf("member 3 follows %v, want 1", got)
	}
	if got := g.members[1].core.State(g.now).InSync; !slices.Equal(got, []msg.NodeID{1, 2, 3}) {
		t.Errorf("in sync are %v, want 1, 2 and 3", got)
	}
}

// The link to the leader of a quiesced group breaks. Its members forget the leader. As soon as they know that its
// process has ended, they campaign one after the other.
func TestLostLeaderOfQuiescedGroupIsReplaced(t *testing.T) {
	g, away := newQuiescedGroup(t)
	g.cut[1], away[1] = true, true
	first, second := g.members[2].core.PeerDown(1, g.now), g.members[3].core.PeerDown(1, g.now)
	if first <= 0 || second-first != nextCampaignDelay {
		t.Fatalf("they campaign after %v and %v", first, second)
	}
	g.drive(2)
	g.drive(3)
	if s := g.members[3].core.State(g.now); s.Leader != msg.NoNode || g.members[2].core.PeerDown(1, g.now) != 0 {
		t.Fatalf("the leader is still %d", s.Leader)
	}
	if !g.members[2].core.TryCampaign(g.now) || g.members[2].core.rn.BasicStatus().RaftState != raft.StateFollower {
		t.Fatal("it campaigns while the old leader may still have a lease, or gives up")
	}
	first, second = g.members[2].core.PeerGone(1), g.members[3].core.PeerGone(1)
	if first != firstCampaignDelay || second != first+nextCampaignDelay || !g.members[2].core.TryCampaign(g.now) {
		t.Fatal("it does not campaign")
	}
	g.drive(2)
	g.deliverAll()
	if !g.members[2].core.Leads() || g.members[3].core.TryCampaign(g.now) {
		t.Fatal("2 does not lead, or 3 campaigns against it")
	}
	// The pings of the old leader's node are not answered.
	away[2], away[3] = true, true
	if got := g.leaseLeft(1); got != 0 {
		t.Fatalf("its lease lasts %v", got)
	}
	r := g.append(1, 5, 1, 1)
	if !errors.Is(r.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("it takes an append: %v, %v", r.answered, r.Err)
	}
}

// The member does so before it can vote for another candidate.
func TestWokenMemberWakesItsLeader(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	m := &raftpb.Message{Type: raftpb.MsgPreVote.Enum(), From: new(uint64(3)), To: new(uint64(2)), Term: new(uint64(9)),
		Index: new(uint64(9)), LogTerm: new(uint64(9))}
	if err := g.members[2].core.Step(m, 3, g.now); err != nil {
		t.Fatal(err)
	}
	g.drive(2)
	if got := g.quiesced(); !slices.Equal(got, []uint64{1, 3}) {
		t.Fatalf("quiesced are %v", got)
	}
	g.run(1)
	if got := g.quiesced(); !slices.Equal(got, []uint64{3}) {
		t.Fatalf("quiesced are %v", got)
	}
	g.run(quiesceTime)
	if got := g.quiesced(); len(got) != 3 || g.leader() != 1 {
		t.Fatalf("soon afterwards quiesced are %v, %d leads, want all, and 1", got, g.leader())
	}
}

// The members may have elected another leader by the time a busy one handles the message that would wake it.
func TestMessageThatWaitsHoldsLeaseOfQuiescedLeader(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	c := g.members[1].core
	lease := c.State(g.now).Lease.(interface{ HoldQuiesced() })
	lease.HoldQuiesced()
	arrived := g.now
	for _, after := range []time.Duration{0, leaseTime / 2, 2 * leaseTime} {
		g.now = arrived.Add(after)
		if got, want := g.leaseLeft(1), max(0, leaseTime-after-10*time.Millisecond); got != want {
			t.Errorf("%v after the message came, the lease lasts %v, want %v", after, got, want)
		}
	}
	wakes := newHeartbeat(c, raftpb.MsgHeartbeatResp, 1, heartbeatAwake, 0)
	wakes.From = new(uint64(2))
	if err := c.Step(wakes, 2, g.now); err != nil {
		t.Fatal(err)
	}
	if got := g.leaseLeft(1); got != 0 {
		t.Errorf("woken, the lease lasts %v before a member has answered, want 0", got)
	}
	g.drive(1)
	g.run(2)
	if got := g.leaseLeft(1); got == 0 || g.leader() != 1 {
		t.Errorf("after answers of the members the lease lasts %v, and %d leads", got, g.leader())
	}
}

// askToQuiesce returns a group whose leader, 1, has not handled its members' answers yet.
func askToQuiesce(t *testing.T) *group {
	t.Helper()
	g := newQuiescingGroup(t, 1, 2, 3)
	g.answerPings(nil)
	g.elect(1)
	for g.members[1].core.leadership.State() != leadership.Quiescing {
		g.deliverAll()
		g.now = g.now.Add(tickTime)
		g.tick(1, 1)
	}
	return g
}

// A message that wakes the leader may wait behind the answers. The member that sent it may follow another leader soon.
func TestPingsRenewLeaseOnlyAfterEarlierMessages(t *testing.T) {
	g := askToQuiesce(t)
	g.deliverAll()
	if got := g.quiescedLeaders(); got != 1 {
		t.Fatalf("%d leaders have quiesced, want 1", got)
	}
	g.now = g.now.Add(leaseTime / 2)
	if got, want := g.leaseLeft(1), leaseTime/2; got != want {
		t.Errorf("the lease lasts %v, want %v from when the members were asked", got, want)
	}
	g.tick(1, 2)
	if got, want := g.leaseLeft(1), leaseTime-10*time.Millisecond; got != want {
		t.Errorf("after two ticks the lease lasts %v, want %v from the last ping", got, want)
	}
}

func TestLeaderDoesNotQuiesceWithOldAnswers(t *testing.T) {
	g := askToQuiesce(t)
	g.now = g.now.Add(leaseTime)
	g.deliverAll()
	if got := g.quiescedLeaders(); got != 0 {
		t.Errorf("%d leaders have quiesced, want none", got)
	}
	if got := g.leaseLeft(1); got != 0 {
		t.Errorf("the lease lasts %v, want 0", got)
	}
}

func (g *group) quiescedLeaders() int {
	n := 0
	for _, m := range g.members {
		if m.core.leadership.Quiesced() && m.core.Elected() {
			n++
		}
	}
	return n
}

// Member 3 does not receive the heartbeat that asks it to quiesce. It may soon vote for another leader.
func TestLeaderQuiescesAfterAllItsMembers(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	g.answerPings(nil)
	g.elect(1)
	for g.members[1].core.leadership.State() != leadership.Quiescing {
		g.now = g.now.Add(tickTime)
		g.tick(1, 1)
		if g.members[1].core.leadership.State() == leadership.Quiescing {
			g.wire = slices.DeleteFunc(g.wire, func(m *raftpb.Message) bool { return m.GetTo() == 3 })
		}
		g.deliverAll()
	}
	if got := g.quiesced(); !slices.Equal(got, []uint64{2}) {
		t.Fatalf("quiesced are %v, want 2", got)
	}
	g.run(msg.SilentTicks)
	if len(g.quiesced()) != 0 {
		t.Fatalf("without an answer of member 3 quiesced are %v, want none", g.quiesced())
	}
	if g.run(quiesceTime); len(g.quiesced()) != 3 {
		t.Fatalf("asked again, quiesced are %v, want all", g.quiesced())
	}
}

// The nodes of the members are linked again, and the members follow another leader, before a busy leader knows that its
// links were broken.
func TestPingsOverLaterLinkDontRenewLease(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	g.answerPings(nil)
	c := g.members[1].core
	g.elect(1)
	g.run(quiesceTime)
	g.now = g.now.Add(time.Hour)
	if g.broken[2]++; g.leaseLeft(1) == 0 {
		t.Error("without the link to one member of two the lease has expired")
	}
	if g.broken[3]++; g.leaseLeft(1) != 0 {
		t.Errorf("after both links were replaced the lease lasts %v, want 0", g.leaseLeft(1))
	}
	c.leadership.Wake(g.now)
	if g.leaseLeft(1) != 0 {
		t.Errorf("woken, the lease lasts %v before a member has answered, want 0", g.leaseLeft(1))
	}
}

// The member has an entry that its leader does not count as committed there.
func TestMemberQuiescesOnlyWithLeadersLog(t *testing.T) {
	for name, other := range map[string]uint64{"as much": 0, "less": 1} {
		g := newQuiescingGroup(t, 1, 2, 3)
		g.answerPings(nil)
		g.elect(1)
		g.deliverAll()
		c := g.members[2].core
		m := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(c.term),
			Commit: new(c.last - other), Context: heartbeatQuiesce.context(0)}
		if err := c.Step(m, 1, g.now); err != nil {
			t.Fatal(err)
		}
		g.drive(2)
		if c.Ticking() != (other > 0) {
			t.Errorf("asked to quiesce with %s than it has, it ticks: %v", name, c.Ticking())
		}
		answer := g.wire[len(g.wire)-1]
		if what := heartbeatKind(answer.GetContext()[0]); (what == heartbeatAwake) != (other > 0) {
			t.Errorf("it answers %v", what)
		}
	}
}

// The leader's last message may arrive after the news of its broken link.
func TestMemberDoesNotQuiesceForLostLeader(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	away := map[msg.NodeID]bool{}
	g.answerPings(away)
	g.elect(1)
	g.deliverAll()
	c := g.members[2].core
	away[1] = true
	c.PeerDown(1, g.now)
	m := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(c.term),
		Commit: new(c.last), Context: heartbeatQuiesce.context(0)}
	if err := c.Step(m, 1, g.now); err != nil {
		t.Fatal(err)
	}
	g.drive(2)
	if !c.Ticking() {
		t.Error("the member has quiesced, and would wait for its lost leader forever")
	}
}

// A quiesced leader has heard nothing for long, and all its members have everything.
func TestQuiescedGroupTransfersLeadership(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	g.now = g.now.Add(time.Hour)
	h := g.transfer(1, 2)
	g.deliverAll()
	if !h.answered || h.err != nil || !g.members[2].core.Leads() {
		t.Fatalf("answered: %v, %v", h.answered, h.err)
	}
}

// The leader has to find out that no member receives its messages.
func TestAppendWakesIsolatedLeader(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	g.cut[2], g.cut[3] = true, true
	r := g.append(1, 5, 1, 1)
	if !g.members[1].core.Ticking() {
		t.Fatal("the leader is still quiesced, and the append would wait forever")
	}
	g.run(3 * electionTicks)
	if !errors.Is(r.Err, kerr.NotLeaderForPartition) {
		t.Fatalf("the append was answered: %v, %v", r.answered, r.Err)
	}
}

// The member had everything when its node went away, and a quiesced group has no ticks that measure for how long it has
// been away.
func TestAbsentMemberOfQuiescedGroupIsNotInSync(t *testing.T) {
	g := newQuiescingGroup(t, 1, 2, 3)
	g.answerPings(map[msg.NodeID]bool{3: true})
	g.elect(1)
	g.cut[3] = true
	g.members[1].core.PeerDown(3, g.now)
	g.run(quiesceTime)
	if s := g.members[1].core.State(g.now); g.members[1].core.Ticking() || !slices.Equal(s.InSync, []msg.NodeID{1, 2}) {
		t.Fatalf("quiesced are %v, in sync %v", g.quiesced(), s.InSync)
	}
}

// An idle leader has nothing to do when a member is lost. The member may vote for another leader when it returns, before the
// present one knows of the new link. So its pings must not renew the lease when member 2 is lost at the same time.
func TestLeaderStaysQuiescedWithoutLostMember(t *testing.T) {
	g, away := newQuiescedGroup(t)
	c := g.members[1].core
	g.cut[3], away[3] = true, true
	g.broken[3]++
	c.PeerDown(3, g.now)
	g.drive(1)
	if s := c.State(g.now); c.Ticking() || len(g.wire) > 0 || !slices.Equal(s.InSync, []msg.NodeID{1, 2}) || g.leaseLeft(1) == 0 {
		t.Fatalf("the leader ticks: %v, and sends %d messages; in sync are %v; its lease lasts %v", c.Ticking(), len(g.wire), s.InSync,
			g.leaseLeft(1))
	}
	away[2], away[3] = true, false
	if got := g.leaseLeft(1); got != 0 {
		t.Fatalf("with member 3 back and member 2 lost the lease lasts %v, want 0", got)
	}
	if c.PeerDown(2, g.now); !c.Ticking() {
		t.Fatal("without a majority the leader stays quiesced")
	}
}

// The members that live quiesce under their new leader. When the lost one returns, it gets what it has missed, and
// follows.
func TestGroupQuiescesAfterItLostItsLeader(t *testing.T) {
	g, away := newQuiescedGroup(t)
	g.cut[1], away[1] = true, true
	for _, id := range []uint64{2, 3} {
		g.members[id].core.PeerDown(1, g.now)
		g.members[id].core.PeerGone(1)
		g.drive(id)
	}
	g.members[2].core.TryCampaign(g.now)
	g.drive(2)
	g.deliverAll()
	g.append(2, 5, 1, 1)
	g.run(quiesceTime)
	if g.members[2].core.Ticking() || g.members[3].core.Ticking() {
		t.Fatal("they don't quiesce while member 1 is away")
	}
	g.open(1)
	g.answerPings(away)
	g.cut[1], away[1] = false, false
	for _, id := range []uint64{2, 3} {
		g.members[id].core.PeerUp(1, g.now)
		g.drive(id)
	}
	g.run(6)
	back, leader := g.members[1].core.State(g.now), g.members[2].core.State(g.now)
	if back.Leader != 2 || back.HighWatermark != leader.HighWatermark || !slices.Equal(leader.InSync, []msg.NodeID{1, 2, 3}) {
		t.Fatalf("member 1 follows %d up to offset %d, want 2 up to %d; in sync are %v", back.Leader, back.HighWatermark,
			leader.HighWatermark, leader.InSync)
	}
	if got := g.quiesced(); len(got) != 3 {
		t.Fatalf("with all members back quiesced are %v", got)
	}
}

// The link is replaced, and the leader heard again, before the replica gets to do anything.
func TestReplicaFollowsItsLeaderAgainAfterBrokenLink(t *testing.T) {
	g, _ := newQuiescedGroup(t)
	c := g.members[2].core
	c.PeerDown(1, g.now)
	heartbeat := newHeartbeat(g.members[1].core, raftpb.MsgHeartbeat, 2, heartbeatWithLease, 0)
	if err := c.Step(heartbeat, 1, g.now); err != nil {
		t.Fatal(err)
	}
	g.drive(2)
	if got := c.State(g.now).Leader; got != 1 || c.leadership.AwaitsTurn() || c.TryCampaign(g.now) {
		t.Errorf("the leader is %d, want 1; the replica awaits its turn: %v", got, c.leadership.AwaitsTurn())
	}
}

// An idle group without a leader has no ticks, so that thousands of them don't hold up those in use. Its owner decides when
// it campaigns. A group that was written to lately has clients that wait.
func TestIdleReplicaAwaitsItsTurnWithoutLeader(t *testing.T) {
	for _, tt := range []struct {
		name  string
		after time.Duration // since the last write
		waits bool
	}{{"just written", 0, false}, {"idle", leadership.RecentUse, true}} {
		t.Run(tt.name, func(t *testing.T) {
			g, away := newQuiescedGroup(t)
			g.now = g.now.Add(tt.after)
			g.cut[1], away[1] = true, true
			for _, id := range []uint64{2, 3} {
				c := g.members[id].core
				c.PeerDown(1, g.now)
				c.PeerGone(1)
				if c.leadership.AwaitsTurn() != tt.waits || c.Ticking() == tt.waits || c.ComesFirst() != (id == 2) {
					t.Errorf("member %d awaits its turn: %v, ticks: %v, comes first: %v", id, c.leadership.AwaitsTurn(), c.Ticking(),
						c.ComesFirst())
				}
				g.drive(id)
			}
			g.members[2].core.TryCampaign(g.now)
			g.drive(2)
			g.deliverAll()
			if s := g.members[3].core.State(g.now); !g.members[2].core.Leads() || s.Leader != 2 {
				t.Errorf("member 3 follows %d, want 2", s.Leader)
			}
		})
	}
}
