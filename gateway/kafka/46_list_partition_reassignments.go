package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListPartitionReassignments (46) lists the partitions that are being moved, with their old and new nodes (KIP-455).
// Null topics mean all. Requested partitions that are not being moved, or do not exist, are left out.
//
// A replica that replaces a lost one on the same node is not a reassignment in Kafka's terms, and is not listed.
func init() { register(0, 0, (*Server).listPartitionReassignments) }

func (s *Server) listPartitionReassignments(c *conn.Call, req *kmsg.ListPartitionReassignmentsRequest) {
	resp := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	image := s.Image()
	requested := map[string][]int32{}
	for _, t := range req.Topics {
		requested[t.Topic] = append(requested[t.Topic], t.Partitions...)
	}
	for _, partitions := range requested {
		slices.Sort(partitions)
	}
	for _, t := range image.Topics() {
		out := kmsg.NewListPartitionReassignmentsResponseTopic()
		out.Topic = t.Name
		for n := range t.Partitions {
			if req.Topics != nil && !sortedContains(requested[t.Name], int32(n)) {
				continue
			}
			if p, moves := reassignment(&t.Partitions[n]); moves {
				p.Partition = int32(n)
				out.Partitions = append(out.Partitions, p)
			}
		}
		if len(out.Partitions) > 0 {
			resp.Topics = append(resp.Topics, out)
		}
	}
	c.Reply(resp)
}

// reassignment describes a partition's move as Kafka does: the replicas are the new ones, then those that will be
// removed.
func reassignment(p *metadata.Partition) (out kmsg.ListPartitionReassignmentsResponseTopicPartition, moves bool) {
	out = kmsg.NewListPartitionReassignmentsResponseTopicPartition()
	out.Replicas = replicaNodes(p)
	before, after := nodesOf(p.Replicas), nodesOf(p.Members())
	for _, node := range out.Replicas {
		switch {
		case !slices.Contains(before, node):
			out.AddingReplicas = append(out.AddingReplicas, node)
		case !slices.Contains(after, node):
			out.RemovingReplicas = append(out.RemovingReplicas, node)
		}
	}
	return out, len(out.AddingReplicas)+len(out.RemovingReplicas) > 0
}

// replicaNodes returns the nodes of a partition's replicas, the preferred leader first. While the partition is being
// moved, these are the new nodes, then those that it will leave.
func replicaNodes(p *metadata.Partition) []msg.NodeID {
	all := nodesOf(p.Members())
	for _, r := range p.Replicas {
		if !slices.Contains(all, r.Node) {
			all = append(all, r.Node)
		}
	}
	return all
}

func nodesOf(replicas []metadata.Replica) []msg.NodeID {
	nodes := make([]msg.NodeID, len(replicas))
	for i, r := range replicas {
		nodes[i] = r.Node
	}
	return nodes
}
