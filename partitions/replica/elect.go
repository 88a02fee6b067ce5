package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/troupe/troupe/actors/msg"
)

// When a group loses its leader, its voters campaign one after the other, in the order of the configuration, so that
// the first one has won before the next one starts.
const (
	firstCampaignDelay = 5 * time.Millisecond  // time for the other members to notice the loss, too
	nextCampaignDelay  = 30 * time.Millisecond // between two voters
	RetryCampaignDelay = 100 * time.Millisecond
	CampaignTries      = 10
)

// PeerDown reports that the link to a node is broken. It returns the delay before this replica should call TryCampaign,
// or 0 if the node did not host the group's leader. That leader may still be alive and hold a lease that this replica's
// answers gave it: until PeerGone is called or that lease has expired, this replica neither campaigns nor votes. An idle
// replica stays quiesced until then (AwaitsTurn).
func (c *Core) PeerDown(node msg.NodeID, now time.Time) time.Duration {
	if c.damage != nil {
		return 0
	}
	if c.role == msg.Leader {
		c.markPeerDown(node, now)
		return 0
	}
	if c.promised() { // the news may be of another session
		return c.CheckPromises(now)
	}
	if c.leaderless() || c.NodeOf(c.lead) != node {
		return 0
	}
	return c.forgetLeader(node, now)
}

// forgetLeader begins the wait for the end of the lease of the leader on a node, and returns the delay before TryCampaign, or 0.
func (c *Core) forgetLeader(node msg.NodeID, now time.Time) time.Duration {
	if c.inUse(now) || c.members.voterIndex(c.Self) < 0 {
		c.wake(now)
	}
	// Otherwise raft's CheckQuorum would make the followers ignore each other's vote requests.
	if err := c.rn.ForgetLeader(); err != nil {
		c.Logger.Debug().Err(err).Msg("a leader that is gone could not be forgotten")
	}
	c.lostLeaderLeaseEnd, c.lostLeader = now.Add(withholdTicks*c.TickInterval), node
	if after := c.campaignDelay(); after > 0 {
		return after + withholdTicks*c.TickInterval
	}
	return 0
}

// RecentUse is how long after its last write an idle partition still counts as one in use.
const RecentUse = 30 * time.Second

// inUse reports whether clients are likely to wait for this partition.
func (c *Core) inUse(now time.Time) bool {
	return !c.quiesced || msg.InternalTopic(c.Topic) || now.Sub(c.writtenAt) < RecentUse
}

// AwaitTurn stops the ticks of a replica without a leader, which would start an election, until TryCampaign is called or
// another member sends something.
func (c *Core) AwaitTurn() {
	if c.leaderless() {
		c.quiesced = true
	}
}

// AwaitsTurn reports whether this replica has lost its leader while its group was idle. It is still quiesced, and has no
// ticks that would start an election. Its owner has to call TryCampaign when it is its turn.
func (c *Core) AwaitsTurn() bool { return c.quiesced && c.leaderless() }

// leaderless reports whether no leader is known, also before the next Ready, which updates lead.
func (c *Core) leaderless() bool { return c.rn != nil && c.rn.BasicStatus().Lead == raft.None }

// ComesFirst reports whether this replica campaigns before the other voters that are left.
func (c *Core) ComesFirst() bool { return c.place() == 0 && !c.comesLast() }

// PeerGone reports, after PeerDown, that no leader on the node can hold a lease based on this replica's answers any
// more: its process has ended, or nothing has come from it for longer than a lease lasts. It returns the delay before
// this replica should call TryCampaign, or 0 if it should not.
func (c *Core) PeerGone(node msg.NodeID) time.Duration {
	if c.lostLeaderLeaseEnd.IsZero() || c.lostLeader != node {
		return 0
	}
	c.lostLeaderLeaseEnd = time.Time{}
	return c.campaignDelay()
}

