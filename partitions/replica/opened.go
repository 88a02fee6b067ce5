package replica

import (
	"time"
)

// nextFounderDelay is the delay between two founders of a new group. It gives the first one, the preferred leader, time
// until the others have started.
const nextFounderDelay = 150 * time.Millisecond

// Opened returns the delay before a replica that was just opened should call TryCampaign, or 0 if it should not. A new
// group elects its first founder, and the members of a group that was stopped as a whole need not wait for an election
// timeout. If there is a leader, the replica hears it before that.
func (c *Core) Opened() time.Duration {
	if c.damage != nil || c.onlyMember || c.leadership.Promised() {
		return 0
	}
	place := c.members.voterIndex(c.Self)
	switch {
	case place < 0:
		return 0
	case c.last == 0 && c.term == c.FirstTerm, c.neverVoted():
		return firstCampaignDelay + time.Duration(place)*nextFounderDelay
	}
	return RetryCampaignDelay + time.Duration(place)*nextCampaignDelay
}
