package group

import (
	"fmt"
	"maps"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// leaveConsumer removes a member. The place of a static member that leaves temporarily is kept.
func (c *core) leaveConsumer(q *msg.HeartbeatConsumer) error {
	g, err := c.consumerGroup(q.Group, false)
	if err != nil {
		return err
	}
	return c.leaveMember(g, q)
}

// leaveMember is leaveConsumer for a group that has been found.
func (c *core) leaveMember(g *group, q *msg.HeartbeatConsumer) error {
	m, err := g.consumer().validate(q.MemberID, q.InstanceID)
	if err != nil {
		return err
	}
	q.NewMemberID, q.NewEpoch = m.id, q.Epoch
	if q.Epoch == leaveStaticEpoch {
		m.previous, m.epoch, m.revokeBy = m.epoch, leaveStaticEpoch, time.Time{}
		c.write(currentRecord(g.id, m))
		c.addEvent(g, memberLeft, m.id, 0, "it is static, and its place is kept for its session timeout")
		return nil
	}
	c.addEvent(g, memberLeft, m.id, 0, "")
	c.removeConsumers(g, []*consumerMember{m}, m.id+" left")
	return nil
}

// removeConsumers removes members and releases their partitions.
func (c *core) removeConsumers(g *group, gone []*consumerMember, why string) {
	k := g.consumer()
	ids := make([]string, len(gone))
	for i, m := range gone {
		c.writeMemberTombstones(g, m)
		k.releaseOwned(m)
		delete(k.target, m.id)
		if m.instance != nil && k.statics[*m.instance] == m.id {
			delete(k.statics, *m.instance)
		}
		ids[i] = m.id
	}
	k.members.removeAll(ids)
	if c.mayDowngrade(g) {
		c.downgrade(g, why)
		return
	}
	onlyLost := k.onlyLost || k.epoch == k.targetEpoch
	c.raiseEpoch(g, why)
	k.onlyLost = onlyLost
	if len(k.members.list) == 0 {
		c.addEvent(g, groupEmpty, "", 0, "")
	}
}

// writeMemberTombstones writes tombstones for a member's records.
func (c *core) writeMemberTombstones(g *group, m *consumerMember) {
	c.write(tombstone(memberKeyOf(currentKey, g.id, m.id)))
	c.write(tombstone(memberKeyOf(targetMemberKey, g.id, m.id)))
	c.write(tombstone(memberKeyOf(memberKey, g.id, m.id)))
}

// expire removes the members that have sent no heartbeat, or not revoked their partitions, in time.
func (k *consumer) expire(c *core, g *group) {
	due := func(t time.Time) bool { return !t.IsZero() && !c.now.Before(t) }
	maps.DeleteFunc(k.pending, func(_ string, until time.Time) bool { return due(until) })
	if k.unmatched {
		c.checkTopics(g)
	}
	if len(k.members.list) > 0 && !k.onlyLost { // else the next member that asks gets the partitions
		if err := c.computeTarget(g); err != nil {
			c.addEvent(g, targetFailed, "", 0, err.Error()) // the members get the error with their next heartbeats
		}
	}
	var gone []*consumerMember
	why := ""
	for _, m := range k.members.list {
		switch {
		case due(m.deadline):
			c.addEvent(g, memberExpired, m.id, c.now.Sub(m.lastSeen), "it was not heard of for its session timeout")
			why = m.id + " was silent for longer than its session timeout"
		case due(m.revokeBy):
			c.addEvent(g, memberLate, m.id, m.rebalanceTimeout, "it did not give up its partitions in time")
			why = m.id + " did not give up its partitions in time"
		case due(m.checkNodeAt) && !c.hasLiveNode(m):
			c.addEvent(g, memberExpired, m.id, c.now.Sub(m.lastSeen), "its node is down or has restarted")
			why = "the node of " + m.id + " is down or has restarted"
		case due(m.checkNodeAt):
			m.checkNodeAt = c.now.Add(nodeCheckInterval)
			continue
		default:
			continue
		}
		gone = append(gone, m)
	}
	if len(gone) > 1 {
		why = fmt.Sprintf("%s, and %d more did not respond either", why, len(gone)-1)
	}
	if len(gone) > 0 {
		c.removeConsumers(g, gone, why)
	}
}
