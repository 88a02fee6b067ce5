package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/invariants"
)

// shared is a share group (KIP-932). A partition may have many of its members, so nothing is ever revoked, and assignments are not
// stored: they follow from the members and the topics. The group commits no offsets, is never converted, and never expires.
type shared struct {
	// epoch rises whenever an assignment may have changed.
	epoch   int32
	members memberList[shareMember]
	times   consumerTimes
	// states has the state of each partition that the group has read. progress has the same partitions, with their topics' ids, the
	// times of their last change, and the offsets at which a consumer group would have the same lag.
	states   map[namedPartition]*shareState
	progress offsets
	// highestParts says which keys need tombstones when a state is deleted.
	highestParts map[namedPartition]int
	// workers has the reports of the nodes that serve workers.
	workers map[msg.NodeID]workersReport
	// allReported is when a new coordinator has heard from all those nodes.
	allReported time.Time
}

type shareMember struct {
	id, clientID, clientHost string
	rack                     *string
	topics                   []string // sorted
	// assigned was computed in epoch, for image.
	assigned assignment
	epoch    int32
	image    *metadata.Image
	// changedIn is the epoch in which the assignment last changed, and confirmed the highest one that the member has sent.
	changedIn, confirmed int32
	lastSeen, deadline   time.Time
}

// reportsWithin is how long a new coordinator waits for reports. Nodes send two in that time.
const reportsWithin = msg.ShareReportLife / 2

type workersReport struct {
	count int
	until time.Time
}

func newShare() *shared {
	return &shared{epoch: firstEpoch, states: map[namedPartition]*shareState{}, progress: offsets{},
		workers: map[msg.NodeID]workersReport{}, highestParts: map[namedPartition]int{}}
}

// shareGroup returns a share group. With create, a missing one is created.
func (c *core) shareGroup(id string, create bool) (*group, *shared, error) {
	g, exists := c.find(id)
	switch k, is := kindAs[*shared](g); {
	case is:
		return g, k, nil
	case id == "" || !validText(id):
		return nil, nil, msg.Errorf(kerr.InvalidGroupID, "invalid group id: want text of 1 to %d bytes", maxName)
	case exists:
		return nil, nil, msg.Errorf(kerr.GroupIDNotFound, "Group %.255s is not a share group: use another name, or delete it.", id)
	case !create:
		return nil, nil, msg.Errorf(kerr.GroupIDNotFound, "Share group %.255s not found.", id)
	}
	err := c.reserve(id, 1, kerr.GroupMaxSizeReached)
	if err == nil {
		g, err = c.createForClient(id)
	}
	if err != nil {
		return nil, nil, err
	}
	k := newShare()
	g.kind = k
	c.write(shareGroupRecord(id, k.epoch))
	return g, k, nil
}

func (*shared) typeName() string                          { return typeShare }
func (*shared) protocolTypeName() string                  { return typeShare }
func (k *shared) currentEpoch() int32                     { return k.epoch }
func (k *shared) size() int                               { return len(k.members.list) }
func (k *shared) empty() bool                             { return len(k.members.list) == 0 && len(k.workers) == 0 }
func (k *shared) positions(*group) offsets                { return k.progress }
func (*shared) subscribedPatterns() []string              { return nil }
func (*shared) forgetAccess()                             {}
func (*shared) refuseParked(*core, *group, error)         {}
func (*shared) mayExpire() bool                           { return false }
func (*shared) blank() bool                               { return false }
func (*shared) growthBySync(*msg.SyncGroup) int           { return 0 }
func (*shared) checkFetch(*msg.FetchOffsets) error        { return nil }
func (*shared) checkDeleteOffsets() error                 { return errShareGroup }
func (*shared) replacedByJoin(*msg.JoinGroup) (int, bool) { return 0, false }

func (k *shared) stateName() string {
	if k.empty() {
		return "Empty"
	}
	return "Stable"
}

var errShareGroup = msg.Errorf(kerr.GroupIDNotFound, "the group is a share group, which has no committed offsets: use another name")

