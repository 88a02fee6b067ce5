package controller

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// createTopics decides CreateTopics. Each topic succeeds or fails on its own, and the checks are in Kafka's order
// (ReplicationControlManager): name, configs, then partitions and replicas.
func (r *round) createTopics(q *msg.CreateTopics) {
	if q.ValidateOnly {
		defer r.validating()()
	}
	names := make([]string, len(q.Topics))
	for i, t := range q.Topics {
		names[i] = t.Name
	}
	twice := duplicates(names)
	for i, t := range q.Topics {
		switch {
		case twice[t.Name]:
			t.Err = msg.Errorf(kerr.InvalidRequest, "Duplicate topic name.")
		case tooMany(i) != nil:
			t.Err = tooMany(i)
		default:
			t.Err = r.createTopic(t, q.ValidateOnly)
		}
	}
}

func (r *round) createTopic(t *msg.NewTopic, validateOnly bool) error {
	if err := checkNewTopicName(r.image(), t.Name); err != nil {
		return err
	}
	if err := r.checkReserved(t); err != nil {
		return err
	}
	if t.Partitions == -1 && len(t.Assignment) == 0 && len(t.Configs) == 0 {
		if internal, ok := configs.CoordinatorTopic(t.Name, r.node.Broker(r.image())); ok {
			// The client only named the topic. Any other partition count or configs would lose the state of coordinators.
			t.Partitions, t.Configs = internal.Partitions, internal.Overrides
		}
	}
	overrides, err := r.newTopicConfigs(t)
	if err != nil {
		return err
	}
	partitions, replicas, err := r.shape(t)
	if err != nil {
		return err
	}
	if err := r.checkRoom(partitions); err != nil {
		return err
	}
	layers := r.node.Topic(r.image(), "")
	layers.Own = overrides
	assignment, err := r.assign(t.Assignment, partitions, replicas, layers.LeaderRacks())
	if err != nil {
		return err
	}
	if err := r.checkNewTopicBounds(t.Name, len(assignment[0]), overrides, validateOnly); err != nil {
		return err
	}
	id, err := r.newTopicID(t)
	if err != nil {
		return err
	}
	changes := []metadata.Record{metadata.TopicCreated{ID: id, Name: t.Name, Internal: msg.InternalTopic(t.Name),
		AutoFactor: r.hasAutoFactor(t)}}
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		changes = append(changes, metadata.SetConfig(msg.TopicResource, t.Name, key, overrides[key]))
	}
	if t.Prepared != nil {
		changes = append(changes, r.preparedPartitionRecords(id, assignment, t.Prepared)...)
	} else {
		changes = append(changes, r.partitionRecords(id, 0, assignment)...)
	}
	if err := r.grow(newPartitions(t.Name, assignment, 0), changes, validateOnly); err != nil {
		return err
	}
	t.Partitions, t.ReplicationFactor = int32(len(assignment)), int16(len(assignment[0]))
	if !validateOnly {
		t.ID = id
	}
	if !validateOnly && t.Prepared == nil { // nobody has chosen the nodes of a fork
		r.keepPlaced(t.Name, 0, len(t.Assignment))
	}
	return nil
}

// newTopicConfigs checks the config overrides of a new topic.
func (r *round) newTopicConfigs(t *msg.NewTopic) (map[string]string, error) {
	overrides := make(map[string]string, len(t.Configs))
	var null []string
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		if value := t.Configs[key]; value != nil {
			overrides[key] = *value
		} else {
			null = append(null, key)
		}
	}
	if len(null) > 0 {
		return nil, msg.Errorf(kerr.InvalidConfig, "Null value not supported for topic configs: %s", strings.Join(null, ","))
	}
	configs.AddKeyIndexDefaults(nil, overrides, t.Prepared != nil)
	return overrides, r.checkOverrides(msg.TopicResource, t.Name, overrides, overrides)
}

// shape returns the number of partitions of a new topic and of replicas for each. With a manual assignment, replicas is
// 0, and the assignment determines both.
func (r *round) shape(t *msg.NewTopic) (partitions, replicas int, err error) {
	if len(t.Assignment) > 0 {
		switch {
		case t.ReplicationFactor != -1:
			err = msg.Errorf(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
		case t.Partitions != -1:
			err = msg.Errorf(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
		}
		return len(t.Assignment), 0, err
	}
	switch {
	case t.ReplicationFactor < -1 || t.ReplicationFactor == 0:
		return 0, 0, msg.Errorf(kerr.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case t.Partitions < -1 || t.Partitions == 0:
		return 0, 0, msg.Errorf(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	partitions, replicas = int(t.Partitions), int(t.ReplicationFactor)
	if partitions == -1 {
		partitions = r.defaultPartitions()
	}
	if replicas == -1 {
		replicas = r.defaultReplicas(t)
	}
	return partitions, replicas, nil
}

// hasAutoFactor reports whether a topic's partitions get more replicas as nodes join, because no replication factor was
// specified, and their bounds allow it.
func (r *round) hasAutoFactor(t *msg.NewTopic) bool {
	if _, excluded := r.excludesFactor(t.Name, 0, autoFactor); excluded {
		return false
	}
	if t.Prepared != nil {
		return t.Prepared.AutoFactor
	}
	_, source := r.brokerNumber("default.replication.factor")
	return msg.InternalTopic(t.Name) || t.ReplicationFactor == -1 && len(t.Assignment) == 0 && source == configs.Default
}

func (r *round) defaultPartitions() int {
	n, _ := r.brokerNumber("num.partitions")
	return n
}

// defaultReplicas returns default.replication.factor. If that isn't set, it is three with at least three nodes, else
// one. An internal topic has its own config, and gets one replica if there are too few nodes for it.
func (r *round) defaultReplicas(t *msg.NewTopic) int {
	n, source := r.brokerNumber("default.replication.factor")
	switch {
	case msg.InternalTopic(t.Name):
	case source == configs.Default:
		return r.image().DefaultReplicas()
	default:
		return n
	}
	want := wantedReplicas(&metadata.Topic{Name: t.Name, AutoFactor: true}, r.factors())
	if _, err := r.candidates(want); err != nil {
		return 1
	}
	return want
}

// brokerNumber returns a numeric broker config in force on this node. Values were parsed when they were set.
func (r *round) brokerNumber(name string) (int, configs.Source) {
	v := configs.Resolve(msg.BrokerResource, name, r.node.Broker(r.image()))
	if v.Value == nil {
		return 1, v.Source
	}
	n, err := strconv.Atoi(*v.Value)
	if err != nil || n < 1 {
		return 1, v.Source
	}
	return n, v.Source
}
