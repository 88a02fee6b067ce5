package rest

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/model"
)

var metadataRoutes = []route{
	{"GET /brokers", "nothing", typesV2, nil, Brokers{}, listBrokers},
	{"GET /topics", "nothing; lists the topics with Describe", typesV2, nil, []string{}, listTopics},
	{"GET /topics/{topic}", "Describe on topic; to see configs, DescribeConfigs, too", typesV2, nil, Topic{}, getTopic},
	{"GET /topics/{topic}/partitions", "Describe on topic", typesV2, nil, []Partition{}, listPartitions},
	{"GET /topics/{topic}/partitions/{partition}", "Describe on topic", typesV2, nil, Partition{}, getPartition},
	{"GET /topics/{topic}/partitions/{partition}/offsets", "Describe on topic", typesV2, nil, Offsets{}, getOffsets},
}

// Brokers is the answer to GET /brokers.
type Brokers struct {
	Brokers []int32 `json:"brokers"`
}

// Topic is the answer to GET /topics/{topic}.
type Topic struct {
	Name       string            `json:"name"`
	Configs    map[string]string `json:"configs"`
	Partitions []Partition       `json:"partitions"`
}

// Partition describes a partition. Leader is -1 if there is none.
type Partition struct {
	Partition int32     `json:"partition"`
	Leader    int32     `json:"leader"`
	Replicas  []Replica `json:"replicas"`
}

// Replica is a replica of a partition.
type Replica struct {
	Broker int32 `json:"broker"`
	Leader bool  `json:"leader"`
	InSync bool  `json:"in_sync"`
}

// Offsets is the answer to GET /topics/{topic}/partitions/{partition}/offsets. EndOffset is that of the next record.
type Offsets struct {
	BeginningOffset int64 `json:"beginning_offset"`
	EndOffset       int64 `json:"end_offset"`
}

func listBrokers(q *request) (any, error) {
	all := Brokers{Brokers: []int32{}}
	for _, n := range q.api.o.Broker().DescribeCluster().Nodes {
		if !n.Fenced {
			all.Brokers = append(all.Brokers, n.ID)
		}
	}
	return all, nil
}

func listTopics(q *request) (any, error) {
	return q.api.o.Broker().AwaitTopicNames(q.Context(), q.client)
}

// describe returns the topic that the path names.
func (q *request) describe() (model.TopicInfo, error) {
	return q.api.o.Broker().AwaitDescribeTopic(q.Context(), q.client, q.PathValue("topic"))
}

func getTopic(q *request) (any, error) {
	t, err := q.describe()
	if err != nil {
		return nil, err
	}
	if t.Configs == nil {
		t.Configs = map[string]string{}
	}
	return Topic{Name: t.Name, Configs: t.Configs, Partitions: partitionsOf(&t)}, nil
}

func partitionsOf(t *model.TopicInfo) []Partition {
	all := make([]Partition, 0, len(t.Partitions))
	for _, p := range t.Partitions {
		one := Partition{Partition: p.Partition, Leader: p.Leader, Replicas: []Replica{}}
		for _, node := range p.Replicas {
			leads := node == p.Leader
			one.Replicas = append(one.Replicas, Replica{Broker: node, Leader: leads, InSync: leads || slices.Contains(p.InSync, node)})
		}
		all = append(all, one)
	}
	return all
}

func listPartitions(q *request) (any, error) {
	t, err := q.describe()
	if err != nil {
		return nil, err
	}
	return partitionsOf(&t), nil
}

func getPartition(q *request) (any, error) {
	n, err := q.partition()
	if err != nil {
		return nil, err
	}
	t, err := q.describe()
	if err != nil {
		return nil, err
	}
	if int(n) >= len(t.Partitions) {
		return nil, noPartition(t.Name, n)
	}
	t.Partitions = t.Partitions[n : n+1]
	return partitionsOf(&t)[0], nil
}

func noPartition(topic string, n int32) error {
	return fail(codeNoPartition, "topic %s has no partition %d", topic, n)
}

// blamePartition returns the error of an authorized request for a partition. Kafka has one code for a missing topic and a missing
// partition, and the REST Proxy has two.
func blamePartition(b *broker.Broker, at Place, err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		if _, n := b.Identify(at.Topic); n > 0 && (at.Partition < 0 || int(at.Partition) >= n) {
			return noPartition(at.Topic, at.Partition)
		}
	}
	return err
}

func getOffsets(q *request) (any, error) {
	n, err := q.partition()
	if err != nil {
		return nil, err
	}
	name := q.PathValue("topic")
	s, err := q.reader().Status(q.Context(), q.client, name, n, model.Start{From: model.FromEarliest}, model.IsolationUncommitted)
	if err != nil {
		return nil, blamePartition(q.api.o.Broker(), Place{name, n}, err)
	}
	return Offsets{BeginningOffset: s.LogStart, EndOffset: s.HighWatermark}, nil
}
