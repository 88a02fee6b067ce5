package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// newTopicID returns the id of a new topic. Prepared logs are named after an id that was drawn before.
func (r *round) newTopicID(t *msg.NewTopic) (msg.TopicID, error) {
	if t.Prepared == nil {
		return r.drawTopicID()
	}
	return t.ID, r.checkPrepared(t)
}

// checkPrepared checks that the logs of a new topic are there.
func (r *round) checkPrepared(t *msg.NewTopic) error {
	if _, taken := r.image().TopicByID(t.ID); taken || t.ID == (msg.TopicID{}) || t.ID == msg.MetadataTopicID {
		return msg.Errorf(kerr.InvalidRequest, "creating topic %q with records: its id %s is taken", t.Name, t.ID)
	}
	if len(t.Prepared.Partitions) != len(t.Assignment) {
		return msg.Errorf(kerr.InvalidRequest, "creating topic %q with records: %d logs came for %d partitions", t.Name,
			len(t.Prepared.Partitions), len(t.Assignment))
	}
	for p, prepared := range t.Prepared.Partitions {
		if len(prepared.Founders) == 0 || prepared.Last == 0 {
			return msg.Errorf(kerr.InvalidRequest, "creating topic %q with records: no node has those of partition %d", t.Name, p)
		}
		for _, node := range prepared.Founders {
			if !slices.Contains(t.Assignment[p], node) {
				return msg.Errorf(kerr.InvalidRequest, "creating topic %q with records: node %d has those of partition %d, and no replica",
					t.Name, node, p)
			}
			if n, ok := r.image().Node(node); !ok || n.Incarnation != t.Prepared.Incarnations[node] {
				return msg.Errorf(kerr.InvalidRequest,
					"creating topic %q with records: node %d was started again since it prepared them; nothing was created, try again",
					t.Name,
					node)
			}
		}
	}
	return r.checkNoMarkSince(t)
}

// preparedPartitionRecords returns the records that create partitions with the logs that their founders have. Replicas on
// other nodes are added like those of a partition that moves.
func (r *round) preparedPartitionRecords(topic msg.TopicID, assignment [][]msg.NodeID, prepared *msg.PreparedTopic) []metadata.Record {
	var records []metadata.Record
	for _, change := range r.partitionRecords(topic, 0, assignment) {
		created, ok := change.(metadata.PartitionCreated)
		if !ok {
			records = append(records, change)
			continue
		}
		begun, all := &prepared.Partitions[created.Number], created.Replicas
		created.Replicas = slices.DeleteFunc(slices.Clone(all), func(at metadata.Replica) bool {
			return !slices.Contains(begun.Founders, at.Node)
		})
		records = append(records, created, metadata.PartitionBegun{Topic: topic, Number: created.Number, Beginning: begun.Beginning})
		if len(created.Replicas) < len(all) {
			records = append(records, metadata.PartitionMoving{Topic: topic, Number: created.Number, Target: all})
		}
	}
	return records
}
