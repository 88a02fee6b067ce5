package kafka

import (
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

const (
	// maxShareSessionBytes limits the memory of one principal's share sessions on a node. All together may have twice as much.
	maxShareSessionBytes = 32 << 20
	// A session takes shareSessionBytes beside its names, and sharePartitionBytes for each partition, also while a fetch waits for it.
	shareSessionBytes, sharePartitionBytes = 1 << 10, 64
	// maxSharePartitions limits the partitions of a session, as the smallest fetch may get an error for each. No more can be in use.
	maxSharePartitions = 20_000
)

// shareSessions remembers which partitions each member of a share group fetches from this node.
type shareSessions struct {
	// slots is the budget for group.share.max.share.sessions.
	slots, memory *budget.Budget

	mu  sync.Mutex
	all map[shareMember]*shareSession
}

type shareMember struct{ group, id string }

type shareSession struct {
	shareMember
	principal auth.Principal
	// epoch is that of the next request. partitions is sorted, and replaced when it changes.
	epoch      int32
	partitions []msg.TopicPartition
	// connection has opened it, and ends it when it closes.
	connection   *conn.Connection
	slot, memory budget.Reservation
}

// continueSession opens, continues or closes the session of a request, and returns its partitions.
func (x *shareExchange) continueSession(named, forgotten []msg.TopicPartition) ([]msg.TopicPartition, error) {
	q, all, connection := &x.request, &x.shareSessions, x.call.Connection()
	if q.Group == "" || q.Member == "" || len(q.Member) > share.MaxNameBytes || len(q.Group) > math.MaxInt16 {
		return nil, msg.Errorf(kerr.InvalidRequest, "a share session needs a group, and a member id of at most %d bytes",
			share.MaxNameBytes)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	key := shareMember{q.Group, q.Member}
	s := all.all[key]
	switch {
	case x.epoch == firstSessionEpoch:
		all.remove(s)
		s = &shareSession{shareMember: key, principal: q.Principal, connection: connection, slot: all.slots.For(q.Principal),
			memory: all.memory.For(q.Principal)}
		if x.call.Abandoned() || !s.slot.TryGrow(1) {
			return nil, msg.Errorf(kerr.ShareSessionLimitReached,
				"the client has as many sessions as group.share.max.share.sessions allows")
		}
		state := stateOf(connection)
		all.all[key], state.shareSessions = s, append(state.shareSessions, s)
	case s == nil:
		return nil, kerr.ShareSessionNotFound
	case x.epoch == finalSessionEpoch:
		all.remove(s)
		return nil, nil
	case x.epoch != s.epoch:
		return nil, kerr.InvalidShareSessionEpoch
	}
	s.epoch = nextSessionEpoch(s.epoch)
	if !s.update(named, forgotten) {
		all.remove(s)
		return nil, msg.Errorf(kerr.ShareSessionLimitReached,
			"the session would have more than %d partitions, or the client's share sessions would take more than %d MiB",
			maxSharePartitions, maxShareSessionBytes>>20)
	}
	return s.partitions, nil
}

// update adds and removes partitions, and reports whether they are within the limits.
func (s *shareSession) update(named, forgotten []msg.TopicPartition) bool {
	has := func(sorted []msg.TopicPartition, id msg.TopicPartition) bool {
		_, found := slices.BinarySearchFunc(sorted, id, msg.TopicPartition.Compare)
		return found
	}
	if len(forgotten) > 0 || slices.ContainsFunc(named, func(id msg.TopicPartition) bool { return !has(s.partitions, id) }) {
		next := slices.Concat(s.partitions, named)
		slices.SortFunc(next, msg.TopicPartition.Compare)
		slices.SortFunc(forgotten, msg.TopicPartition.Compare)
		s.partitions = slices.Clone(slices.DeleteFunc(slices.Compact(next), func(id msg.TopicPartition) bool { return has(forgotten, id) }))
	}
	more := shareSessionBytes + len(s.group) + sharePartitionBytes*len(s.partitions) - s.memory.Held()
	return len(s.partitions) <= maxSharePartitions && (more <= 0 || s.memory.TryGrow(more))
}

// remove forgets a session, which may be nil. The caller holds mu.
func (all *shareSessions) remove(s *shareSession) {
	if s != nil {
		state := stateOf(s.connection)
		state.shareSessions = slices.DeleteFunc(state.shareSessions, func(other *shareSession) bool { return other == s })
		delete(all.all, s.shareMember)
		s.slot.Release()
		s.memory.Release()
	}
}

// endShareSessions ends the sessions of a connection that has closed, and releases the records of their members and of its
// worker. If the node is stopping, they have not failed: their locks end with the handover of the partitions, which costs no attempt.
func (s *Server) endShareSessions(c *conn.Connection) {
	stopping := c.Draining()
	if w := stateOf(c).worker.Load(); w != nil && !stopping {
		s.Broker.Shares().Leave(*w, func(error) {}) // otherwise its locks expire
	}
	s.shareSessions.mu.Lock()
	defer s.shareSessions.mu.Unlock() // so that the member's next session comes after its leave
	for _, ended := range slices.Clone(stateOf(c).shareSessions) {
		s.shareSessions.remove(ended)
		if !stopping {
			s.Broker.Shares().Serve(&share.Request{Group: ended.group, Member: ended.id, Principal: ended.principal, Leave: true},
				func(*share.Response) {})
		}
	}
}
