package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// alterCollector decides AlterCollector. Package collector explains the rules of this file.
func (r *round) alterCollector(q *msg.AlterCollector) {
	present := r.image().Collector()
	switch {
	case r.image().StorageID() == "":
		r.refuse(q, msg.Errorf(kerr.InvalidRequest, "the cluster has no object store"))
	case q.State.Version != present.Version:
		r.refuse(q, msg.Errorf(kerr.InvalidUpdateVersion, "the state of the garbage collector was changed meanwhile; try again"))
	case q.State.Marks != present.Marks && r.hasPartitionFrom(q.Covered):
		r.refuse(q, msg.Errorf(kerr.InvalidUpdateVersion, "a partition was created while the objects in use were marked; try again"))
	case q.Store.Storage != "":
		r.replaceStore(q)
	default:
		r.grant(q, nextCollector(q.State))
	}
}

func nextCollector(s msg.CollectorState) metadata.Record {
	s.Version++
	return metadata.CollectorChanged{CollectorState: s}
}

// hasPartitionFrom reports whether a partition was created with this raft id or a later one.
func (r *round) hasPartitionFrom(raftID uint64) bool {
	return slices.ContainsFunc(r.image().Topics(), func(t *metadata.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p metadata.Partition) bool { return p.Founders[0].RaftID >= raftID })
	})
}

// checkNoMarkSince rejects a fork whose objects a mark may have taken for garbage.
func (r *round) checkNoMarkSince(t *msg.NewTopic) error {
	if t.Prepared.Marks != r.image().Collector().Marks {
		return msg.Errorf(kerr.InvalidUpdateVersion,
			"creating topic %q with records: the object store's garbage was marked meanwhile; nothing was created, try again", t.Name)
	}
	return nil
}

const rolledBack = " was recovered, repaired or restored, and may have lost entries"

// noteRollback handles a log that may have lost entries.
func (r *round) noteRollback(id msg.TopicPartition) {
	if t, exists := r.image().TopicByID(id.Topic); exists && t.Name == msg.SchemasTopic {
		r.must(r.skipSchemaIDs())
	}
	r.keepObjectsOf(id)
}

// keepObjectsOf suspends the deletion of objects if such a log refers to any. The store may have the only copy of what it has lost.
func (r *round) keepObjectsOf(id msg.TopicPartition) {
	if r.image().StorageID() == "" || strings.Contains(r.image().Collector().Suspended, rolledBack) {
		return
	}
	log := "the metadata log"
	if p, exists := r.partition(id); exists {
		t, _ := r.image().TopicByID(id.Topic)
		if !mayHaveObjects(r.image(), t, p) {
			return
		}
		log = fmt.Sprintf("partition %d of topic %s", id.Partition, t.Name)
	} else if id.Topic != msg.MetadataTopicID {
		return
	}
	r.suspendDeletion(log + rolledBack)
}

func mayHaveObjects(image *metadata.Image, t *metadata.Topic, p *metadata.Partition) bool {
	isFork := p.Beginning.Last > 0
	return isFork || configs.Tiered(image.Overrides(msg.TopicResource, t.Name))
}

// suspendDeletion adds a reason to those that an adoption has to confirm.
func (r *round) suspendDeletion(reason string) {
	state := r.image().Collector()
	state.Suspended = strings.TrimPrefix(state.Suspended+"; "+reason, "; ")
	r.must(nextCollector(state))
}

// noteOlderDisk handles a node whose disk may be an older copy. No other replica tells that to a partition that is there alone.
func (r *round) noteOlderDisk(node msg.NodeID) {
	for _, t := range r.image().Topics() {
		for number, p := range t.Partitions {
			if len(p.Replicas) == 1 && p.Replicas[0].Node == node {
				r.noteRollback(msg.TopicPartition{Topic: t.ID, Partition: int32(number)})
			}
		}
	}
}
