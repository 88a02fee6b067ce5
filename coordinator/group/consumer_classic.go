package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// A consumer group may have members that use the classic protocol while its clients are upgraded one by one (KIP-848,
// online migration). To them the group looks like a classic one with another member as its leader. The member's epoch
// is their generation, a new target is a rebalance, and SyncGroup returns their assignment.

// classicMember is the additional state of a consumer group's member that uses the classic protocol.
type classicMember struct {
	sessionTimeout time.Duration
	protocols      []msg.GroupProtocol
}

// subscription returns the member's subscription in its preferred protocol.
func (m *classicMember) subscription() subscription {
	s, err := parseSubscription(m.protocols[0].Metadata)
	if err != nil {
		return subscription{generation: -1}
	}
	return s
}

// join adds a classic client to a consumer group, and answers at once. A group without members becomes a classic group instead.
func (k *consumer) join(c *core, g *group, q *msg.JoinGroup) error {
	if k.empty() {
		c.makeClassic(g)
		return g.kind.join(c, g, q)
	}
	if c.settings.migration == "disabled" || q.ProtocolType != consumerType || !k.supports(q.Protocols) {
		return kerr.InconsistentGroupProtocol
	}
	if q.MemberID == "" && q.InstanceID == nil && q.HandsShake {
		return c.assignMemberID(g, q)
	}
	s, err := parseSubscription(q.Protocols[0].Metadata)
	if err != nil {
		return kerr.InconsistentGroupProtocol
	}
	if err := c.checkRecordSize("the member's metadata", q.Bytes()); err != nil {
		return err
	}
	if err := c.checkSubscriptions(g.id, q.MemberID, q.InstanceID, s.topics, true); err != nil {
		return err
	}
	m, err := c.findClassicMember(g, q)
	if err != nil {
		return err
	}
	isNew := m == nil
	if isNew {
		id := q.MemberID
		if id == "" {
			if id, err = c.newID(q.ClientID); err != nil {
				return err
			}
		}
		m = &consumerMember{id: id, instance: q.InstanceID, assigned: assignment{}, revoking: assignment{}}
		k.members.add(id, m)
		if q.InstanceID != nil {
			k.statics[*q.InstanceID] = id
		}
		c.addEvent(g, memberJoined, id, 0, "it speaks the classic protocol")
	}
	before := *m
	m.clientID, m.clientHost, m.rack = q.ClientID, q.ClientHost, s.rack
	m.rebalanceTimeout, m.pattern = q.RebalanceTimeout, nil
	k.setTopics(m, s.topics)
	m.principal, m.principalGroups = "", ""
	m.classic = &classicMember{q.SessionTimeout, q.Protocols}
	c.applySubscription(g, &before, m, isNew)
	c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	if err := c.computeTarget(g); err != nil {
		return err
	}
	m.revokeBy = time.Time{}
	owned := c.resolveNames(s.owned)
	// It reads all other partitions again from the committed offsets. A commit from before would put those ahead of it.
	m.since = m.since.only(owned)
	c.reconcile(g, m, owned)
	if !m.since.has(m.assigned.with(m.revoking)) {
		k.setOwned(m, m.assigned, m.revoking)
		c.write(currentRecord(g.id, m))
	}
	c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	q.NewMemberID, q.Generation = m.id, m.epoch
	q.Type, q.Protocol = stringPointer(consumerType), stringPointer(q.Protocols[0].Name)
	c.answer(q, nil)
	return nil
}

// supports reports whether a classic client shares an assignment protocol with all classic members of the group. They
// may become the only members one day.
func (k *consumer) supports(protocols []msg.GroupProtocol) bool {
	// Number of classic members that support it, as long as all checked so far do.
	known := make(map[string]int, len(protocols))
	for _, p := range protocols {
		known[p.Name] = 0
	}
	members := 0
	for _, m := range k.members.list {
		if m.classic == nil {
			continue
		}
		for _, p := range m.classic.protocols {
			if n, asked := known[p.Name]; asked && n == members {
				known[p.Name]++
			}
		}
		members++
	}
	return slices.ContainsFunc(protocols, func(p msg.GroupProtocol) bool { return known[p.Name] == members })
}

// assignMemberID assigns a member id to a client, which has to join again with it (KIP-394).
func (c *core) assignMemberID(g *group, q *msg.JoinGroup) error {
	k := g.consumer()
	switch {
	case len(k.members.list) >= c.settings.consumerMaxSize:
		return c.errGroupFull(k)
	case len(k.pending) >= maxPending:
		return errTooManyPending(g)
	}
	id, err := c.newID(q.ClientID)
	if err != nil {
		return err
	}
	k.pending[id] = c.now.Add(q.SessionTimeout)
	q.NewMemberID = id
	return kerr.MemberIDRequired
}

