package repair

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// resumedTicks is how long a replica keeps a vote that an election has needed.
const resumedTicks = 100

// Failed reports that the replica's core can't continue. It returns nothing if no repair can help.
func (c *Core) Failed(r Replica) []Effect {
	c.observe(r)
	if c.config.Isolated || c.state != Voting || !r.Corrupt || r.OnlyMember {
		return nil
	}
	c.state = Stopped
	return []Effect{StopVoting{}}
}

// VoteStopped follows StopVoting. Only now may the whole log be requested.
func (c *Core) VoteStopped(r Replica) []Effect {
	c.observe(r)
	if c.state == Suspended {
		return c.requestLog(r)
	}
	return c.Check(r)
}

// ReliefGranted reports a node's response to the RequestRelief of a member. leads is whether that node leads.
func (c *Core) ReliefGranted(r Replica, member uint64, from msg.NodeID, leads bool) []Effect {
	c.observe(r)
	switch {
	case !c.needsGrant(r, member):
	case r.Elected: // the intact member can then send it the log
		return []Effect{TransferLeadership{from}}
	case !leads: // only a leader knows whether the others have a majority
	case c.state == Voting:
		return c.suspend(r.Now)
	case c.whole.cramped && !r.Fetching:
		return c.giveUp(Cramped)
	}
	return nil
}

// LeaveGranted reports a response to the RequestLeave of a member.
func (c *Core) LeaveGranted(r Replica, member uint64) []Effect {
	c.observe(r)
	if !c.needsGrant(r, member) {
		return nil
	}
	return c.giveUp(Leaving)
}

// needsGrant is false for a response that comes too late, or is meant for an earlier replica on this node.
func (c *Core) needsGrant(r Replica, member uint64) bool {
	return member == r.Self && r.Corrupt && c.state != GivingUp && c.state != Quarantined
}

// suspend has a replica that is able to vote fetch the whole log.
func (c *Core) suspend(now time.Time) []Effect {
	if now.Before(c.votesUntil) {
		return nil
	}
	c.state, c.suspendedAt = Suspended, now
	return []Effect{StopVoting{}}
}

// MemberCampaigns ends a suspension, as the member may need this vote. The first election is the one that the suspension of a leader
// causes.
func (c *Core) MemberCampaigns(now time.Time) []Effect {
	if c.state != Suspended || now.Sub(c.suspendedAt) < msg.ElectionTicks*c.config.Tick {
		return nil
	}
	c.state = Resuming
	return []Effect{Rejoin{}}
}

// Forgot reports that a leader counts on entries which the replica has acknowledged, and lacks.
func (c *Core) Forgot() []Effect { return c.giveUp(Forgetful) }

func (c *Core) giveUp(why Cause) []Effect {
	c.state = GivingUp
	return []Effect{GiveUpVote{why}}
}

// VoteGivenUp follows GiveUpVote. The replica may have been replaced since.
func (c *Core) VoteGivenUp(r Replica) []Effect {
	if c.state == GivingUp {
		c.state = Quarantined
	}
	return c.Check(r)
}
