package group

import "time"

// replayEpoch applies the epoch of a group or of its target. A tombstone for the group's epoch deletes the group.
func (c *core) replayEpoch(version int16, id string, value []byte, written time.Time) error {
	if value == nil {
		g := c.groups[id]
		if _, is := kindAs[reconciled](g); is && version == consumerKey {
			g.kind = &classic{}
			c.forgetUnused(g)
		}
		return nil
	}
	epoch, hash, err := readConsumer(value) // a target's epoch is in the same position, and has no hash
	if err != nil {
		return err
	}
	k := c.findOrAddConsumer(id)
	if version == targetKey {
		k.targetEpoch = epoch
		return nil
	}
	k.epoch, k.epochBegan, k.hash = epoch, written, hash
	return nil
}

// findOrAddConsumer returns the group that a record belongs to, as a consumer group.
func (c *core) findOrAddConsumer(id string) *consumer {
	g, known := c.groups[id]
	if !known {
		g = c.create(id)
	}
	k, is := kindAs[reconciled](g)
	if !is {
		k = newConsumer()
		g.kind = k
	}
	return k.reconciler()
}

// replayMember applies a record about one member. key is positioned after the group's id.
func (c *core) replayMember(version int16, id string, key *reader, value []byte) error {
	member := key.string()
	if !key.Ok() {
		return key.Complete()
	}
	if value == nil {
		if k, is := kindAs[reconciled](c.groups[id]); is {
			k.reconciler().replayTombstone(version, member)
		}
		return nil
	}
	switch version {
	case targetMemberKey:
		target, err := readTarget(value)
		if err != nil {
			return err
		}
		c.findOrAddConsumer(id).target[member] = target
	case currentKey:
		s, err := readCurrent(value)
		if err != nil {
			return err
		}
		k := c.findOrAddConsumer(id)
		m := k.findOrAddReplayed(member)
		m.epoch, m.previous, m.state, m.since = s.epoch, s.previous, s.state, s.since
		k.setOwned(m, s.assigned, s.revoking)
	case memberKey:
		read := consumerMember{}
		if err := readConsumerMember(value, &read); err != nil {
			return err
		}
		c.findOrAddConsumer(id).replaySubscription(member, &read)
	}
	return nil
}

// findOrAddReplayed returns the member that a record belongs to.
func (k *consumer) findOrAddReplayed(id string) *consumerMember {
	m := k.members.get(id)
	if m == nil {
		m = &consumerMember{id: id, assigned: assignment{}, revoking: assignment{}}
		k.members.add(id, m)
	}
	return m
}

func (k *consumer) replaySubscription(id string, read *consumerMember) {
	m := k.findOrAddReplayed(id)
	if read.instance != nil {
		k.setInstance(m, *read.instance)
	}
	m.instance, m.rack, m.clientID, m.clientHost = read.instance, read.rack, read.clientID, read.clientHost
	m.rebalanceTimeout, m.assignor, m.classic = read.rebalanceTimeout, read.assignor, read.classic
	k.setTopics(m, read.topics)
	m.pattern, m.principal, m.principalGroups, m.thread = read.pattern, read.principal, read.principalGroups, read.thread
}

// replayTombstone applies a tombstone for one of a member's records.
func (k *consumer) replayTombstone(version int16, id string) {
	m := k.members.get(id)
	switch {
	case version == targetMemberKey:
		delete(k.target, id)
	case m == nil:
	case version == currentKey:
		m.epoch, m.previous, m.state, m.since = 0, 0, memberStable, nil
		k.setOwned(m, assignment{}, assignment{})
	default:
		k.releaseOwned(m)
		k.members.remove(id)
		if m.instance != nil && k.statics[*m.instance] == id {
			delete(k.statics, *m.instance)
		}
	}
}

func (k *consumer) resume(c *core, g *group) {
	for _, m := range k.members.list {
		if m.state == memberUnrevoked {
			m.revokeBy = c.now.Add(m.rebalanceTimeout)
		}
		session := c.timesOf(g).sessionTimeout
		if m.classic != nil {
			session = m.classic.sessionTimeout
		}
		c.renewConsumerSession(g, m, session)
	}
}

// blank is false: a consumer group is in the log from its first member on, and stays until it expires.
func (*consumer) blank() bool { return false }

func (k *consumer) writeTombstones(c *core, g *group) {
	for _, m := range k.members.list {
		c.writeMemberTombstones(g, m)
	}
	c.write(tombstone(keyOf(targetKey, g.id)))
	c.write(tombstone(keyOf(consumerKey, g.id)))
}

// rewriteConsumer writes all records of a consumer group again.
func (c *core) rewriteConsumer(g *group) {
	k := g.consumer()
	for _, m := range k.members.list {
		c.write(memberRecord(g.id, m))
	}
	c.write(consumerRecord(g))
	for _, m := range k.members.list {
		if target, ok := k.target[m.id]; ok {
			c.write(targetMemberRecord(g.id, m.id, target))
		}
	}
	c.write(targetRecord(g))
	for _, m := range k.members.list {
		c.write(currentRecord(g.id, m))
	}
}
