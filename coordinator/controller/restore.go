package controller

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// restoreCluster decides RestoreCluster. The sender learns the outcome from the image.
func (r *round) restoreCluster(q *msg.RestoreCluster) {
	state := r.image().Collector()
	if !state.Restoring || state.RestoredFrom != "" && state.RestoredFrom != q.Point {
		return
	}
	changes, err := decodeRestored(q)
	if err != nil {
		r.refuse(q, err)
		return
	}
	if state.RestoredFrom == "" {
		// The collector starts with the storage id, so it must find deletion suspended in the same batch.
		state.RestoredFrom, state.Access = q.Point, q.Access
		state.Suspended = "the cluster was restored from point " + q.Point + ", and its original may still be running"
		changes = append(changes, metadata.StoreVerified{Storage: q.Storage, Directory: q.Directory}, nextCollector(state))
	} else if q.Complete {
		state.Restoring = false
		changes = append(changes, nextCollector(state))
	}
	r.grant(q, changes...)
}

// decodeRestored returns the records of a request, if they apply to any image.
func decodeRestored(q *msg.RestoreCluster) (changes []metadata.Record, _ error) {
	if q.Storage == "" || q.Point == "" {
		return nil, msg.Errorf(kerr.InvalidRequest, "a restore needs a storage id and a point")
	}
	for _, encoded := range q.Records {
		change, err := metadata.Decode(record.Record{Key: []byte(encoded[0]), Value: []byte(encoded[1])})
		switch change.(type) {
		case metadata.ConfigSet, metadata.ACLCreated, metadata.UserCredentialSet, metadata.QuotaSet, metadata.LinkSet:
			changes = append(changes, change)
		default:
			return nil, msg.Errorf(kerr.InvalidRequest, "a metadata record of kind %q can't be restored: %v", encoded[0], err)
		}
	}
	return changes, nil
}

// maxRestoredBytes is what a batch has left beside a full round. A restored topic can't be split into requests, and takes two records for
// each partition.
const maxRestoredBytes = 2*maxRequestBytes - 2*fullRoundBytes

// restoreTopic decides RestoreTopic.
func (r *round) restoreTopic(q *msg.RestoreTopic) {
	r.recordsLeft, r.bytesLeft = maxClusterPartitions, maxRestoredBytes
	err := r.checkRestored(q)
	if err == nil && q.Topic.Prepared == nil {
		q.Placed, err = r.placeRestored(&q.Topic)
		if err == nil { // before the logs are made
			defer r.validating()()
			err = r.growRestored(&q.Topic, q.Placed, nil, true)
		}
	} else if err == nil {
		err = r.createRestored(&q.Topic)
	}
	if err != nil {
		r.refuse(q, err)
	}
}

func (r *round) checkRestored(q *msg.RestoreTopic) error {
	t := &q.Topic
	if err := checkNewTopicName(r.image(), t.Name); err != nil {
		return err
	}
	if q.OfCluster != r.image().Collector().Restoring || t.Partitions < 1 || t.ReplicationFactor < 1 {
		return msg.Errorf(kerr.InvalidRequest, "the request to restore topic %s is outdated, or has no replicas", t.Name)
	}
	if q.OfCluster { // the original has accepted the topic, perhaps by other rules, and nobody can change it now
		return nil
	}
	if err := r.checkReserved(t); err != nil {
		return err
	}
	if _, err := r.newTopicConfigs(t); err != nil {
		return err
	}
	return r.checkRoom(int(t.Partitions))
}

// placeRestored draws nothing, so all nodes that restore a cluster have the same logs made.
func (r *round) placeRestored(t *msg.NewTopic) ([][]msg.NodeID, error) {
	replicas := min(int(t.ReplicationFactor), max(1, r.stayingNodes()))
	nodes, err := r.candidates(replicas)
	if err != nil {
		return nil, err
	}
	return place(nodes, int(binary.BigEndian.Uint16(t.ID[:]))%len(nodes), int(t.Partitions), replicas), nil
}

func (r *round) createRestored(t *msg.NewTopic) error {
	if err := r.checkAssignment(t.Assignment, 0); err != nil {
		return err
	}
	if err := r.checkPrepared(t); err != nil {
		return err
	}
	changes := []metadata.Record{metadata.TopicCreated{ID: t.ID, Name: t.Name, Internal: msg.InternalTopic(t.Name),
		AutoFactor: t.Prepared.AutoFactor}}
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		changes = append(changes, metadata.SetConfig(msg.TopicResource, t.Name, key, *t.Configs[key]))
	}
	if !t.Prepared.AutoFactor && len(t.Assignment[0]) < int(t.ReplicationFactor) {
		changes = append(changes, metadata.TopicFactorSet{ID: t.ID, Factor: t.ReplicationFactor})
	}
	return r.growRestored(t, t.Assignment, append(changes, r.preparedPartitionRecords(t.ID, t.Assignment, t.Prepared)...), false)
}

// growRestored holds a single restored topic to the rules for a new one.
func (r *round) growRestored(t *msg.NewTopic, assignment [][]msg.NodeID, changes []metadata.Record, validateOnly bool) error {
	overrides := map[string]string{}
	for key, value := range t.Configs {
		overrides[key] = *value
	}
	if err := r.checkNewTopicBounds(t.Name, int(t.ReplicationFactor), overrides, false); err != nil {
		return err
	}
	return r.grow(newPartitions(t.Name, assignment, 0), changes, validateOnly)
}
