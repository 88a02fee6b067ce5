package group

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// How a member reaches a new target, one step per heartbeat:
//
//	stable ──has partitions to revoke──▶ unrevoked ──the member has revoked them──┐
//	   │                                                                          ▼
//	   └──────────nothing to revoke──────────▶ it enters the target's epoch, and gets the partitions that are free:
//	                                               all  ──▶ stable
//	                                               some ──▶ unreleased ──the others become free──▶ stable

// reconcile brings a member as close to the target as is possible now. owned are the partitions that it reports to own,
// or nil if it doesn't report them.
func (c *core) reconcile(g *group, m *consumerMember, owned assignment) {
	k := g.consumer()
	epoch := m.epoch
	switch m.state {
	case memberStable:
		if m.epoch == k.targetEpoch {
			return
		}
	case memberUnrevoked:
		if owned == nil || owned.overlaps(m.revoking) {
			return
		}
		// The revoked partitions may get new owners, and commits that this member sent in its old epoch may still
		// arrive.
		epoch++
	}
	c.advanceMember(g, m, epoch, owned)
}

// advanceMember takes a member one step further. epoch is the epoch it gets if it has to revoke partitions first.
func (c *core) advanceMember(g *group, m *consumerMember, epoch int32, owned assignment) {
	k := g.reconciled()
	target := k.goal(m)
	keeps := m.assigned.where(target.has)
	gives := m.assigned.where(func(t msg.TopicID, p int32) bool { return !target.has(t, p) })
	if len(gives) > 0 && (owned == nil || owned.overlaps(gives)) {
		c.setAssignment(g, m, epoch, memberUnrevoked, k.changeRoles(m, keeps, gives), gives)
		return
	}
	wanted := target.where(func(t msg.TopicID, p int32) bool { return !keeps.has(t, p) })
	gets := wanted.where(func(t msg.TopicID, p int32) bool { return k.free(m, t, p) })
	state := memberStable
	if gets.count() < wanted.count() {
		state = memberUnreleased
	}
	c.setAssignment(g, m, g.consumer().targetEpoch, state, k.changeRoles(m, keeps.with(gets), nil), assignment{})
}

func (k *consumer) goal(m *consumerMember) assignment { return k.target[m.id] }

// changeRoles changes nothing, since only tasks have roles.
func (*consumer) changeRoles(_ *consumerMember, assigned, _ assignment) assignment { return assigned }

// setAssignment sets a member's state, and writes it if it has changed.
func (c *core) setAssignment(g *group, m *consumerMember, epoch int32, state memberState, assigned, revoking assignment) {
	if epoch == m.epoch && state == m.state && assigned.equal(m.assigned) && revoking.equal(m.revoking) {
		return
	}
	g.consumer().assertOneOwner(m, assigned)
	if epoch != m.epoch {
		m.previous = m.epoch
	}
	m.epoch, m.state = epoch, state
	g.consumer().setOwned(m, assigned, revoking)
	m.revokeBy = time.Time{}
	if state == memberUnrevoked {
		m.revokeBy = c.now.Add(m.rebalanceTimeout)
	}
	c.write(currentRecord(g.id, m))
}
