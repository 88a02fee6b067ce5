package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A network failure may hide a leader from the controller, which then fences the leader's node, or from this node.
// Clients may still reach that leader, so answers name it. If this node only suspects that a replica leads, answers
// do not name it as the leader, because operators recover partitions without one. But they list that replica's node
// among the brokers, so that clients which keep requesting metadata ask that node, too.

// canReach reports whether this node can reach a fenced node, so that its announcements of leadership are still
// valid.
func (s *Server) canReach(node msg.NodeID) bool {
	return s.Reaches != nil && node != msg.NoNode && s.Reaches(node)
}

// suspectedLeader returns a replica that may lead a partition behind broken links, or NoNode. Leading takes a
// majority, so a leader is suspected only if most replicas are unreachable; none can lead on this side then.
func (s *Server) suspectedLeader(image *metadata.Image, tp msg.TopicPartition, known msg.NodeID) msg.NodeID {
	t, ok := image.TopicByID(tp.Topic)
	if !ok || !t.Has(tp.Partition) || s.Silent == nil {
		return msg.NoNode
	}
	replicas := replicaNodes(&t.Partitions[tp.Partition])
	silent := slices.DeleteFunc(slices.Clone(replicas), func(node msg.NodeID) bool { return !s.Silent(node) })
	switch {
	case len(silent) <= len(replicas)/2:
		return msg.NoNode
	case slices.Contains(silent, known):
		return known
	}
	return silent[0]
}

// addFencedLeaders adds fenced nodes to the brokers of an answer if they lead, or may lead, its partitions: clients
// need their addresses.
func (s *Server) addFencedLeaders(image *metadata.Image, resp *kmsg.MetadataResponse, listener string) {
	listed := map[msg.NodeID]bool{msg.NoNode: true}
	for _, b := range resp.Brokers {
		listed[b.NodeID] = true
	}
	if len(listed) > len(image.Nodes()) {
		return // the normal case: all nodes are listed
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			leader := p.Leader
			if p.ErrorCode == kerr.LeaderNotAvailable.Code {
				tp := msg.TopicPartition{Topic: t.TopicID, Partition: p.Partition}
				leader = s.suspectedLeader(image, tp, s.Broker.Leadership(tp).Leader)
			}
			if listed[leader] {
				continue
			}
			listed[leader] = true
			if n, at, ok := nodeEndpoint(image, leader, listener); ok {
				resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: n.ID, Host: at.Host, Port: at.Port,
					Rack: rackOf(n)})
			}
		}
	}
}
