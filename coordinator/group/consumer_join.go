package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// consumerGroup returns the group that a heartbeat is for. A member that joins creates the group if necessary, or
// converts a classic group.
func (c *core) consumerGroup(id string, joins bool) (*group, error) {
	g, ok := c.find(id)
	if _, is := kindAs[*consumer](g); is {
		return g, nil
	}
	old, isClassic := kindAs[*classic](g)
	switch {
	case !ok && !joins:
		return nil, msg.Errorf(kerr.GroupIDNotFound, "Consumer group %s not found.", id)
	case !ok:
		var err error
		if g, err = c.createForClient(id); err != nil {
			return nil, err
		}
		g.beginConsumer(c.now)
	case isClassic && joins && old.empty():
		old.writeTombstones(c, g)
		g.beginConsumer(c.now)
		c.addEvent(g, protocolChanged, "", 0, "the group was empty, and continues with the consumer protocol")
	case isClassic && joins && c.mayUpgrade(g):
		c.upgrade(g)
	default:
		return nil, msg.Errorf(kerr.GroupIDNotFound, "Group %s is not a consumer group.", id)
	}
	return g, nil
}

// beginConsumer makes a group a consumer group without members.
func (g *group) beginConsumer(now time.Time) {
	k := newConsumer()
	k.epoch, k.epochBegan, g.kind = firstEpoch, now, k
}

// dropUnjoined removes a group that was created only for a member which was then refused.
func (c *core) dropUnjoined(g *group) {
	if k := g.consumer(); k.epoch == firstEpoch && len(k.members.list) == 0 && !g.hasOffsets() {
		delete(c.groups, g.id)
	}
}

// findOrAddMember returns the member that sent a heartbeat, or adds a new one.
func (c *core) findOrAddMember(g *group, q *msg.HeartbeatConsumer) (*consumerMember, error) {
	if q.Epoch == 0 {
		return c.findOrAddJoining(g, q)
	}
	m, err := g.consumer().validate(q.MemberID, q.InstanceID)
	if err != nil {
		return nil, err
	}
	return m, checkEpoch(g.reconciled(), m, q)
}

// findOrAddJoining is findOrAddMember for a client that joins. It may already be a member: a fenced member gives up its
// partitions and joins again under its id, in whatever epoch the coordinator has for it.
func (c *core) findOrAddJoining(g *group, q *msg.HeartbeatConsumer) (*consumerMember, error) {
	k := g.consumer()
	if q.InstanceID != nil {
		if old := k.static(*q.InstanceID); old != nil && (old.id != q.MemberID || old.epoch == leaveStaticEpoch) {
			return c.replaceConsumer(g, old, q)
		}
	}
	m := k.members.get(q.MemberID)
	if m == nil {
		return c.addConsumer(g, q)
	}
	if q.InstanceID != nil {
		k.setInstance(m, *q.InstanceID)
	}
	return m, nil
}

// setInstance assigns an instance id to a member.
func (k *consumer) setInstance(m *consumerMember, instance string) {
	if m.instance != nil && k.statics[*m.instance] == m.id {
		delete(k.statics, *m.instance)
	}
	k.statics[instance] = m.id
}

// checkEpoch refuses a member whose epoch differs from the coordinator's. The previous epoch is accepted if the member
// owns nothing beyond its assignment: it has missed the last response.
func checkEpoch(k reconciled, m *consumerMember, q *msg.HeartbeatConsumer) error {
	relation := "smaller"
	switch {
	case q.Epoch == m.epoch:
		return nil
	case q.Epoch > m.epoch:
		relation = "greater"
	case q.Epoch == m.previous && q.Owned != nil && assignmentOf(q.Owned).within(m.assigned):
		return nil
	}
	return msg.Errorf(kerr.FencedMemberEpoch,
		"The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d). The member must "+
			"abandon all its %ss and rejoin.", k.typeName(), relation, q.Epoch, m.epoch, k.unitName())
}

// addConsumer adds a new member.
func (c *core) addConsumer(g *group, q *msg.HeartbeatConsumer) (*consumerMember, error) {
	k := g.consumer()
	if len(k.members.list) >= g.reconciled().maxSize(c) {
		return nil, c.errGroupFull(g.reconciled())
	}
	id := q.MemberID
	if id == "" {
		var err error
		if id, err = c.newID(""); err != nil {
			return nil, err
		}
	}
	m := &consumerMember{id: id, instance: q.InstanceID, assigned: assignment{}, revoking: assignment{}}
	k.members.add(id, m)
	if q.InstanceID != nil {
		k.statics[*q.InstanceID] = id
	}
	c.addEvent(g, memberJoined, id, 0, "")
	return m, nil
}

// errGroupFull rejects a member beyond the maximum size, in Kafka's words.
func (c *core) errGroupFull(k reconciled) error {
	return msg.Errorf(kerr.GroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members.", k.typeName(), k.maxSize(c))
}

// replaceConsumer lets a static member return under another member id, with the partitions that it had.
func (c *core) replaceConsumer(g *group, m *consumerMember, q *msg.HeartbeatConsumer) (*consumerMember, error) {
	_, taken := g.consumer().members.byID[q.MemberID]
	if m.epoch != leaveStaticEpoch && m.classic == nil || taken && q.MemberID != m.id {
		return nil, msg.Errorf(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by member %s.", q.MemberID,
			*q.InstanceID, m.id)
	}
	id := q.MemberID
	if id == "" {
		var err error
		if id, err = c.newID(""); err != nil {
			return nil, err
		}
	}
	m.epoch, m.previous, m.classic = 0, 0, nil
	c.renameConsumer(g, m, id)
	c.addEvent(g, memberReplaced, id, 0, "instance "+*q.InstanceID+" came back")
	return m, nil
}

// renameConsumer changes the member id of a static member.
func (c *core) renameConsumer(g *group, m *consumerMember, id string) {
	k := g.consumer()
	old := m.id
	assigned, revoking := m.assigned, m.revoking
	c.writeMemberTombstones(g, m)
	k.releaseOwned(m)
	k.members.rename(old, id)
	m.id, m.assigned, m.revoking = id, assignment{}, assignment{}
	k.setOwned(m, assigned, revoking)
	k.statics[*m.instance] = id
	if target, ok := k.target[old]; ok {
		delete(k.target, old)
		k.target[id] = target
		c.write(targetMemberRecord(g.id, id, target))
	}
	c.write(memberRecord(g.id, m))
	c.write(currentRecord(g.id, m))
}
