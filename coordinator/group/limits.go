package group

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

const (
	// maxName limits ids and names, whose length is an int16 in the log's records.
	maxName = 1<<15 - 1
	// lengthOfUUID is the length that newID adds to a prefix.
	lengthOfUUID = 37
	// maxGroupBytes limits, each on its own: the protocols of all members of a classic group, the subscriptions of all members of
	// a consumer group, and the copies of a group's id in the keys of its offsets, which are all written when it is deleted.
	maxGroupBytes = 64 << 20
	// maxJoinBytes limits the protocols of one JoinGroup, unless max.message.bytes of the offsets topic is higher.
	maxJoinBytes = 8 << 20
	// maxHeartbeatItems limits the topics and partitions that one heartbeat of a consumer group lists.
	maxHeartbeatItems = 500_000
	// maxCommitBytes limits the records that one commit writes, without the offsets' metadata. Each repeats the group's id and the
	// topic's name, which the request has only once. That is about 90,000 offsets with ordinary names.
	maxCommitBytes = 8 << 20
	// maxReasonBytes is how much is kept of the reason that a member gives for joining or leaving.
	maxReasonBytes = 1024
	// maxSubscribedTopics limits the names that a classic group remembers of its members' subscriptions. A group with more counts
	// as reading every topic, so none of its offsets expire while it has members.
	maxSubscribedTopics = 100_000
	// maxAssignorSteps limits the members and partitions that an assignor looks at to improve one target, to some tenths of a
	// second. The target is then complete, but less even or less local. The next targets continue from it (evenOut).
	maxAssignorSteps = 50_000_000
)

// checkStorable refuses requests that could not be written to the log, or not be read again: ids that are too long or
// not UTF-8, and metadata that doesn't fit into a record. For the latter, Kafka returns UNKNOWN_SERVER_ERROR as well,
// but later. It also applies the limits on what one request adds to a group.
func (c *core) checkStorable(q request) error {
	switch q := q.(type) {
	case *msg.JoinGroup:
		q.ClientID, q.Reason = strings.ToValidUTF8(q.ClientID, "\uFFFD"), shortReason(q.Reason)
		for _, p := range q.Protocols {
			if !validText(p.Name) {
				return msg.Errorf(kerr.InvalidRequest, "a protocol's name is no text, or longer than %d bytes", maxName)
			}
			if err := c.checkRecordSize("the member's metadata", len(p.Metadata)); err != nil {
				return err
			}
		}
		if limit := max(maxJoinBytes, c.settings.maxRecord); q.Bytes() > limit {
			return msg.Errorf(kerr.GroupMaxSizeReached, "joining group %.255q: the member's protocols take %d bytes, and the limit is %d",
				q.Group, q.Bytes(), limit)
		}
		if limit := maxName - lengthOfUUID; len(q.ClientID) > limit || len(orEmpty(q.InstanceID)) > limit {
			return msg.Errorf(kerr.InvalidRequest, "a client's or an instance's id is longer than %d bytes, and a member's begins with it",
				limit)
		}
		return checkTexts(q.Group, q.MemberID, orEmpty(q.InstanceID), q.ProtocolType)
	case *msg.HeartbeatConsumer:
		q.ClientID = strings.ToValidUTF8(q.ClientID, "\uFFFD")
		return cmp.Or(checkTexts(q.Group, q.MemberID, orEmpty(q.InstanceID), orEmpty(q.Rack)), checkTexts(q.Group, q.Topics...),
			c.checkRecordSize("what the member subscribes to", q.Bytes()), checkHeartbeatItems(q),
			c.checkSubscriptions(q.Group, q.MemberID, q.InstanceID, q.Topics, q.Epoch == 0))
	case *msg.HeartbeatStreams:
		return c.checkStorable(&q.HeartbeatConsumer) // heartbeatStreams checks the rest, once it is encoded
	case *msg.HeartbeatShare:
		q.ClientID = strings.ToValidUTF8(q.ClientID, "\uFFFD")
		return cmp.Or(checkTexts(q.Group, q.MemberID, orEmpty(q.Rack)), checkTexts(q.Group, q.Topics...),
			c.checkRecordSize("what the member subscribes to", sizeOfNames(q.Topics)))
	case *msg.LeaveGroup:
		for i := range q.Members {
			q.Members[i].Reason = shortReason(q.Members[i].Reason)
		}
	case *msg.CommitOffsets:
		return cmp.Or(checkTexts(q.Group), c.checkCommitSize(q))
	}
	return nil
}

// shortReason cuts a reason to maxReasonBytes, and makes it one line that is safe to print. The result does not hold on to the memory
// of a longer one.
func shortReason(reason string) string {
	if len(reason) > maxReasonBytes {
		reason = reason[:maxReasonBytes] + "…"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(reason, ""))
}

func checkHeartbeatItems(q *msg.HeartbeatConsumer) error {
	n := len(q.Topics) + len(q.Owned)
	for _, t := range q.Owned {
		n += len(t.Partitions)
	}
	if n > maxHeartbeatItems {
		return msg.Errorf(kerr.InvalidRequest, "the heartbeat lists %d topics and partitions, and the limit is %d", n, maxHeartbeatItems)
	}
	return nil
}

