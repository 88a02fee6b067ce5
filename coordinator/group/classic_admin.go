package group

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func (*classic) typeName() string           { return typeClassic }
func (k *classic) stateName() string        { return k.state.String() }
func (k *classic) protocolTypeName() string { return k.protocolType }
func (k *classic) currentEpoch() int32      { return k.generation }
func (k *classic) size() int                { return len(k.members.list) }
func (k *classic) empty() bool              { return k.state == empty }

// describe includes the members' metadata only if the group is stable. During a rebalance it shows each member's
// last assignment, as Kafka does.
func (k *classic) describe(_ *core, q *msg.DescribeGroup) {
	q.State, q.ProtocolType, q.Epoch = k.state.String(), k.protocolType, k.generation
	if k.state == stable {
		q.Protocol = k.protocol
	}
	for _, m := range k.members.list {
		d := msg.DescribedMember{ID: m.id, InstanceID: m.instance, ClientID: m.clientID, ClientHost: m.clientHost}
		if k.state == stable {
			d.Metadata = m.metadata(k.protocol)
		}
		if !k.assignmentVoid {
			d.Assignment = m.assignment
		}
		q.Members = append(q.Members, d)
	}
}

func (k *classic) assignments(*core) []memberPartitions {
	if k.protocolType != consumerType {
		return nil
	}
	all := make([]memberPartitions, len(k.members.list))
	for i, m := range k.members.list {
		topics, _ := parseAssignment(m.assignment) // a member without a readable one has no partitions
		all[i] = memberPartitions{m.id, m.clientID, m.clientHost, m.lastSeen, topics}
		if m.isParked() {
			all[i].lastSeen = time.Time{}
		}
	}
	return all
}

// reads assumes that members whose subscriptions can't be read subscribe to every topic.
func (k *classic) reads(_ *core, topic string) bool {
	return k.state != empty && (k.topics == nil || k.topics[topic])
}

// The clients of a classic group match their patterns themselves, against the topics that they may describe.
func (*classic) subscribedPatterns() []string { return nil }
func (*classic) forgetAccess()                {}
