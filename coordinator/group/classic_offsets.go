package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// checkCommit allows members of the current generation to commit, and any client while the group has no members.
func (k *classic) checkCommit(c *core, g *group, q *msg.CommitOffsets) error {
	if q.Epoch < 0 && k.state == empty {
		return nil
	}
	if q.Epoch < 0 && q.MemberID == "" && q.InstanceID == nil {
		return kerr.UnknownMemberID
	}
	m, err := k.validate(q.MemberID, q.InstanceID)
	switch {
	case err != nil:
		return err
	case q.Epoch != k.generation:
		return kerr.IllegalGeneration
	case k.state == completing:
		return kerr.RebalanceInProgress
	}
	c.renewSession(g, m)
	return nil
}

func (k *classic) checkTransactionalCommit(_ *core, q *msg.CommitOffsets) error {
	if needsNoMember(k, q) {
		return nil
	}
	_, err := k.validate(q.MemberID, q.InstanceID)
	if err == nil && q.Epoch != k.generation {
		err = kerr.IllegalGeneration
	}
	return err
}

func (*classic) checkFetch(*msg.FetchOffsets) error { return nil }

// checkDeleteOffsets protects the offsets of members that are not consumers.
func (k *classic) checkDeleteOffsets() error {
	if k.state != empty && k.protocolType != consumerType {
		return kerr.NonEmptyGroup
	}
	return nil
}

// expiryBase returns the time from which an offset's retention counts, following Kafka's rules (KIP-211). An offset
// doesn't expire while the group has members that read the topic. In a group without members, retention counts from
// when the last one left. If only the topic is no longer read, and for consumers without a group, it counts from the
// commit.
func (k *classic) expiryBase(_ *core, topic string, committed time.Time) (time.Time, bool) {
	switch {
	case k.protocolType == "":
		return committed, true
	case k.state == empty && k.since.After(committed):
		return k.since, true
	case k.state == empty:
		return committed, true
	case k.state == stable && k.topics != nil:
		return committed, !k.topics[topic]
	}
	return time.Time{}, false
}

// mayExpire keeps a group while a client may still join with a member id that it was given.
func (k *classic) mayExpire() bool { return k.state == empty && len(k.pending) == 0 }
