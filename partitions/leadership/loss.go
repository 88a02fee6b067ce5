package leadership

import (
	"time"

	"go.etcd.io/raft/v3"

	"github.com/troupe/troupe/actors/msg"
)

// Loss is what a follower has found out about its leader.
type Loss uint8

const (
	// NoLoss means that there is no news.
	NoLoss Loss = iota
	// LeaseRuns means that the leader is lost, and may serve for msg.WithholdTicks more.
	LeaseRuns
	// LeaseOver means that the leader is lost, and serves no longer.
	LeaseOver
)

// PeerDown reports that the link to a node is broken.
func (c *Core) PeerDown(node msg.NodeID, now time.Time) Loss {
	if c.replica.Elected() {
		c.markPeerDown(node, now)
		return NoLoss
	}
	if c.Promised() { // the news may be of another session
		return c.CheckPromises(now)
	}
	if c.Leaderless() || c.replica.NodeOf(c.replica.Leader()) != node {
		return NoLoss
	}
	c.forgetLeader(node, now)
	return LeaseRuns
}

// PeerGone reports, after PeerDown, that no leader on the node can hold a lease based on this replica's responses any more.
func (c *Core) PeerGone(node msg.NodeID) Loss {
	if c.lostLeaderLeaseEnd.IsZero() || c.lostLeader != node {
		return NoLoss
	}
	c.lostLeaderLeaseEnd = time.Time{}
	return LeaseOver
}

// LostLeader returns the node of the leader that was lost last.
func (c *Core) LostLeader() msg.NodeID { return c.lostLeader }

// forgetLeader begins the wait for the end of the lease of the leader on a node.
func (c *Core) forgetLeader(node msg.NodeID, now time.Time) {
	// Otherwise raft's CheckQuorum would make the followers ignore each other's vote requests.
	if err := c.replica.Raft().ForgetLeader(); err != nil {
		c.Logger.Debug().Err(err).Msg("a leader that is gone could not be forgotten")
	}
	c.lostLeaderLeaseEnd, c.lostLeader = now.Add(msg.WithholdTicks*c.TickInterval), node
}

// RecentUse is how long after its last write an idle partition still counts as one in use.
const RecentUse = 30 * time.Second

// inUse reports whether clients are likely to wait for this partition.
func (c *Core) inUse(now time.Time) bool {
	return msg.InternalTopic(c.Topic) || now.Sub(c.writtenAt) < RecentUse
}

// AwaitTurn stops the ticks of a replica without a leader, which would start an election, until TryCampaign is called or
// another member sends something. During a transfer the ticks continue: it holds back responses, and its timeout counts ticks.
func (c *Core) AwaitTurn() {
	if c.Leaderless() && !c.isTransferring {
		c.state = AwaitingTurn
	}
}

// AwaitsTurn reports whether this replica is AwaitingTurn. Its owner has to call TryCampaign when it is its turn.
func (c *Core) AwaitsTurn() bool { return c.state == AwaitingTurn }

// Wake ends the wait for a turn. The replica has not heard a leader for long.
func (c *Core) Wake() {
	if c.state == AwaitingTurn {
		c.state, c.unheardTicks = Ticking, msg.SilentTicks
	}
}

// Leaderless reports whether no leader is known, also before the next Ready, which updates lead.
func (c *Core) Leaderless() bool {
	return c.replica.Raft() != nil && c.replica.Raft().BasicStatus().Lead == raft.None
}

// AwaitPriorLease has a replica that was just opened withhold its vote, since it may have responded to a leader before.
func (c *Core) AwaitPriorLease(now time.Time) {
	c.priorLeaseEnd = now.Add(msg.WithholdTicks * c.TickInterval)
}

// MustWithholdVote reports whether a leader may still serve under a lease that counts on an answer of this replica. If
// so, this replica must not vote. There are two cases.
//
//	lostLeaderLeaseEnd   The leader is behind a broken link. Its lease runs out, or PeerGone ends the wait.
//	priorLeaseEnd        The replica was opened again, and does not know which leader it had answered. That lease runs
//	                     out, too.
//
// The second wait can end early. A leader discards a member's answers when the link to its node breaks. If this process
// opens the replica for the first time, all its links are new, so once it is linked to the nodes of all other voters,
// no leader counts on an earlier answer.
func (c *Core) MustWithholdVote(now time.Time) bool {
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
	c.replica.Voters().Quorums(func(voters []uint64) {
		for _, id := range voters {
			all = all && (id == c.Self || !c.Echo(c.replica.NodeOf(id)).IsZero())
		}
	})
	return all
}
