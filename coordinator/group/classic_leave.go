package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// leave removes members, each with its own result. An administrator may leave the member id empty and name the instance
// id instead.
func (c *core) leave(q *msg.LeaveGroup) error {
	if q.Group == "" {
		return kerr.InvalidGroupID
	}
	g, ok := c.find(q.Group)
	for i := range q.Members {
		if !ok {
			q.Members[i].Err = kerr.UnknownMemberID
			continue
		}
		q.Members[i].Err = g.kind.leave(c, g, &q.Members[i]) // this may convert the group
	}
	return nil
}

func (k *classic) leave(c *core, g *group, l *msg.LeavingMember) error {
	id := l.ID
	if id == "" {
		known, ok := "", false
		if l.InstanceID != nil {
			known, ok = k.statics[*l.InstanceID]
		}
		if !ok {
			return kerr.UnknownMemberID
		}
		id = known
	}
	if _, waits := k.pending[id]; waits {
		delete(k.pending, id)
		c.maybeComplete(g)
		return nil
	}
	m, err := k.validate(id, l.InstanceID)
	if err != nil {
		return err
	}
	c.addEvent(g, memberLeft, m.id, 0, l.Reason)
	c.remove(g, m, m.id+" left"+formatReason(l.Reason))
	c.storeMembersWhenDue(g)
	return nil
}

// remove removes a member, and starts or continues a rebalance without it.
func (c *core) remove(g *group, m *member, why string) {
	c.dropMember(g, m)
	switch g.classic().state {
	case stable, completing:
		c.startRebalance(g, why)
	case preparing:
		c.maybeComplete(g)
	}
}

// dropMember removes a member from the group's state and refuses its parked requests. If it was the leader, another one
// is chosen when the next generation starts.
func (c *core) dropMember(g *group, m *member) {
	k := g.classic()
	c.unpark(g, m, kerr.UnknownMemberID)
	k.count(m.protocols, -1)
	k.members.remove(m.id)
	k.unstored = k.unstored || !m.firstJoin
	if m.instance != nil {
		delete(k.statics, *m.instance)
	}
}
