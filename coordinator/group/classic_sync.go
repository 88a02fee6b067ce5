package group

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/record"
)

// sync handles a SyncGroup. The leader's request contains the assignment; those of the other members wait for it.
func (c *core) sync(q *msg.SyncGroup) {
	if err := c.trySync(q); err != nil {
		c.answer(q, err)
	}
}

// trySync returns an error to answer with. If it returns nil, the request has been answered or parked.
func (c *core) trySync(q *msg.SyncGroup) error {
	if q.Group == "" {
		return kerr.InvalidGroupID
	}
	g, ok := c.find(q.Group)
	if !ok {
		return kerr.UnknownMemberID
	}
	return g.kind.sync(c, g, q)
}

func (k *classic) sync(c *core, g *group, q *msg.SyncGroup) error {
	m, err := k.validate(q.MemberID, q.InstanceID)
	switch {
	case err != nil:
		return err
	case q.Generation != k.generation:
		return kerr.IllegalGeneration
	case q.ProtocolType != nil && *q.ProtocolType != k.protocolType, q.Protocol != nil && *q.Protocol != k.protocol:
		return kerr.InconsistentGroupProtocol
	}
	switch k.state {
	case empty:
		return kerr.UnknownMemberID
	case preparing:
		return kerr.RebalanceInProgress
	case stable:
		m.unsynced = false
		c.allSynced(g)
		c.renewSession(g, m)
		c.answerSync(g, m, q)
		return nil
	}
	if m.sync != nil {
		c.answer(m.sync, kerr.RebalanceInProgress)
	}
	m.sync, m.unsynced = q, false
	if m.id == k.leader {
		c.assign(g, q)
	} else {
		q.Assignments = nil // they mean nothing, and would be kept while it waits
	}
	return nil
}

// assign applies the leader's assignment to the group, and answers the members that wait for it.
func (c *core) assign(g *group, q *msg.SyncGroup) {
	k := g.classic()
	given := make(map[string][]byte, len(q.Assignments))
	for _, a := range q.Assignments {
		given[a.ID] = a.Assignment
	}
	for _, m := range k.members.list {
		m.assignment = given[m.id]
	}
	k.assignmentVoid = false
	since := k.since
	c.setState(g, stable)
	r := classicRecord(g)
	if err := c.checkGroupSize(r); err != nil {
		k.state, k.since = completing, since
		c.abortAssignment(g, err)
		return
	}
	c.write(r)
	k.written = true
	c.addEvent(g, groupStable, "", c.now.Sub(k.startedAt),
		fmt.Sprintf("%s assigned to %s", k.leader, wording.Counted(len(k.members.list), "member")))
	for _, m := range k.members.list {
		if waiting := m.sync; waiting != nil {
			m.sync = nil
			c.renewSession(g, m)
			c.answerSync(g, m, waiting)
		}
	}
	c.allSynced(g)
}

// checkGroupSize refuses a group record that is too large.
func (c *core) checkGroupSize(r record.Record) error {
	return c.checkRecordSize("what the group's members are", statelog.SizeOf(r))
}

// abortAssignment refuses the members that wait for their assignment, and starts another rebalance, as Kafka does.
func (c *core) abortAssignment(g *group, err error) {
	for _, m := range g.classic().members.list {
		m.assignment = nil
		if waiting := m.sync; waiting != nil {
			m.sync = nil
			c.renewSession(g, m)
			c.answer(waiting, err)
		}
	}
	c.startRebalance(g, "the group's member metadata is too large for a record")
}

// allSynced clears syncBy once all members have requested their assignment.
func (c *core) allSynced(g *group) {
	for _, m := range g.classic().members.list {
		if m.unsynced {
			return
		}
	}
	g.classic().syncBy = time.Time{}
}

func (c *core) answerSync(g *group, m *member, q *msg.SyncGroup) {
	k := g.classic()
	q.Type, q.Chosen, q.Assignment = stringPointer(k.protocolType), stringPointer(k.protocol), m.assignment
	c.answer(q, nil)
}

// heartbeat handles a Heartbeat.
func (c *core) heartbeat(q *msg.HeartbeatGroup) error {
	if q.Group == "" {
		return kerr.InvalidGroupID
	}
	g, ok := c.find(q.Group)
	if !ok {
		return kerr.UnknownMemberID
	}
	return g.kind.heartbeat(c, g, q)
}

func (k *classic) heartbeat(c *core, g *group, q *msg.HeartbeatGroup) error {
	m, err := k.validate(q.MemberID, q.InstanceID)
	switch {
	case err != nil:
		return err
	case q.Generation != k.generation:
		return kerr.IllegalGeneration
	case k.state == empty:
		return kerr.UnknownMemberID
	}
	c.renewSession(g, m)
	if k.state == preparing {
		return kerr.RebalanceInProgress
	}
	return nil
}
