package group

import (
	"slices"
	"time"
)

// A classic group is one record, which Kafka writes only when a rebalance ends. A coordinator that takes over before then would wait for
// members that have left, and fence a static member that has restarted. So these changes are stored during the rebalance, too.

// storePause is the time between two such records for every full storePauseBytes of their size. Without it, stopping all members of a
// large group would write a quadratic number of bytes.
const (
	storePause      = 20 * time.Millisecond
	storePauseBytes = 16 << 10
)

// storeMembersWhenDue calls storeMembers now, or after the pause.
func (c *core) storeMembersWhenDue(g *group) {
	if k := g.classic(); k.unstored && c.now.Before(k.storeAt) {
		c.setAlarm(g, k.storeAt)
		return
	}
	c.storeMembers(g)
}

// storeMembers writes a rebalancing group if members were removed or replaced. The record has no leader, so the next coordinator restarts
// the rebalance. It omits new members, which may not know their ids yet.
func (c *core) storeMembers(g *group) {
	k := g.classic()
	changed := k.unstored
	k.unstored = false
	if !changed || k.protocol == "" { // without a protocol, the log has no members
		return
	}
	r := k.record(g.id, "", slices.DeleteFunc(slices.Clone(k.members.list), func(m *member) bool { return m.firstJoin }))
	k.storeAt = c.now.Add(time.Duration(len(r.Value)/storePauseBytes) * storePause)
	if c.checkGroupSize(r) == nil {
		c.write(r)
		k.written = true
	}
}
