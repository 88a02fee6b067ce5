package group

import "github.com/troupe/troupe/wal/invariants"

// maxAsserted is the largest number of groups, and of members of a group, that expensive assertions go through.
const maxAsserted = 32

// assertOneOwner checks that no other member owns a partition that a member is about to gain.
func (k *consumer) assertOneOwner(m *consumerMember, assigned assignment) {
	for t, partitions := range assigned {
		for _, p := range partitions {
			if m.assigned.has(t, p) {
				continue
			}
			owner, taken := k.owners[t][p]
			invariants.Check(!taken || owner == m.id, "a partition has one owner in a group")
			if invariants.Enabled && len(k.members.list) <= maxAsserted {
				for _, other := range k.members.list {
					invariants.Check(other == m || !other.assigned.has(t, p) && !other.revoking.has(t, p),
						"a partition has one owner in a group")
				}
			}
		}
	}
}

// assertGroups checks the state of all groups after an event.
func (c *core) assertGroups() {
	if !invariants.Enabled || len(c.groups) > maxAsserted {
		return
	}
	for _, g := range c.groups {
		invariants.Check(g.kind != nil, "a group has one protocol")
		for id := range g.pending {
			p := c.producers[id]
			invariants.Check(p != nil && p.InTransaction && p.groups[g.id], "pending offsets belong to an open transaction")
		}
		g.kind.assertMembers()
	}
}

func (k *consumer) assertMembers() {
	invariants.Equal(len(k.members.byID), len(k.members.list), "each member of a group has its own id")
}

// assertMembers checks what the comment of classic states.
func (k *classic) assertMembers() {
	if k.size() > maxAsserted {
		return
	}
	invariants.Equal(len(k.members.byID), len(k.members.list), "each member of a group has its own id")
	joining := 0
	for _, m := range k.members.list {
		if m.join != nil {
			joining++
		}
		invariants.Check(m.sync == nil || k.state == completing, "a sync is parked only while the group is completing")
	}
	invariants.Equal(k.joining, joining, "a group counts its parked joins")
	invariants.Check(k.state != empty || len(k.members.list) == 0, "an empty group has no members")
}