func (*shared) checkCommit(*core, *group, *msg.CommitOffsets) error      { return errShareGroup }
func (*shared) checkTransactionalCommit(*core, *msg.CommitOffsets) error { return errShareGroup }
func (*shared) expiryBase(*core, string, time.Time) (time.Time, bool)    { return time.Time{}, false }
func (*shared) join(*core, *group, *msg.JoinGroup) error                 { return kerr.InconsistentGroupProtocol }
func (*shared) sync(*core, *group, *msg.SyncGroup) error                 { return kerr.UnknownMemberID }
func (*shared) heartbeat(*core, *group, *msg.HeartbeatGroup) error       { return kerr.UnknownMemberID }
func (*shared) leave(*core, *group, *msg.LeavingMember) error            { return kerr.UnknownMemberID }

func (k *shared) describe(c *core, q *msg.DescribeGroup) {
	q.State, q.ProtocolType, q.Epoch, q.AssignmentEpoch, q.Assignor = k.stateName(), typeShare, k.epoch, k.epoch, "simple"
	for _, m := range k.members.list {
		q.Members = append(q.Members, msg.DescribedMember{ID: m.id, ClientID: m.clientID, ClientHost: m.clientHost, Rack: m.rack,
			Epoch: m.epoch, Topics: m.topics, Assigned: c.describeAssignment(m.assigned)})
	}
	slices.SortFunc(q.Members, func(a, b msg.DescribedMember) int { return cmp.Compare(a.ID, b.ID) })
}

func (k *shared) assignments(c *core) []memberPartitions {
	all := make([]memberPartitions, len(k.members.list))
	for i, m := range k.members.list {
		all[i] = memberPartitions{m.id, m.clientID, m.clientHost, m.lastSeen, c.listByName(m.assigned)}
	}
	return all
}

func (k *shared) reads(_ *core, topic string) bool {
	return slices.ContainsFunc(k.members.list, func(m *shareMember) bool { return m.reads(topic) })
}

func (m *shareMember) reads(topic string) bool {
	_, found := slices.BinarySearch(m.topics, topic)
	return found
}

func (k *shared) measure(*core) int {
	n := k.progress.measure()
	for _, m := range k.members.list {
		n += len(m.id) + len(m.clientID) + len(orEmpty(m.rack)) + sizeOfNames(m.topics) + m.assigned.size()
	}
	for _, s := range k.states {
		n += s.size()
	}
	return n
}

// resume makes each member get its assignment again.
func (k *shared) resume(c *core, g *group) {
	k.allReported = c.now.Add(reportsWithin)
	for _, m := range k.members.list {
		m.epoch = k.epoch
		c.renewShareSession(g, k, m)
	}
}

func (k *shared) deadline() (first time.Time) {
	earlier := func(at time.Time) {
		if first.IsZero() || at.Before(first) {
			first = at
		}
	}
	for _, m := range k.members.list {
		earlier(m.deadline)
	}
	for _, r := range k.workers {
		earlier(r.until)
	}
	return first
}

func (k *shared) workerCount() (n int) {
	for _, r := range k.workers {
		n = max(n, r.count) // a worker asks all leaders
	}
	return n
}

func (k *shared) expire(c *core, g *group) {
	for _, m := range slices.Clone(k.members.list) {
		if !c.now.Before(m.deadline) {
			c.removeShareMember(g, k, m)
			c.addEvent(g, memberExpired, m.id, c.now.Sub(m.lastSeen), "it sent no heartbeat within share.session.timeout.ms")
		}
	}
	for node, r := range k.workers {
		if !c.now.Before(r.until) {
			delete(k.workers, node)
		}
	}
}

// writeTombstones deletes the group's own record last, so that no other is ever replayed without it.
func (k *shared) writeTombstones(c *core, g *group) {
	k.forgetTopics(c, g, nil)
	c.write(tombstone(keyOf(shareGroupKey, g.id)))
}

func (k *shared) assertMembers() {
	invariants.Equal(len(k.members.byID), len(k.members.list), "each member of a group has its own id")
	invariants.Equal(len(k.states), k.progress.count(), "each state of a share group has its position")
}
