package group

import (
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// A group can change its protocol while it is in use: to the consumer protocol when the first member uses it, and back
// when the last such member leaves.

func (c *core) migrationAllows(direction string) bool {
	return c.settings.migration == "bidirectional" || c.settings.migration == direction
}

// mayUpgrade reports whether a classic group can change to the consumer protocol. The coordinator must be able to read
// its members' subscriptions.
func (c *core) mayUpgrade(g *group) bool {
	k := g.classic()
	if !c.migrationAllows("upgrade") || k.protocolType != consumerType || len(k.members.list) >= c.settings.consumerMaxSize {
		return false
	}
	for _, m := range k.members.list {
		if _, err := parseSubscription(m.protocols[0].Metadata); err != nil || c.checkRecordSize("a member", bytesOf(m.protocols)) != nil {
			return false
		}
	}
	return true
}

// upgrade converts a classic group to a consumer group. Its members keep their partitions. A rebalance in progress
// ends.
func (c *core) upgrade(g *group) {
	k := g.classic()
	k.refuseParked(c, g, kerr.RebalanceInProgress)
	k.writeTombstones(c, g)
	n := newConsumer()
	n.epoch, n.targetEpoch = k.generation, k.generation
	maps.Copy(n.pending, k.pending)
	g.kind = n
	for _, old := range k.members.list {
		m := &consumerMember{
			id: old.id, instance: old.instance, clientID: old.clientID, clientHost: old.clientHost, rebalanceTimeout: old.rebalanceTimeout,
			epoch: k.generation, previous: k.generation, classic: &classicMember{old.sessionTimeout, old.protocols},
		}
		s := m.classic.subscription()
		m.rack = s.rack
		n.setTopics(m, s.topics)
		n.members.add(m.id, m)
		if m.instance != nil {
			n.statics[*m.instance] = m.id
		}
		has, _ := parseAssignment(old.assignment)
		assigned := c.resolveNames(has)
		n.setOwned(m, assigned.where(func(t msg.TopicID, p int32) bool { return n.free(m, t, p) }), assignment{})
		n.target[m.id] = m.assigned
	}
	for _, m := range n.members.list {
		c.restoreRevoking(n, m)
		c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	}
	q := c.newAssignorInput(g, false)
	n.hash = q.hash()
	c.rewriteConsumer(g)
	c.addEvent(g, protocolChanged, "", 0, fmt.Sprintf("a member speaks the consumer protocol; %d members that do not keep what they have",
		len(n.members.list)))
}

// restoreRevoking records the partitions that a member owned when it last joined the classic group, and that no member
// is assigned now. The member may still have to revoke them, and joins again after that.
func (c *core) restoreRevoking(k *consumer, m *consumerMember) {
	gives := c.resolveNames(m.classic.subscription().owned).where(func(t msg.TopicID, p int32) bool { return k.owners[t][p] == "" })
	if len(gives) == 0 {
		return
	}
	m.state, m.revokeBy = memberUnrevoked, c.now.Add(m.rebalanceTimeout)
	k.setOwned(m, m.assigned, gives)
}

// mayDowngrade reports whether a consumer group can change to the classic protocol, because all of its members use it.
func (c *core) mayDowngrade(g *group) bool {
	k := g.consumer()
	if !c.migrationAllows("downgrade") || len(k.members.list) == 0 || len(k.members.list) > c.settings.maxSize ||
		c.checkRecordSize("the group", c.sizeInClassic(k)) != nil {
		return false
	}
	for _, m := range k.members.list {
		if m.classic == nil {
			return false
		}
	}
	return true
}

// downgrade converts a consumer group to a classic group, and makes its members join again.
func (c *core) downgrade(g *group, why string) {
	k := g.consumer()
	k.writeTombstones(c, g)
	n := &classic{state: stable, since: c.now, protocolType: consumerType, generation: k.epoch, written: true, pending: k.pending}
	for _, old := range k.members.list {
		n.admit(&member{
			id: old.id, instance: old.instance, clientID: old.clientID, clientHost: old.clientHost,
			sessionTimeout: old.classic.sessionTimeout, rebalanceTimeout: old.rebalanceTimeout, protocols: old.classic.protocols,
			assignment: encodeAssignment(old.classic.subscription().version, c.listByName(old.assigned)),
		})
	}
	n.protocol = n.chooseProtocol()
	n.topics = n.subscribedTopics()
	g.kind = n
	// Without a leader, so that a coordinator which takes over before all have joined again restarts the rebalance.
	c.write(classicRecord(g))
	n.leader = n.members.list[0].id
	for _, m := range n.members.list {
		c.renewSession(g, m)
	}
	c.addEvent(g, protocolChanged, "", 0, "no member speaks the consumer protocol any more")
	c.startRebalance(g, why)
}

// makeClassic converts a consumer group without members to a classic group.
func (c *core) makeClassic(g *group) {
	g.kind.writeTombstones(c, g)
	g.kind = &classic{state: empty, since: c.now, protocolType: consumerType} // without a type, retention would count from the commits
	c.addEvent(g, protocolChanged, "", 0, "the group was empty, and continues with the classic protocol")
}
