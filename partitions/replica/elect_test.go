package replica

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// loseLeader ends the sessions of member 1, and leaves it to the test to tell the others.
func (g *group) loseLeader() {
	g.cut[1] = true
	g.endSession(1, 2)
	g.endSession(1, 3)
}

func TestFollowersCampaignInOrderOnceTheirLeaderIsGone(t *testing.T) {
	g := newTicklessGroup(t)
	g.loseLeader()
	first, second := g.members[2].core, g.members[3].core
	if a, b := first.PeerDown(1, g.now), second.PeerDown(1, g.now); a <= leaseTime || b-a != nextCampaignDelay {
		t.Fatalf("got the delays %v and %v, want more than a lease, and %v between them", a, b, nextCampaignDelay)
	}
	g.drive(2)
	g.drive(3)
	if got, again := second.State(g.now).Leader, second.PeerDown(1, g.now); got != msg.NoNode || again != 0 {
		t.Fatalf("got the leader %d and another campaign after %v, want neither", got, again)
	}
	if retries := first.TryCampaign(g.now); !retries || first.rn.BasicStatus().RaftState != raft.StateFollower {
		t.Fatalf("during the lease: got %v and a retry %v, want a follower that retries", first.rn.BasicStatus().RaftState, retries)
	}
	if a, b := first.PeerGone(1), second.PeerGone(1); a != firstCampaignDelay || b-a != nextCampaignDelay {
		t.Fatalf("got the delays %v and %v, want %v, and %v between them", a, b, firstCampaignDelay, nextCampaignDelay)
	}
	first.TryCampaign(g.now)
	g.drive(2)
	g.deliverAll()
	if competes := second.TryCampaign(g.now); !first.Leads() || competes {
		t.Errorf("member 2 leads: %v, and 3 campaigns: %v, want true and false", first.Leads(), competes)
	}
}

// The link is replaced, and the leader heard again, before the replica gets its turn.
func TestReplicaFollowsItsLeaderAgainAfterBrokenLink(t *testing.T) {
	g := newTicklessGroup(t)
	g.now = g.now.Add(leadership.RecentUse)
	g.loseLeader()
	c := g.members[2].core
	c.PeerDown(1, g.now)
	if err := c.Step(newHeartbeat(g.members[1].core, raftpb.MsgHeartbeat, 2, heartbeatWithLease, 0), 1, g.now); err != nil {
		t.Fatal(err)
	}
	g.drive(2)
	if got := c.State(g.now).Leader; got != 1 || !c.Ticking() || c.TryCampaign(g.now) {
		t.Errorf("got the leader %d and the state %v, want 1, ticks and no campaign", got, c.leadership.State())
	}
}

// An idle group without a leader has no ticks, so that thousands of them don't hold up those in use. Its owner decides when
// it campaigns. A group that was written to lately has clients that wait.
func TestIdleReplicaAwaitsItsTurnWithoutLeader(t *testing.T) {
	for idleFor, want := range map[time.Duration]leadership.State{0: leadership.Ticking, leadership.RecentUse: leadership.AwaitingTurn} {
		g := newTicklessGroup(t)
		g.now = g.now.Add(idleFor)
		g.loseLeader()
		for _, id := range []uint64{2, 3} {
			c := g.members[id].core
			c.PeerDown(1, g.now)
			c.PeerGone(1)
			if got := c.leadership.State(); got != want || c.Ticking() != (want == leadership.Ticking) || c.ComesFirst() != (id == 2) {
				t.Errorf("idle for %v, member %d is %v, ticks: %v, comes first: %v; want %v, and 2 first", idleFor, id, got, c.Ticking(),
					c.ComesFirst(), want)
			}
			g.drive(id)
		}
		g.members[2].core.TryCampaign(g.now)
		g.drive(2)
		g.deliverAll()
		if s := g.members[3].core.State(g.now); !g.members[2].core.Leads() || s.Leader != 2 {
			t.Errorf("idle for %v, member 3 follows %d, want 2", idleFor, s.Leader)
		}
	}
}