// PeerUp reports that there is a link to a node again. It returns the delay before this replica should call
// TryCampaign, or 0 if it should not. It should if it knows no leader, as the node may host the member that was missing
// for a majority.
func (c *Core) PeerUp(node msg.NodeID, now time.Time) time.Duration {
	if c.role == msg.Leader && slices.Contains(c.members.nodes, node) {
		c.seekMember(node, now)
	}
	if c.damage != nil || c.role == msg.Leader || !c.leaderless() {
		return 0
	}
	return c.campaignDelay()
}

// campaignDelay returns the delay before it is this voter's turn to campaign, or 0 if it has no vote.
func (c *Core) campaignDelay() time.Duration {
	place := c.place()
	if place < 0 || c.promised() {
		return 0
	}
	if c.comesLast() { // it may be the only one with all entries
		place += len(c.members.conf.Voters)
	}
	return firstCampaignDelay + time.Duration(place)*max(nextCampaignDelay, c.electionSpan())
}

// place returns this replica's position among the voters, without the leader that was lost, or -1 if it has no vote.
func (c *Core) place() int {
	place := c.members.voterIndex(c.Self)
	lost := slices.IndexFunc(c.members.conf.Voters, func(id uint64) bool { return c.members.node(id) == c.lostLeader })
	if 0 <= lost && lost < place {
		return place - 1
	}
	return place
}

// TryCampaign starts an election if no leader is known. It reports whether the caller should call it again later: the
// replica has campaigned, or may not campaign yet.
func (c *Core) TryCampaign(now time.Time) bool {
	if c.damage != nil || c.promised() || !c.leaderless() || c.members.voterIndex(c.Self) < 0 {
		return false
	}
	c.wake(now)
	if c.awaitsDisk() || c.mustWithholdVote(now) || c.awaitsVotes() || c.ballot.abstains > 0 {
		return true
	}
	if err := c.rn.Campaign(); err != nil {
		c.Logger.Debug().Err(err).Msg("the replica can't campaign")
	}
	return true
}

// mustWithholdVote reports whether a leader may still serve under a lease that counts on an answer of this replica. If
// so, this replica must not vote. There are two cases.
//
//	lostLeaderLeaseEnd   The leader is behind a broken link. Its lease runs out, or PeerGone ends the wait.
//	priorLeaseEnd        The replica was opened again, and does not know which leader it had answered. That lease runs
//	                     out, too.
//
// The second wait can end early. A leader discards a member's answers when the link to its node breaks. If this process
// opens the replica for the first time, all its links are new, so once it is linked to the nodes of all other voters,
// no leader counts on an earlier answer.
func (c *Core) mustWithholdVote(now time.Time) bool {
	if now.Before(c.lostLeaderLeaseEnd) {
		return true
	}
	if c.priorLeaseEnd.IsZero() {
		return false
	}
	if now.Before(c.priorLeaseEnd) && (c.Reopened || !c.linkedToAll()) {
		return true
	}
	c.priorLeaseEnd = time.Time{}
	return false
}

// linkedToAll reports whether this node has a link to the node of every other voter.
func (c *Core) linkedToAll() bool {
	all := c.Echo != nil
	c.members.quorums(func(voters []uint64) {
		for _, id := range voters {
			all = all && (id == c.Self || !c.Echo(c.members.node(id)).IsZero())
		}
	})
	return all
}

// markPeerDown notes, at the leader, that the link to a node is broken. Earlier answers of the members there no longer
// count for the lease.
func (c *Core) markPeerDown(node msg.NodeID, now time.Time) {
	for i := range c.peers {
		if p := &c.peers[i]; p.node == node {
			if c.quiesced && !p.down {
				p.lostAt = now
			}
			if !c.quiesced || !c.quiescesWithout(p) {
				c.wake(now)
			}
			p.unfortify(c.commit, now)
			if c.tickless && c.hasSupport() {
				p.caughtUp = time.Time{} // no ticks will measure how long it has been away
			} else if c.tickless {
				c.resumeTicks(now)
			}
			p.down, p.acked = true, time.Time{}
			c.rn.ReportUnreachable(p.id)
		}
	}
	c.renewLease(now)
}