// findClassicMember returns the member that a join comes from, or nil for a new member.
func (c *core) findClassicMember(g *group, q *msg.JoinGroup) (*consumerMember, error) {
	k := g.consumer()
	if q.InstanceID != nil {
		old := k.static(*q.InstanceID)
		switch {
		case old != nil && q.MemberID == "":
			id, err := c.newID(*q.InstanceID)
			if err != nil {
				return nil, err
			}
			old.epoch, old.previous = 0, 0
			c.renameConsumer(g, old, id)
			return old, nil
		case old != nil && old.id != q.MemberID:
			return nil, kerr.FencedInstanceID
		}
	}
	if m := k.members.get(q.MemberID); m != nil {
		return m, nil
	}
	if _, waits := k.pending[q.MemberID]; q.MemberID != "" && (!waits || q.InstanceID != nil) {
		// This client was a member whose session expired. If it could return under its old id, it would continue with
		// partitions that now belong to other members, and commit them in its new epoch. This error makes the client
		// give up its partitions first.
		return nil, kerr.UnknownMemberID
	}
	if len(k.members.list) >= c.settings.consumerMaxSize {
		return nil, c.errGroupFull(k)
	}
	delete(k.pending, q.MemberID)
	return nil, nil
}

// resolveNames converts partitions listed by topic name. Unknown topics are left out.
func (c *core) resolveNames(topics []ownedTopic) assignment {
	var known []msg.AssignedTopic
	for _, o := range topics {
		if t, ok := c.image.Topic(o.topic); ok {
			known = append(known, msg.AssignedTopic{Topic: t.ID, Partitions: o.partitions})
		}
	}
	return assignmentOf(known)
}

// listByName converts partitions to a list by topic name. Deleted topics are left out.
func (c *core) listByName(a assignment) []ownedTopic {
	var all []ownedTopic
	for _, t := range c.describeAssignment(a) {
		if t.Name != "" {
			all = append(all, ownedTopic{t.Name, t.Partitions})
		}
	}
	return all
}

// validateClassic returns the member that sent a request of the classic protocol.
func (k *consumer) validateClassic(id string, instance *string, generation int32) (*consumerMember, error) {
	m, err := k.validate(id, instance)
	switch {
	case err != nil:
		return nil, err
	case m.classic == nil:
		return nil, kerr.UnknownMemberID
	case generation != m.epoch:
		return nil, kerr.IllegalGeneration
	}
	return m, nil
}

// needsRejoin reports whether a member has to join again to get closer to the target.
func (k *consumer) needsRejoin(m *consumerMember) bool {
	switch m.state {
	case memberUnrevoked:
		return true
	case memberUnreleased:
		wanted := k.target[m.id].where(func(t msg.TopicID, p int32) bool { return !m.assigned.has(t, p) && k.free(m, t, p) })
		return len(wanted) > 0 || m.epoch < k.targetEpoch
	}
	return m.epoch < k.epoch
}

// requireRejoin makes a member join again, and sets the deadline for that.
func (c *core) requireRejoin(g *group, m *consumerMember) error {
	if m.revokeBy.IsZero() {
		m.revokeBy = c.now.Add(m.rebalanceTimeout)
		c.setAlarm(g, m.revokeBy)
	}
	return kerr.RebalanceInProgress
}

// sync returns the assignment of a classic member.
func (k *consumer) sync(c *core, g *group, q *msg.SyncGroup) error {
	m, err := k.validateClassic(q.MemberID, q.InstanceID, q.Generation)
	if err != nil {
		return err
	}
	protocol := m.classic.protocols[0].Name
	if q.ProtocolType != nil && *q.ProtocolType != consumerType || q.Protocol != nil && *q.Protocol != protocol {
		return kerr.InconsistentGroupProtocol
	}
	if m.state != memberUnrevoked && m.epoch < k.epoch {
		return c.requireRejoin(g, m)
	}
	c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	q.Type, q.Chosen = stringPointer(consumerType), &protocol
	q.Assignment = encodeAssignment(m.classic.subscription().version, c.listByName(m.assigned))
	c.answer(q, nil)
	return nil
}

// refuseParked has nothing to do: joins and syncs are answered at once.
func (*consumer) refuseParked(*core, *group, error) {}

// heartbeat renews the session of a classic member.
func (k *consumer) heartbeat(c *core, g *group, q *msg.HeartbeatGroup) error {
	m, err := k.validateClassic(q.MemberID, q.InstanceID, q.Generation)
	if err != nil {
		return err
	}
	c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	c.checkTopics(g)
	if err := c.computeTarget(g); err != nil {
		return err
	}
	if k.needsRejoin(m) {
		return c.requireRejoin(g, m)
	}
	return nil
}

// leave removes a member of either protocol.
func (k *consumer) leave(c *core, g *group, l *msg.LeavingMember) error {
	id := l.ID
	if id == "" && l.InstanceID != nil {
		id = k.statics[*l.InstanceID]
	}
	m, err := k.validate(id, l.InstanceID)
	if err != nil {
		return err
	}
	c.addEvent(g, memberLeft, m.id, 0, l.Reason)
	c.removeConsumers(g, []*consumerMember{m}, m.id+" left"+formatReason(l.Reason))
	return nil
}
