package rest

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/gateway/broker/groupclient"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
)

// membership is a consumer's member of its group, with the permissions that it depends on.
type membership struct {
	*groupclient.Member
	// excluded is set when the client has lost access, or has moved to another node. It is final: the next permitted request for records
	// gets a new membership.
	excluded atomic.Bool
	// cutOffRound belongs to the consumer's watch (stranded.go).
	cutOffRound <-chan struct{}

	mu sync.Mutex
	// access and subscribed are those of the last permitted request for records.
	access     guard.Access
	subscribed []string
	// readable are the assigned topics on which the client has had Read. A pattern may match others, which the group reports.
	readable map[string]bool
}

// renew makes the membership depend on the access of a request for records.
func (m *membership) renew(access guard.Access, subscribed []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.access, m.subscribed = access, subscribed
}

// noteReadable updates readable. Call it when the assignment or the permissions may have changed.
func (m *membership) noteReadable() {
	m.mu.Lock()
	defer m.mu.Unlock()
	readable := map[string]bool{}
	for _, t := range m.Assignment() {
		if m.readable[t.Topic] || m.access.Shows(rights.ListedRecords, t.Topic) {
			readable[t.Topic] = true
		}
	}
	m.readable = readable
}

// checkMembership returns an error if the client has lost a permission or its credentials.
func (c *consumer) checkMembership(m *membership) error {
	m.noteReadable()
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic := range m.readable {
		if err := m.access.CheckRead(topic); err != nil {
			return err
		}
	}
	return c.checkAccess(m.access, m.subscribed)
}

// checkAccess returns an error if a client may not read topics as a member of the consumer's group.
func (c *consumer) checkAccess(a guard.Access, topics []string) error {
	if err := a.CheckRead(topics...); err != nil {
		return err
	}
	return a.Recheck(rights.JoinGroup, c.id.group)
}

// member returns the consumer's membership. It is nil before the first request for the records of a subscription, and after the
// member was excluded.
func (c *consumer) member() *membership {
	if m := c.joined.Load(); m != nil && !m.excluded.Load() {
		return m
	}
	return nil
}

// join returns the membership for a request for records, which ends if its client loses access.
func (c *consumer) join(q *request) (*membership, error) {
	joined, err := c.renewMembership(q)
	// A new token may have other groups. No ACL has changed then, so excludeDenied does not free the partitions.
	if m := c.member(); err != nil && m != nil && m.excluded.CompareAndSwap(false, true) {
		c.leave(m)
	}
	return joined, err
}

// renewMembership makes the membership depend on the access of a request, and creates it if there is none.
func (c *consumer) renewMembership(q *request) (*membership, error) {
	if err := c.checkAccess(q.call.Access, c.topics); err != nil {
		return nil, err
	}
	m := c.member()
	if m == nil {
		member, err := c.broker.GroupClient().NewMember(c.id.group)
		if err != nil {
			return nil, err
		}
		m = &membership{Member: member, cutOffRound: c.broker.NextCutOffRound()}
	}
	m.renew(q.call.Access, c.topics)
	c.joined.Store(m)
	return m, q.call.Require(func() error { return c.checkMembership(m) })
}

// leave gives up the partitions of a member, and ends its request for records.
func (c *consumer) leave(m *membership) {
	ctx, cancel := context.WithTimeout(context.Background(), touchInterval)
	defer cancel()
	_ = m.Leave(ctx, c.acting()) // without Read on the group, the member has been removed already
}
