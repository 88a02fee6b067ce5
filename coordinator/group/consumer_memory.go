package group

import (
	"cmp"

	"github.com/troupe/troupe/actors/msg"
)

func (k *consumer) measure(c *core) int {
	n := measurePendingIDs(k.pending) + k.sizeOfTopics()
	patterns := map[*pattern]bool{}
	for _, m := range k.members.list {
		n += len(m.id) + len(orEmpty(m.instance)) + len(m.clientID) + len(orEmpty(m.rack)) + len(orEmpty(m.pattern)) +
			len(m.assignor) + partitionOverhead*k.target[m.id].count()
		if m.classic != nil {
			n += bytesOf(m.classic.protocols)
		}
		if p := c.patterns.known[orEmpty(m.pattern)]; p != nil && !patterns[p] {
			n, patterns[p] = n+p.bytes, true
		}
	}
	return n
}

func (k *consumer) replacedByJoin(q *msg.JoinGroup) (int, bool) {
	m := k.members.get(cmp.Or(q.MemberID, k.statics[orEmpty(q.InstanceID)]))
	if m == nil || m.classic == nil {
		return 0, false
	}
	return len(m.clientID) + bytesOf(m.classic.protocols), true
}

// growthBySync is 0, since the coordinator assigns the partitions.
func (*consumer) growthBySync(*msg.SyncGroup) int { return 0 }
