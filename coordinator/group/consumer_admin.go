package group

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

func (*consumer) typeName() string         { return typeConsumer }
func (k *consumer) stateName() string      { return k.state().String() }
func (*consumer) protocolTypeName() string { return consumerType }
func (k *consumer) currentEpoch() int32    { return k.epoch }
func (k *consumer) size() int              { return len(k.members.list) }
func (k *consumer) empty() bool            { return len(k.members.list) == 0 }

// describe describes a consumer group, with its members sorted by id. Partitions that a member has yet to
// revoke are included in its assignment.
func (k *consumer) describe(c *core, q *msg.DescribeGroup) {
	q.State, q.ProtocolType, q.Epoch, q.AssignmentEpoch = k.state().String(), consumerType, k.epoch, k.targetEpoch
	q.Assignor = assignorName(c.assignorOf(k))
	for _, m := range k.members.list {
		q.Members = append(q.Members, msg.DescribedMember{
			ID: m.id, InstanceID: m.instance, ClientID: m.clientID, ClientHost: m.clientHost, Rack: m.rack, Epoch: m.epoch,
			Topics: m.topics, Regex: m.pattern, Assigned: c.describeAssignment(m.assigned.with(m.revoking)),
			Target: c.describeAssignment(k.target[m.id]), Classic: m.classic != nil,
		})
	}
	slices.SortFunc(q.Members, func(a, b msg.DescribedMember) int { return cmp.Compare(a.ID, b.ID) })
}

func (k *consumer) assignments(c *core) []memberPartitions {
	all := make([]memberPartitions, len(k.members.list))
	for i, m := range k.members.list {
		all[i] = memberPartitions{m.id, m.clientID, m.clientHost, m.lastSeen, c.listByName(m.assigned)}
	}
	return all
}

func (k *consumer) reads(c *core, topic string) bool {
	for _, m := range k.members.list {
		if _, reads := slices.BinarySearch(m.topics, topic); reads {
			return true
		}
		if m.pattern == nil {
			continue
		}
		if p := c.findPattern(*m.pattern); p != nil && p.has(topic) && len(c.describableBy(m, []string{topic})) > 0 {
			return true
		}
	}
	return false
}

func (k *consumer) subscribedPatterns() (all []string) {
	for _, m := range k.members.list {
		if m.pattern != nil {
			all = append(all, *m.pattern)
		}
	}
	return all
}

// forgetAccess makes the group check its topics at the next heartbeat, if a member's pattern depends on its principal.
func (k *consumer) forgetAccess() {
	if slices.ContainsFunc(k.members.list, func(m *consumerMember) bool { return m.principal != "" }) {
		k.seen = nil
	}
}

// orEmpty returns the string, or "" for nil.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