// checkSubscriptions rejects a new member of a consumer group, or a larger subscription, beyond maxGroupBytes. Every change of the
// group goes through all subscriptions, and may write the group's id once for each member.
func (c *core) checkSubscriptions(group, id string, instance *string, topics []string, joins bool) error {
	k, is := kindAs[*consumer](c.groups[group])
	if !is || !joins && topics == nil {
		return nil
	}
	own := cmp.Or(k.members.get(id), k.static(orEmpty(instance)))
	size := len(group) + sizeOfNames(topics)
	if own == nil && !joins || own != nil && sizeOfNames(topics) <= sizeOfNames(own.topics) {
		return nil
	}
	size += len(k.members.list)*len(group) + k.sizeOfTopics()
	if size > maxGroupBytes {
		return msg.Errorf(kerr.GroupMaxSizeReached, "the subscriptions of group %.255q would take %d bytes, and the limit is %d: use "+
			"several groups", group, size, maxGroupBytes)
	}
	return nil
}

// sizeOfNames returns the memory of a list of names.
func sizeOfNames(names []string) int {
	n := 16 * len(names)
	for _, name := range names {
		n += len(name)
	}
	return n
}

// offsetOverhead is about what the record of an offset takes beside its names and metadata.
const offsetOverhead = 32

// checkCommitSize applies maxCommitBytes, and maxGroupBytes if the commit has a partition that is new to the group.
func (c *core) checkCommitSize(q *msg.CommitOffsets) error {
	g, exists := c.find(q.Group)
	size, added := 0, 0
	for i := range q.Offsets {
		o := &q.Offsets[i]
		if o.Err != nil {
			continue
		}
		size += len(q.Group) + len(o.Topic) + offsetOverhead
		if exists {
			if _, stored := g.offsets.get(namedPartition{o.Topic, o.Partition}); !stored {
				added++
			}
		}
	}
	switch {
	case size > maxCommitBytes:
		return msg.Errorf(kerr.InvalidCommitOffsetSize, "committing for group %.255q: the offsets would take %d bytes, and the limit is "+
			"%d; commit fewer at a time", q.Group, size, maxCommitBytes)
	case added > 0 && (added+g.countOffsets())*len(q.Group) > maxGroupBytes:
		return msg.Errorf(kerr.InvalidCommitOffsetSize, "committing for group %.255q: with an id of %d bytes, the limit is %d offsets; "+
			"use a shorter id", q.Group, len(q.Group), maxGroupBytes/len(q.Group))
	}
	return nil
}

// countOffsets returns the number of committed and pending offsets.
func (g *group) countOffsets() int {
	n := g.offsets.count()
	for _, pending := range g.pending {
		n += pending.count()
	}
	return n
}

// createForClient is create within max.groups.per.coordinator. Groups from the log don't come this way.
func (c *core) createForClient(id string) (*group, error) {
	if limit := c.settings.maxGroups; limit > 0 && len(c.groups) >= limit {
		return nil, msg.Errorf(kerr.PolicyViolation, "creating group %.255q: its coordinator has the %d groups that "+
			"max.groups.per.coordinator allows; delete unused groups, or raise the limit", id, limit)
	}
	hasRoom := func(s configs.StateShare, part int) bool { return configs.CountCovered(s, c.groups) < part }
	if s, exceeded := c.settings.shares.Exceeded(id, c.settings.maxGroups, hasRoom); exceeded {
		return nil, msg.Errorf(kerr.PolicyViolation, "creating group %.255q: %s", id, s.Explain("max.groups.per.coordinator"))
	}
	return c.create(id), nil
}

// errTooManyPending rejects a client beyond maxPending.
func errTooManyPending(g *group) error {
	return msg.Errorf(kerr.GroupMaxSizeReached, "joining group %.255q: %d member ids are handed out and unused, which is the limit", g.id,
		maxPending)
}

func validText(s string) bool { return len(s) <= maxName && utf8.ValidString(s) }

func checkTexts(group string, others ...string) error {
	if !validText(group) {
		return msg.Errorf(kerr.InvalidGroupID, "The group id is no text, or longer than %d bytes.", maxName)
	}
	for _, s := range others {
		if !validText(s) {
			return msg.Errorf(kerr.InvalidRequest, "an id or a name is no text, or longer than %d bytes", maxName)
		}
	}
	return nil
}

// roomForNames is the part of a record that is reserved for ids, names and framing.
const roomForNames = 64 << 10

// checkRecordSize refuses data that doesn't fit into a record.
func (c *core) checkRecordSize(what string, size int) error {
	if limit := max(c.settings.maxRecord-roomForNames, 0); size > limit {
		return msg.Errorf(kerr.UnknownServerError,
			"%s takes %d bytes, and %d fit into a record of %s; the limit is max.message.bytes of that topic", what, size, limit,
			msg.OffsetsTopic)
	}
	return nil
}

// size is the approximate size of an assignment in a record. It includes epochs, and is doubled because a record has
// both assigned and revoked partitions.
func (a assignment) size() int {
	n := 0
	for _, partitions := range a {
		n += 2 * (32 + 8*len(partitions))
	}
	return n
}

func bytesOf(protocols []msg.GroupProtocol) int {
	n := 0
	for i := range protocols {
		n += protocols[i].Bytes()
	}
	return n
}

// sizeInClassic is the approximate size of a consumer group's members in the record of a classic group.
func (c *core) sizeInClassic(k *consumer) int {
	n := 0
	for _, m := range k.members.list {
		n += 256 + m.assigned.size()
		if m.classic != nil {
			n += bytesOf(m.classic.protocols)
		}
	}
	return n
}
