package group

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// kind is the part of a group that depends on its type: the members, their assignments, and the rules that follow from them.
// classic, consumer, streams and shared implement it. The group's offsets, journal, lags and alarm are the same for all kinds.
//
// A method that takes a group gets the one that it belongs to. join, leave and expire may convert that group to another kind, so
// callers must read g.kind again afterwards.
type kind interface {
	description
	offsetRules
	classicRequests
	lifecycle
}

// description is what the coordinator and administrators see of a group's members.
type description interface {
	// typeName, stateName and protocolTypeName return the group's type, state and protocol type, as ListGroups names them.
	typeName() string
	stateName() string
	protocolTypeName() string
	// currentEpoch returns the group's epoch, which a classic group calls its generation.
	currentEpoch() int32
	// size returns the number of members.
	size() int
	// empty reports whether the group has no members, so that it may be deleted.
	empty() bool
	// describe fills in the response to a DescribeGroup.
	describe(c *core, q *msg.DescribeGroup)
	// assignments returns the partitions of each member, as far as the coordinator can read them.
	assignments(c *core) []memberPartitions
	// positions returns how far the group has read, as its lag counts it.
	positions(g *group) offsets
	// reads reports whether a member subscribes to a topic.
	reads(c *core, topic string) bool
	// subscribedPatterns returns the patterns that members subscribe to.
	subscribedPatterns() []string
	// measure returns the memory of the members, beyond memberOverhead and the group's id for each.
	measure(c *core) int
}

// memberPartitions is a member with the partitions that are assigned to it.
type memberPartitions struct {
	id, clientID, clientHost string
	lastSeen                 time.Time
	topics                   []ownedTopic
}

// offsetRules decide who may use a group's offsets, and when those expire.
type offsetRules interface {
	// checkCommit returns an error if the client may not commit. It may also reject single offsets, by setting their Err, and renew
	// the member's session.
	checkCommit(c *core, g *group, q *msg.CommitOffsets) error
	// checkTransactionalCommit is checkCommit for a commit that is part of a transaction. It renews no session.
	checkTransactionalCommit(c *core, q *msg.CommitOffsets) error
	// checkFetch returns an error if the client may not fetch offsets.
	checkFetch(q *msg.FetchOffsets) error
	// checkDeleteOffsets returns an error if no offset may be deleted, whatever its topic.
	checkDeleteOffsets() error
	// expiryBase returns the time from which the retention of an offset counts, or false if it does not expire now.
	expiryBase(c *core, topic string, committed time.Time) (time.Time, bool)
}

// classicRequests are the requests of the classic protocol. Every kind decides about them, since such a client can name any group.
type classicRequests interface {
	// join and sync return an error to respond with. If they return nil, the request has been answered or parked.
	join(c *core, g *group, q *msg.JoinGroup) error
	sync(c *core, g *group, q *msg.SyncGroup) error
	// heartbeat renews a member's session, and returns REBALANCE_IN_PROGRESS if it has to join again.
	heartbeat(c *core, g *group, q *msg.HeartbeatGroup) error
	// leave removes a member, which is named by its member id or its instance id.
	leave(c *core, g *group, l *msg.LeavingMember) error
	// replacedByJoin returns the memory that a join replaces, or false if it adds a member.
	replacedByJoin(q *msg.JoinGroup) (int, bool)
	// growthBySync returns about how many bytes a sync adds.
	growthBySync(q *msg.SyncGroup) int
}

// lifecycle is what happens to a group without a request of its members. Each kind writes its own records when it changes.
type lifecycle interface {
	// resume starts the sessions of a group that was read from the log.
	resume(c *core, g *group)
	// removeRestored follows resume, and removes the members whose records came from a restore point (restored.go).
	removeRestored(c *core, g *group, isRestored func(member string) bool)
	// deadline returns the earliest time at which something is due in the group, or zero.
	deadline() time.Time
	// expire handles the deadlines that have passed.
	expire(c *core, g *group)
	// forgetTopics removes what the kind keeps about deleted topics. gone gets what positions returns.
	forgetTopics(c *core, g *group, gone func(namedPartition, offset) bool)
	// forgetAccess is called when the topics that members may describe have changed.
	forgetAccess()
	// refuseParked responds to all parked requests with an error.
	refuseParked(c *core, g *group, err error)
	// mayExpire reports whether the group is to be deleted once it has no offsets.
	mayExpire() bool
	// blank reports whether there is nothing to keep, in memory or in the log. Without offsets, such a group is dropped at once.
	blank() bool
	// writeTombstones deletes the group's records from the log, except for its offsets.
	writeTombstones(c *core, g *group)
	// assertMembers checks the invariants that hold after every event.
	assertMembers()
}

// reconciled is a kind in which the coordinator computes a target, and moves each member towards it. consumer does that for
// partitions. streams embeds it, and replaces these methods to do it for tasks.
type reconciled interface {
	kind
	// reconciler returns the members with their epochs and assignments.
	reconciler() *consumer
	// inputHash changes whenever topics or configs require another target.
	inputHash(c *core, g *group) int64
	// assign computes a target with an entry for each member, and sets nextTargetAt. It also returns the assignor's name.
	assign(c *core, g *group) (target map[string]assignment, assignor string)
	// goal returns what a member may keep, and is to get.
	goal(m *consumerMember) assignment
	// free reports whether no other member has to revoke something before this one gets a partition.
	free(m *consumerMember, t msg.TopicID, p int32) bool
	// changeRoles completes the next assignment of a member with what it converts in place.
	changeRoles(m *consumerMember, assigned, revoking assignment) assignment
	// assignedAs returns the key under which assignments have the partitions of a topic.
	assignedAs(c *core, topic string) (key msg.TopicID, known bool)
	// unitName is "partition" or "task".
	unitName() string
	// maxSize returns the limit on members.
	maxSize(c *core) int
}

// committing is the part of a kind whose members commit offsets.
type committing struct{}

func (committing) positions(g *group) offsets                                    { return g.offsets }
func (committing) forgetTopics(*core, *group, func(namedPartition, offset) bool) {}

// kindAs returns the state of a group if it is of kind K. g may be nil. This test is only for the requests and records that belong
// to one kind, and for conversions. Everything else goes through the interface.
func kindAs[K kind](g *group) (k K, is bool) {
	if g != nil {
		k, is = g.kind.(K)
	}
	return k, is
}
