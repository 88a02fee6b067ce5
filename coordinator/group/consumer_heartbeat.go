package group

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// heartbeatConsumer handles a member's heartbeat. The member joins or is known, reports changes and the partitions that
// it owns, and gets its current assignment. A refused heartbeat changes nothing.
func (c *core) heartbeatConsumer(q *msg.HeartbeatConsumer) error {
	if err := c.checkHeartbeat(q); err != nil {
		return err
	}
	if q.Epoch < 0 {
		return c.leaveConsumer(q)
	}
	if q.Regex != nil && *q.Regex != "" && c.patterns.known[*q.Regex] == nil {
		if _, err := compile(*q.Regex); err != nil {
			return err
		}
	}
	g, err := c.consumerGroup(q.Group, q.Epoch == 0)
	if err != nil {
		return err
	}
	members := len(g.consumer().members.list)
	m, err := c.findOrAddMember(g, q)
	if err != nil {
		c.dropUnjoined(g)
		return err
	}
	before := m.assigned
	c.subscribe(g, m, q, len(g.consumer().members.list) > members)
	times := c.timesOf(g)
	c.evenOut(g)
	if err := c.nextTarget(g, m); err != nil {
		c.renewConsumerSession(g, m, times.sessionTimeout)
		return err
	}
	c.reconcile(g, m, ownedBy(q))
	c.renewConsumerSession(g, m, times.sessionTimeout)
	q.NewMemberID, q.NewEpoch, q.Interval = m.id, m.epoch, c.nextHeartbeat(g, m)
	if hasAllFields(q) || !before.equal(m.assigned) {
		shown := c.describeAssignment(m.assigned)
		q.Assignment = &shown
	}
	return nil
}

// nextTarget makes the next target if the group needs one, for a member that asks.
func (c *core) nextTarget(g *group, m *consumerMember) error {
	if c.giveOrphans(g, m) {
		return nil
	}
	return c.computeTarget(g)
}

// hasAllFields reports whether a heartbeat contains all fields. Such a member also needs its full assignment.
func hasAllFields(q *msg.HeartbeatConsumer) bool {
	return q.Epoch == 0 || q.RebalanceTimeout >= 0 && (q.Topics != nil || q.Regex != nil) && q.Owned != nil
}

// ownedBy returns the partitions that the member reports to own, or nil if it doesn't report them.
func ownedBy(q *msg.HeartbeatConsumer) assignment {
	if q.Owned == nil {
		return nil
	}
	return assignmentOf(q.Owned)
}

func invalid(why string) error { return msg.Errorf(kerr.InvalidRequest, "%s", why) }

// checkMemberFields applies Kafka's rules for the fields that the heartbeats of consumer and streams groups share.
func checkMemberFields(q *msg.HeartbeatConsumer) error {
	switch {
	case q.Group == "":
		return invalid("GroupId can't be empty.")
	case q.InstanceID != nil && *q.InstanceID == "":
		return invalid("InstanceId can't be empty.")
	case q.Rack != nil && *q.Rack == "":
		return invalid("RackId can't be empty.")
	case q.MemberID == "" && q.Epoch != 0:
		return invalid("MemberId can't be empty.")
	case q.Epoch == 0 && q.RebalanceTimeout < 0:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case q.Epoch == leaveStaticEpoch && q.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case q.Epoch < leaveStaticEpoch:
		return invalid(fmt.Sprintf("MemberEpoch is %d, but must be greater than or equal to -2.", q.Epoch))
	}
	return nil
}

// checkHeartbeat applies Kafka's rules for the fields of a heartbeat.
func (c *core) checkHeartbeat(q *msg.HeartbeatConsumer) error {
	switch err := checkMemberFields(q); {
	case err != nil:
		return err
	case q.Epoch == 0 && (q.Owned == nil || len(q.Owned) > 0):
		return invalid("TopicPartitions must be empty when (re-)joining.")
	case q.Epoch == 0 && q.Topics == nil && q.Regex == nil:
		return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case q.Assignor != nil && !c.offersAssignor(*q.Assignor):
		return msg.Errorf(kerr.UnsupportedAssignor, "ServerAssignor %.255s is not supported. Supported assignors: %s.", *q.Assignor,
			strings.Join(c.settings.assignors, ", "))
	}
	return nil
}

// renewConsumerSession renews a member's session.
func (c *core) renewConsumerSession(g *group, m *consumerMember, session time.Duration) {
	m.lastSeen, m.deadline = c.now, c.now.Add(session)
	c.setAlarm(g, m.deadline)
	c.setAlarm(g, m.revokeBy)
	c.scheduleNodeCheck(g, m)
}
