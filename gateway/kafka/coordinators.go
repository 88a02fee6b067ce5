package kafka

import (
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Clients find the coordinator of a group or a transactional id with FindCoordinator, and send it their requests. A node answers only
// for the ids that it coordinates, and NOT_COORDINATOR for all others. legacy_clients.go has one exception.

// askCoordinator sends a request to the coordinator of a key on this node, and calls answer once, with the result:
// NOT_COORDINATOR if the coordinator is on another node. The answer may take as long as a rebalance. If the server
// stops meanwhile, or the client disconnects, answer is called with NOT_COORDINATOR.
func (s *Server) askCoordinator(c *conn.Call, kind *route.Kind, key string, q route.Request, answer func(error)) {
	var once sync.Once
	finish := func(err error) { once.Do(func() { answer(err) }) }
	done := func(err error) {
		if !errors.Is(err, kerr.NotCoordinator) {
			finish(err)
			return
		}
		s.awaitSuccessor(kind, key, func() { finish(err) })
	}
	observeClient(c)
	if s.shouldForward(c, q) {
		s.forward(key, q, done)
	} else {
		s.Broker.LocalRouter().Send(kind, key, q, done)
	}
	c.Interrupt(func() {
		finish(msg.Errorf(kerr.NotCoordinator, "this node is stopping: send FindCoordinator"))
	})
}

// awaitSuccessor runs f when this node takes no part in a transfer of a key's coordinator. Until then FindCoordinator may name the old
// coordinator, and a client that is rejected there twice backs off: kafka-go for 5 s, after which it joins as a new member.
func (s *Server) awaitSuccessor(kind *route.Kind, key string, f func()) {
	id, exists := kind.PartitionOf(s.Image(), key)
	if !exists {
		f()
		return
	}
	s.Leaders.Await([]msg.TopicPartition{id}, s.Clock.Now().Add(electionsTimeout), func(id msg.TopicPartition) bool {
		p, hosted := s.Directory.Partition(id)
		return !hosted || !p.View().State().LeadershipMoves()
	}, f)
}
