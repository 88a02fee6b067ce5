package replica

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// stampProposed notes when an append has left the queue. With write.caching, a group waits only for its followers from then on.
func (c *Core) stampProposed(a *msg.Append, ms int64) {
	a.ProposedAt, a.SyncedAt = ms, 0
	if c.TopicConfig.WriteCaching && a.Acks == -1 && !c.onlyMember {
		a.SyncedAt = ms
	}
}

// StampSynced notes which appends wait only for followers from now on. Call it after Durable.
func (c *Core) StampSynced(now time.Time) {
	if c.onlyMember {
		return
	}
	for _, p := range slices.Backward(c.proposals.all()) {
		if p.index > c.witness.durable.index {
			continue
		}
		for _, a := range p.appends {
			if a.SyncedAt != 0 {
				return // and so have all earlier ones
			}
			a.SyncedAt = now.UnixMilli()
		}
	}
}
