package group

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// memberRecords has the offset of each member's latest record while a coordinator loads. The members of a classic group share one, under
// an empty member id.
type memberRecords map[groupMember]int64

type groupMember struct{ group, member string }

// note takes a replayed record. key is positioned after the group's id.
func (m memberRecords) note(version int16, group string, key reader, r record.Record) {
	of := groupMember{group: group}
	switch version {
	case classicKey:
	case memberKey, currentKey, shareMemberKey:
		of.member = key.string()
	default:
		return
	}
	m[of] = r.Offset
	if r.Value == nil && version != currentKey {
		delete(m, of)
	}
}

const wasRestored = "the cluster was restored, without the members of groups"

// removeRestoredMembers removes the members that came with the log of a restored cluster. Their processes may still run, and would commit
// positions in the lost history. Each new core checks all groups, so a failover misses none.
func (c *core) removeRestoredMembers() {
	records := c.memberRecords
	c.memberRecords = memberRecords{}
	t, exists := c.image.Topic(msg.OffsetsTopic)
	if !exists {
		return
	}
	for _, g := range c.sorted() {
		if end := t.Partitions[msg.GroupPartition(g.id, len(t.Partitions))].Beginning.End; end > 0 {
			g.kind.removeRestored(c, g, func(member string) bool { return records[groupMember{g.id, member}] < end })
		}
	}
}

func (k *classic) removeRestored(c *core, g *group, isRestored func(string) bool) {
	if k.size() == 0 || !isRestored("") {
		return
	}
	for _, m := range slices.Clone(k.members.list[1:]) {
		c.dropMember(g, m)
	}
	c.remove(g, k.members.list[0], wasRestored)
}

func (k *consumer) removeRestored(c *core, g *group, isRestored func(string) bool) {
	gone := slices.DeleteFunc(slices.Clone(k.members.list), func(m *consumerMember) bool { return !isRestored(m.id) })
	if len(gone) > 0 {
		c.removeConsumers(g, gone, wasRestored)
	}
}

func (k *shared) removeRestored(c *core, g *group, isRestored func(string) bool) {
	for _, m := range slices.Clone(k.members.list) {
		if isRestored(m.id) {
			c.removeShareMember(g, k, m)
		}
	}
}
