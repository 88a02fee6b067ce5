package group

import (
	"cmp"

	"github.com/troupe/troupe/actors/msg"
)

func (k *classic) measure(*core) int {
	n := k.bytes + measurePendingIDs(k.pending)
	for _, m := range k.members.list {
		n += len(m.id) + len(orEmpty(m.instance)) + len(m.clientID) + len(m.assignment) + len(k.protocolType)
	}
	for topic := range k.topics {
		n += entryOverhead + len(topic)
	}
	return n
}

func (k *classic) replacedByJoin(q *msg.JoinGroup) (int, bool) {
	m := k.members.get(cmp.Or(q.MemberID, k.statics[orEmpty(q.InstanceID)]))
	if m == nil {
		return 0, false
	}
	return len(m.clientID) + bytesOf(m.protocols), true
}

func (k *classic) growthBySync(q *msg.SyncGroup) (n int) {
	if k.state != completing || q.MemberID != k.leader {
		return 0
	}
	for _, a := range q.Assignments {
		n += len(a.Assignment)
	}
	for _, m := range k.members.list {
		n -= len(m.assignment)
	}
	return n
}
