package replica

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// votesRequested reports whether a vote request is on the wire.
func (g *group) votesRequested() bool {
	return slices.ContainsFunc(g.wire, func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgVote })
}

// The votes of the other members alone could make the candidate the leader of a term that it forgets in a crash.
func TestCandidateSyncsOwnVoteBeforeAskingForVotes(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	if err := g.members[1].core.Campaign(); err != nil {
		t.Fatal(err)
	}
	g.drive(1)
	for len(g.wire) > 0 && !g.votesRequested() { // pre-votes promise nothing, and wait for nothing
		g.deliver(0)
	}
	if g.votesRequested() || len(g.logs[1].Pending) == 0 {
		t.Fatal("others are asked for a vote that this replica would forget in a crash")
	}
	if g.flush(1, -1); !g.votesRequested() {
		t.Fatal("the vote is durable, and no vote is requested")
	}
	g.deliverAll()
	if c := g.members[1].core; !c.Leads() || c.Epoch() != 1 {
		t.Fatalf("leads: %v, epoch %d", c.Leads(), c.Epoch())
	}
}

// The sync of its own vote takes longer than an election timeout.
func TestCandidateWithSlowDiskDoesNotCampaignAgain(t *testing.T) {
	for _, voters := range [][]uint64{{1}, {1, 2, 3}} {
		g := newGroup(t, voters...)
		c := g.members[1].core
		if err := c.Campaign(); err != nil {
			t.Fatal(err)
		}
		g.drive(1)
		for len(g.wire) > 0 {
			g.deliver(0)
		}
		g.tick(1, 5*electionTicks)
		c.TryCampaign(g.now)
		g.drive(1)
		g.deliverAll()
		if !c.Leads() || c.Epoch() != 1 {
			t.Errorf("%d voters: leads: %v, epoch %d", len(voters), c.Leads(), c.Epoch())
		}
	}
}

// castVote has member 1 campaign until member 2 has voted for it. That vote is not durable yet.
func (g *group) castVote() (voter *Core) {
	g.members[1].core.TryCampaign(g.now)
	voter = g.members[2].core
	for g.drive(1); voter.vote != 1; {
		if len(g.wire) == 0 {
			g.flush(1, -1)
		}
		g.deliver(0)
	}
	return voter
}

// campaigns reports whether a member begins an election when it is asked to.
func (g *group) campaigns(id uint64) bool {
	c := g.members[id].core
	c.TryCampaign(g.now)
	return c.rn.BasicStatus().RaftState == raft.StatePreCandidate
}

func TestVoterDoesNotCampaignWhileItSavesItsVote(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.castVote()
	if g.tick(2, 10*electionTicks); g.campaigns(2) {
		t.Error("member 2 campaigns before its vote for member 1 is durable")
	}
}

func TestVoterGivesItsCandidateAnElectionTimeoutToWin(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.castVote()
	g.flush(2, -1)
	if g.tick(2, electionTicks-1); g.campaigns(2) {
		t.Error("member 2 campaigns within an election timeout of its vote for member 1")
	}
	if g.tick(2, 1); !g.campaigns(2) {
		t.Error("after an election timeout without a leader, member 2 does not campaign")
	}
}

func TestVoterDoesNotWaitForACandidateBehindABrokenLink(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.castVote()
	g.flush(2, -1)
	if g.answerPings(map[msg.NodeID]bool{1: true}); !g.campaigns(2) {
		t.Error("member 2 does not campaign")
	}
}

func TestCandidatesThatRefusedEachOtherCampaignAgainUnlessAThirdVoterCanDecide(t *testing.T) {
	for _, thirdIsAway := range []bool{false, true} {
		g := newGroup(t, 1, 2, 3)
		g.answerPings(map[msg.NodeID]bool{3: thirdIsAway})
		g.cut[3] = true
		for _, id := range []uint64{1, 2} {
			g.campaigns(id)
			g.drive(id)
		}
		g.deliverAll()
		if state := g.members[1].core.rn.BasicStatus().RaftState; state != raft.StateCandidate {
			t.Fatalf("after a split vote member 1 is %v, want a candidate", state)
		}
		if got := g.campaigns(1); got != thirdIsAway {
			t.Errorf("the third voter is away: %v; member 1 campaigns again: %v", thirdIsAway, got)
		}
	}
}

// The votes for it are on their way. Another campaign would make them worthless.
func TestCandidateWaitsForVotes(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	c := g.members[1].core
	c.TryCampaign(g.now)
	for g.drive(1); c.vote != 1; {
		g.deliver(0)
	}
	g.flush(1, -1)
	if again := c.TryCampaign(g.now); !again || c.rn.BasicStatus().RaftState != raft.StateCandidate {
		t.Errorf("asked to campaign again, the candidate is %v, to be asked again: %v", c.rn.BasicStatus().RaftState, again)
	}
	g.deliverAll()
	if !c.Leads() || c.Epoch() != 1 {
		t.Errorf("leads: %v, epoch %d", c.Leads(), c.Epoch())
	}
}

// A voter that was opened again does not know which leader counts on its earlier answers. Until that leader's lease has
// expired, or has ended with a broken link, the voter neither votes nor campaigns.
func TestReopenedVoterRespectsEarlierLease(t *testing.T) {
	for _, tt := range []struct {
		name   string
		after  time.Duration
		linked []msg.NodeID
		again  bool
		votes  bool
	}{
		{"at once", 0, nil, false, false},
		{"linked to the candidate", 0, []msg.NodeID{3}, false, false},
		{"linked to all", 0, []msg.NodeID{1, 3}, false, true},
		{"linked to all since before it was opened", 0, []msg.NodeID{1, 3}, true, false},
		{"just before the lease ends", msg.WithholdTicks*100*time.Millisecond - 1, nil, false, false},
		{"when the lease has ended", msg.WithholdTicks * 100 * time.Millisecond, nil, false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := newGroup(t, 1, 2, 3)
			g.elect(1)
			g.flush(2, -1)
			g.logs[2].Crash(0)
			g.open(2)
			opened := g.members[2].core
			opened.leadership.Reopened = tt.again
			opened.Echo = func(node msg.NodeID) (at time.Time) {
				if slices.Contains(tt.linked, node) {
					at = g.now
				}
				return at
			}
			g.now = g.now.Add(tt.after)
			g.isolate(1)
			g.members[3].core.TryCampaign(g.now)
			g.tick(3, 2*electionTicks)
			g.deliverAll()
			if got := g.members[3].core.Leads(); got != tt.votes {
				t.Errorf("with 2's vote 3 leads: %v", got)
			}
			if opened.TryCampaign(g.now); !tt.votes && opened.rn.BasicStatus().RaftState != raft.StateFollower {
				t.Errorf("2 campaigns: %v", opened.rn.BasicStatus().RaftState)
			}
		})
	}
}
