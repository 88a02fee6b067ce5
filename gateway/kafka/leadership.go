package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
)

// This node knows the leaders of the partitions that it hosts from their views, and all others from what their
// leaders have announced. That is a hint for clients (broker.Broker.Leadership).

// controllerID returns the controller to report to clients of a listener. It must be one of the nodes that are
// reported to them. If the real controller is not, it returns this node, since any node accepts admin requests.
func (s *Server) controllerID(image *metadata.Image, listener string) msg.NodeID {
	leader := s.Broker.Controller()
	if _, _, ok := s.aliveNodeEndpoint(image, leader, listener); ok {
		return leader
	}
	return s.Node
}

// advertisedLeader returns a partition's leader as reported to clients of a listener, and the error to report with
// it: LEADER_NOT_AVAILABLE if no leader is known, LISTENER_NOT_FOUND if the leader does not have their listener (from
// Metadata v6 on).
func (s *Server) advertisedLeader(image *metadata.Image, tp msg.TopicPartition, listener string) (msg.Leadership, *kerr.Error) {
	l := s.Broker.Leadership(tp)
	if s.hasEnded(l.Leader) {
		// Clients would try to connect to it, and some would not ask again for seconds.
		return s.Broker.WithoutLeader(l), kerr.LeaderNotAvailable
	}
	if _, _, ok := s.aliveNodeEndpoint(image, l.Leader, listener); ok {
		return l, nil
	}
	missing := kerr.LeaderNotAvailable
	if image.Alive(l.Leader) {
		missing = kerr.ListenerNotFound
	} else if _, _, ok := nodeEndpoint(image, l.Leader, listener); ok && s.canReach(l.Leader) {
		return l, nil // fenced, but its clients may reach it
	}
	return s.Broker.WithoutLeader(l), missing
}

// replicasOf returns the nodes of a partition's replicas, and those of them that are offline: lost, not alive, or without
// the listener of the clients.
func (s *Server) replicasOf(image *metadata.Image, p *metadata.Partition, listener string) (all, offline []msg.NodeID) {
	all = replicaNodes(p)
	for _, node := range all {
		if _, _, ok := s.aliveNodeEndpoint(image, node, listener); !ok || image.GoneFrom(p, node) {
			offline = append(offline, node)
		}
	}
	return all, offline
}

// aliveNodeEndpoint returns a node, if it is alive, and the address that it advertises for a listener.
func (s *Server) aliveNodeEndpoint(image *metadata.Image, id msg.NodeID, listener string) (*metadata.Node, metadata.Endpoint, bool) {
	node, at, ok := nodeEndpoint(image, id, listener)
	if !ok || node.Fenced {
		return nil, metadata.Endpoint{}, false
	}
	return node, at, true
}

// nodeEndpoint returns a node, alive or not, and the address that it advertises for a listener.
func nodeEndpoint(image *metadata.Image, id msg.NodeID, listener string) (*metadata.Node, metadata.Endpoint, bool) {
	node, known := image.Node(id)
	if !known {
		return nil, metadata.Endpoint{}, false
	}
	at, listens := endpointOf(node, listener)
	return node, at, listens
}

// rackOf returns a node's rack, or nil if it has none.
func rackOf(n *metadata.Node) *string {
	if n.Rack == "" {
		return nil
	}
	return &n.Rack
}

const (
	// electionsTimeout bounds how long after the loss of a node Metadata waits for new leaders of its partitions. A
	// client whose connection breaks requests metadata at once. If the answer has no leader for its partition, it asks
	// again after 100 ms (Java, librdkafka) or 250 ms (franz-go). If the answer still names the lost node, that may take
	// seconds.
	electionsTimeout = 1500 * time.Millisecond
	// lossNoticeDelay is how much earlier than this node a client may notice the loss of another node.
	lossNoticeDelay = 5 * time.Millisecond
)

// awaitElections runs f when every partition of these topics that is in use has a leader on a node that is not lost, or
// when electionsTimeout has passed since the last loss of a node. Idle partitions elect their leaders after the others, and
// a client that needs one of them asks again. Without a recent loss awaitElections runs f after lossNoticeDelay.
func (s *Server) awaitElections(image *metadata.Image, topics []*metadata.Topic, f func()) {
	if len(image.Nodes()) < 2 || len(topics) == 0 {
		f()
		return
	}
	s.Clock.AfterFunc(lossNoticeDelay, func() {
		deadline := s.electionsDeadline(image)
		if deadline.IsZero() {
			f()
			return
		}
		s.Leaders.Await(broker.PartitionsOf(topics...), deadline, func(id msg.TopicPartition) bool {
			leader := s.Broker.Leadership(id).Leader
			_, lost := s.lostSince(leader)
			return !lost && leader != msg.NoNode || s.Quiet != nil && s.Quiet(id)
		}, f)
	})
}

// electionsDeadline returns the time by which the partitions of lost nodes should have new leaders; zero if no node
// is lost.
func (s *Server) electionsDeadline(image *metadata.Image) (deadline time.Time) {
	for _, n := range image.Nodes() {
		if since, lost := s.lostSince(n.ID); lost && since.Add(electionsTimeout).After(deadline) {
			deadline = since.Add(electionsTimeout)
		}
	}
	return deadline
}

func (s *Server) lostSince(id msg.NodeID) (since time.Time, lost bool) {
	if s.Lost == nil || id == s.Node {
		return time.Time{}, false
	}
	return s.Lost(id)
}

// hasEnded reports whether the process of another node has ended, and has no successor yet.
func (s *Server) hasEnded(id msg.NodeID) bool {
	_, lost := s.lostSince(id)
	return lost && s.Silent != nil && !s.Silent(id)
}
