package kafka

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Most clients look up a leader or a coordinator as soon as a request or a connection fails. Two widely used ones don't:
//
//   - kafkajs looks up its coordinator after NOT_COORDINATOR, but not after a connection error. It then retries the old address for 10 s,
//     crashes, and restarts after another 10 s.
//   - kafka-go looks up its coordinator only after a failed heartbeat, up to 3 s later. Until then its commits fail in the application.
//     It refreshes metadata only on a timer of up to 6 s. If a broken connection makes it miss one refresh, writes run out of attempts.
//     If the metadata has no leader for a partition, its writes fail until the next refresh.
//
// So a former coordinator forwards their commits, Metadata waits for missing leaders, and a stopping node keeps their connections open for
// a while. Neither client identifies itself. They are recognized by the protocol before Kafka 2.4, which has neither flexible versions nor
// the library's name (KIP-511).

// noteLegacyClient marks the connection of a call if its client is a legacy client.
func noteLegacyClient(c *conn.Call) {
	state := stateOf(c.Connection())
	if !state.namedLibrary.Load() && !c.Request.IsFlexible() {
		state.legacy.Store(true)
	}
}

// noteCachedCoordinator marks the connection of a TxnOffsetCommit if its client is built on librdkafka. That caches the group's
// coordinator, and hangs if the node vanishes from Metadata before it has responded with NOT_COORDINATOR.
func noteCachedCoordinator(c *conn.Call) {
	library := c.Connection().Library()
	if strings.Contains(library, "rdkafka") || strings.HasPrefix(library, "confluent-kafka") {
		stateOf(c.Connection()).cachesCoordinator.Store(true)
	}
}

// HasLegacyClients reports whether a legacy client is connected that gets its metadata from this node, or uses a coordinator on it.
// The clients of noteCachedCoordinator count, too.
func (s *Server) HasLegacyClients() bool {
	return slices.ContainsFunc(s.connections.Connections(), func(c *conn.Connection) bool {
		return stateOf(c).legacy.Load() || stateOf(c).cachesCoordinator.Load()
	})
}

// awaitLeadersForLegacyClient runs f when all partitions of these topics have a leader, or after electionsTimeout. In a transfer, this
// node may hear that the old leader has stepped down before it hears of the new one. Other clients don't wait, as they soon ask again.
func (s *Server) awaitLeadersForLegacyClient(c *conn.Call, topics []*metadata.Topic, f func()) {
	if !stateOf(c.Connection()).legacy.Load() {
		f()
		return
	}
	s.awaitMissingLeaders(broker.PartitionsOf(topics...), f)
}

// awaitMissingLeaders waits only once for a partition that stays without a leader, since the requests behind a Metadata wait too.
func (s *Server) awaitMissingLeaders(ids []msg.TopicPartition, f func()) {
	deadline := s.Clock.Now().Add(electionsTimeout)
	settled := func(id msg.TopicPartition) bool {
		l := s.Broker.Leadership(id)
		return l.Leader != msg.NoNode || s.offline.has(id, l.Epoch)
	}
	var check func()
	check = func() { // again after each wait, during which the next transfer may have begun
		missing := slices.DeleteFunc(slices.Clone(ids), settled)
		if len(missing) > 0 && s.Clock.Now().Before(deadline) {
			s.Leaders.Await(missing, deadline, settled, check)
			return
		}
		for _, id := range missing {
			s.offline.add(id, s.Broker.Leadership(id).Epoch, s.Image().Partitions())
		}
		f()
	}
	check()
}

// offlinePartitions has the partitions whose next leader was awaited in vain, with the epoch of their last one.
type offlinePartitions struct {
	mu     sync.Mutex
	epochs map[msg.TopicPartition]int32
}

func (o *offlinePartitions) has(id msg.TopicPartition, epoch int32) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	last, found := o.epochs[id]
	return found && last == epoch
}

// add forgets all others if there are more than exist, as some are then of deleted topics.
func (o *offlinePartitions) add(id msg.TopicPartition, epoch int32, existing int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.epochs == nil || len(o.epochs) > existing {
		o.epochs = map[msg.TopicPartition]int32{}
	}
	o.epochs[id] = epoch
}

// shouldForward reports whether a request is a commit by a legacy client that is a member of a group with its coordinator on another
// node. That coordinator checks the member and its generation, and the member learns of it by its next heartbeat.
func (s *Server) shouldForward(c *conn.Call, q route.Request) bool {
	commit, isCommit := q.(*msg.CommitOffsets)
	if !isCommit || commit.MemberID == "" || commit.Transaction != nil || !stateOf(c.Connection()).legacy.Load() {
		return false
	}
	id, exists := route.Groups.PartitionOf(s.Image(), commit.Group)
	leader := s.Broker.Leadership(id).Leader
	return exists && leader != msg.NoNode && leader != s.Node
}

// forward sends a request to a group's coordinator on any node. If that does not respond, the error is NOT_COORDINATOR, on which clients
// retry.
func (s *Server) forward(group string, q route.Request, done func(error)) {
	s.Broker.Router().Send(route.Groups, group, q, func(err error) {
		if msg.Code(err) == kerr.UnknownServerError.Code || errors.Is(err, kerr.RequestTimedOut) {
			err = msg.Errorf(kerr.NotCoordinator, "the coordinator is on another node, which has not responded: send FindCoordinator")
		}
		done(err)
	})
}
