package kafka

import (
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Most clients look up a leader or a coordinator as soon as a request or a connection fails. The legacy clients, kafkajs and kafka-go,
// don't. This file has the workarounds for their rows in quirks.go.

// HasLegacyClients reports whether a client is connected that would fail if this node stopped now. It gets its metadata from this node,
// or uses a coordinator on it.
func (s *Server) HasLegacyClients() bool {
	return slices.ContainsFunc(s.connections.Connections(), func(c *conn.Connection) bool {
		return s.hasQuirk(c, failsOnClosedConnection) || s.hasQuirk(c, needsNotCoordinator)
	})
}

// awaitLeadersForLegacyClient runs f when all partitions of these topics have a leader, or after electionsTimeout. In a transfer, this
// node may hear that the old leader has stepped down before it hears of the new one. Other clients don't wait, as they soon ask again.
func (s *Server) awaitLeadersForLegacyClient(c *conn.Call, topics []*metadata.Topic, f func()) {
	if !s.hasQuirk(c.Connection(), failsWithoutLeader) {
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
	if !isCommit || commit.MemberID == "" || commit.Transaction != nil || !s.hasQuirk(c.Connection(), failsCommitsAtOldCoordinator) {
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
