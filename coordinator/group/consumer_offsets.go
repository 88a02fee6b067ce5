package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// checkCommit allows a member to commit in its epoch. In an earlier epoch, it may commit the partitions that it
// has had since then (KIP-1251). While the group has no members, any client may commit without an epoch. For classic
// members, the epoch is their generation.
func (k *consumer) checkCommit(c *core, g *group, q *msg.CommitOffsets) error {
	if q.Epoch < 0 && len(k.members.list) == 0 {
		return nil
	}
	m := k.members.get(q.MemberID)
	switch {
	case m == nil:
		return kerr.UnknownMemberID
	case m.classic == nil && !q.KnowsEpochs:
		return kerr.UnsupportedVersion
	case q.Epoch > m.epoch, q.Epoch < 0:
		return m.wrongEpoch()
	case q.Epoch < m.epoch:
		c.refuseStale(m, q, m.wrongEpoch())
	}
	if m.classic != nil {
		c.renewConsumerSession(g, m, m.classic.sessionTimeout)
	}
	return nil
}

// checkTransactionalCommit returns the errors of the classic protocol, since the clients of transactions know no others.
func (k *consumer) checkTransactionalCommit(c *core, q *msg.CommitOffsets) error {
	if needsNoMember(k, q) {
		return nil
	}
	m := k.members.get(q.MemberID)
	switch {
	case m == nil:
		return kerr.UnknownMemberID
	case q.Epoch > m.epoch, q.Epoch < 0:
		return kerr.IllegalGeneration
	case q.Epoch < m.epoch:
		c.refuseStale(m, q, kerr.IllegalGeneration)
	}
	return nil
}

// wrongEpoch returns the error for a wrong member epoch in the protocol that the member uses.
func (m *consumerMember) wrongEpoch() *kerr.Error {
	if m.classic != nil {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// refuseStale refuses to commit partitions that the member has not had continuously since the commit's epoch, because
// another member may have committed them in the meantime.
func (c *core) refuseStale(m *consumerMember, q *msg.CommitOffsets, stale *kerr.Error) {
	k := c.groups[q.Group].reconciled()
	for i := range q.Offsets {
		o := &q.Offsets[i]
		key, exists := k.assignedAs(c, o.Topic)
		if o.Err == nil && (!exists || q.Epoch < m.since.of(key, o.Partition, m.epoch)) {
			o.Err = stale
		}
	}
}

func (*consumer) assignedAs(c *core, topic string) (msg.TopicID, bool) {
	if t, exists := c.image.Topic(topic); exists {
		return t.ID, true
	}
	return msg.TopicID{}, false
}

// checkFetch refuses a member with a wrong epoch.
func (k *consumer) checkFetch(q *msg.FetchOffsets) error {
	if q.MemberID == nil && q.MemberEpoch < 0 {
		return nil
	}
	m := k.members.get(orEmpty(q.MemberID))
	switch {
	case m == nil && q.MemberEpoch < 0:
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case q.MemberEpoch != m.epoch:
		return m.wrongEpoch()
	}
	return nil
}

func (*consumer) checkDeleteOffsets() error { return nil }

// expiryBase follows the rules of classic groups (classic.expiryBase).
func (k *consumer) expiryBase(c *core, topic string, committed time.Time) (time.Time, bool) {
	return k.unusedSince(committed), !k.reads(c, topic)
}

// unusedSince returns the time of a commit, or when the group became empty if that was later.
func (k *consumer) unusedSince(committed time.Time) time.Time {
	if k.empty() && k.epochBegan.After(committed) {
		return k.epochBegan
	}
	return committed
}

func (k *consumer) mayExpire() bool { return k.empty() }
