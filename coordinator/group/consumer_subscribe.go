package group

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
)

// subscribe applies the data of a heartbeat to its member. The group's epoch rises if this changes what the member
// reads, or if the topics that the group reads have changed.
func (c *core) subscribe(g *group, m *consumerMember, q *msg.HeartbeatConsumer, isNew bool) {
	before := *m
	m.clientID, m.clientHost, m.classic = q.ClientID, q.ClientHost, nil
	if q.InstanceID != nil {
		m.instance = q.InstanceID
	}
	if q.Rack != nil {
		m.rack = q.Rack
	}
	if q.RebalanceTimeout >= 0 {
		m.rebalanceTimeout = q.RebalanceTimeout
	}
	if q.Topics != nil {
		g.consumer().setTopics(m, q.Topics)
	}
	if q.Regex != nil {
		m.pattern = q.Regex
		if *q.Regex == "" {
			m.pattern = nil
		}
	}
	m.principal, m.principalGroups = "", ""
	if m.pattern != nil {
		m.principal, m.principalGroups = q.Principal, q.PrincipalGroups
	}
	if m.principal != before.principal || m.principalGroups != before.principalGroups ||
		m.principal != "" && m.clientHost != before.clientHost {
		g.consumer().seen = nil
	}
	if q.Assignor != nil {
		m.assignor = *q.Assignor
	}
	c.applySubscription(g, &before, m, isNew)
}

// applySubscription writes the changes of a member, and raises the group's epoch if they require another assignment.
func (c *core) applySubscription(g *group, before, m *consumerMember, isNew bool) {
	if !sameMember(before, m) {
		c.write(memberRecord(g.id, m))
	}
	if m.pattern != nil && !equalPointers(before.pattern, m.pattern) {
		if p := c.findPattern(*m.pattern); p != nil {
			c.charge(g, p.bytes)
		}
	}
	switch {
	case isNew:
		c.raiseEpoch(g, m.id+" joined")
	case !equalPointers(before.rack, m.rack):
		c.raiseEpoch(g, m.id+" stands in another rack than before")
	case !slices.Equal(before.topics, m.topics) || !equalPointers(before.pattern, m.pattern):
		c.raiseEpoch(g, m.id+" reads other topics than before")
	default:
		c.checkTopics(g)
	}
}

// sortedNames returns names in order and without duplicates, in memory of that size.
func sortedNames(names []string) []string {
	sorted := slices.Clone(names)
	slices.Sort(sorted)
	return slices.Clone(slices.Compact(sorted))
}

// sameMember reports whether the log's record of a member is still correct.
func sameMember(a, b *consumerMember) bool {
	return a.clientID == b.clientID && a.clientHost == b.clientHost && equalPointers(a.instance, b.instance) &&
		equalPointers(a.rack, b.rack) &&
		a.rebalanceTimeout == b.rebalanceTimeout && slices.Equal(a.topics, b.topics) && equalPointers(a.pattern, b.pattern) &&
		a.assignor == b.assignor && a.classic == b.classic && a.principal == b.principal && a.principalGroups == b.principalGroups
}

func equalPointers(a, b *string) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// checkTopics raises the group's epoch if the topics that it reads have changed, provided that all patterns are
// matched.
func (c *core) checkTopics(g *group) {
	k := g.consumer()
	if k.seen == c.image && !k.unmatched {
		return
	}
	k.seen = c.image
	if g.reconciled().inputHash(c, g) != k.hash && !k.unmatched {
		c.raiseEpoch(g, "the topics that the group reads have changed")
	}
}

func (*consumer) inputHash(c *core, g *group) int64 {
	q := c.newAssignorInput(g, false)
	return q.hash()
}

// raiseEpoch raises the group's epoch, because it needs another assignment.
func (c *core) raiseEpoch(g *group, why string) {
	k := g.consumer()
	k.hash = g.reconciled().inputHash(c, g)
	k.seen = c.image
	k.epoch++
	k.epochBegan = c.now
	k.onlyLost = false
	c.write(consumerRecord(g))
	c.addEvent(g, rebalanceBegan, "", 0, why)
}

// computeTarget computes the next target if the group's epoch requires one and its pause is over. It fails if the
// assignment of one member would not fit into a record; with more members it may succeed.
func (c *core) computeTarget(g *group) error {
	k := g.consumer()
	if k.epoch == k.targetEpoch {
		return nil
	}
	if c.now.Before(k.nextTargetAt) {
		c.setAlarm(g, k.nextTargetAt)
		return nil
	}
	target, name := g.reconciled().assign(c, g)
	ids := slices.Sorted(maps.Keys(k.members.byID))
	for _, id := range ids {
		if err := c.checkRecordSize("what member "+id+" is to have", target[id].size()); err != nil {
			return err
		}
	}
	more := 0
	for _, id := range ids {
		if now := target[id]; !now.equal(k.target[id]) {
			more += now.where(func(t msg.TopicID, p int32) bool { return !k.target[id].has(t, p) }).count()
			c.write(targetMemberRecord(g.id, id, now))
		}
	}
	k.target = target
	c.charge(g, more*partitionOverhead)
	k.uneven = k.nextTargetAt.After(c.now) && k.isLopsided() // in a large group, the assignor may have reached maxAssignorSteps
	c.enterTarget(g, fmt.Sprintf("%s assigned to %s, and moves %s", name, wording.Counted(len(ids), "member"),
		wording.Counted(more, g.reconciled().unitName())))
	return nil
}

func (k *consumer) assign(c *core, g *group) (map[string]assignment, string) {
	q := c.newAssignorInput(g, true)
	k.nextTargetAt = c.now.Add(q.targetPause())
	return c.runAssignor(k, q), assignorName(c.assignorOf(k))
}

// enterTarget makes the target that of the group's epoch.
func (c *core) enterTarget(g *group, how string) {
	k := g.consumer()
	k.targetEpoch, k.onlyLost = k.epoch, false
	c.write(targetRecord(g))
	c.addEvent(g, targetComputed, "", 0, how)
}
