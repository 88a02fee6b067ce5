package replica

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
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
// replica that had promised has no ticks until then (AwaitsTurn).
func (c *Core) PeerDown(node msg.NodeID, now time.Time) time.Duration {
	if c.damage != nil {
		return 0
	}
	return c.delayAfter(c.leadership.PeerDown(node, now))
}

// CheckPromises handles what has happened outside of the core: a release, or a session's end. It returns the
// delay before this replica should call TryCampaign, or 0 if it should not.
func (c *Core) CheckPromises(now time.Time) time.Duration {
	if c.damage != nil {
		return 0
	}
	return c.delayAfter(c.leadership.CheckPromises(now))
}

func (c *Core) delayAfter(loss leadership.Loss) time.Duration {
	if loss == leadership.NoLoss {
		return 0
	}
	after := c.campaignDelay()
	if after > 0 && loss == leadership.LeaseRuns {
		after += msg.WithholdTicks * c.TickInterval
	}
	return after
}

// ComesFirst reports whether this replica campaigns before the other voters that are left.
func (c *Core) ComesFirst() bool { return c.place() == 0 && !c.leadership.ComesLast() }

// PeerGone reports, after PeerDown, that no leader on the node can hold a lease based on this replica's answers any
// more: its process has ended, or nothing has come from it for longer than a lease lasts. It returns the delay before
// this replica should call TryCampaign, or 0 if it should not.
func (c *Core) PeerGone(node msg.NodeID) time.Duration {
	return c.delayAfter(c.leadership.PeerGone(node))
}

// PeerUp reports that there is a link to a node again. It returns the delay before this replica should call
// TryCampaign, or 0 if it should not. It should if it knows no leader, as the node may host the member that was missing
// for a majority.
func (c *Core) PeerUp(node msg.NodeID, now time.Time) time.Duration {
	if c.role == msg.Leader && slices.Contains(c.members.nodes, node) {
		c.leadership.SeekMember(node, now)
	}
	if c.damage != nil || c.role == msg.Leader || !c.leadership.Leaderless() {
		return 0
	}
	return c.campaignDelay()
}

// campaignDelay returns the delay before it is this voter's turn to campaign, or 0 if it has no vote.
func (c *Core) campaignDelay() time.Duration {
	place := c.place()
	if place < 0 || c.leadership.Promised() {
		return 0
	}
	if c.leadership.ComesLast() { // it may be the only one with all entries
		place += len(c.members.conf.Voters)
	}
	return firstCampaignDelay + time.Duration(place)*max(nextCampaignDelay, c.electionSpan())
}

// place returns this replica's position among the voters, without the leader that was lost, or -1 if it has no vote.
func (c *Core) place() int {
	place := c.members.voterIndex(c.Self)
	lost := slices.IndexFunc(c.members.conf.Voters, func(id uint64) bool { return c.members.node(id) == c.leadership.LostLeader() })
	if 0 <= lost && lost < place {
		return place - 1
	}
	return place
}

// TryCampaign starts an election if no leader is known. It reports whether the caller should call it again later: the
// replica has campaigned, or may not campaign yet.
func (c *Core) TryCampaign(now time.Time) bool {
	if c.damage != nil || c.leadership.Promised() || !c.leadership.Leaderless() || c.members.voterIndex(c.Self) < 0 {
		return false
	}
	c.leadership.Wake()
	if c.awaitsDisk() || c.leadership.MustWithholdVote(now) || c.awaitsVotes() || c.ballot.abstains > 0 {
		return true
	}
	if err := c.rn.Campaign(); err != nil {
		c.Logger.Debug().Err(err).Msg("the replica can't campaign")
	}
	return true
}
