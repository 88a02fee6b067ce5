package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// These methods tell callers in this process what Metadata and DescribeConfigs would, by the same permissions. For all topics of a large
// cluster, the protocol and a client's caches cost many times as much.

// ListTopics returns those of the topics that a client may describe, with the leader, replicas and ISR of each partition.
func (s *Server) ListTopics(client *auth.Client, of []*metadata.Topic) []kmsg.MetadataResponseTopic {
	return s.listPartitions(of, func(topic string) bool { return rights.ListedTopic.Shows(s.Authority, client, topic) })
}

// ListHiddenTopics returns the topics that ListTopics omits, without their names, if the client may describe the cluster. Otherwise an
// operator would take a node that leads them for drained.
func (s *Server) ListHiddenTopics(client *auth.Client, of []*metadata.Topic) []kmsg.MetadataResponseTopic {
	if !rights.ClusterDetails.Shows(s.Authority, client, "") {
		return nil
	}
	hidden := s.listPartitions(of, func(topic string) bool { return !rights.ListedTopic.Shows(s.Authority, client, topic) })
	for i := range hidden {
		hidden[i].Topic = new(fmt.Sprintf("%s%d)", model.HiddenTopicPrefix, i+1))
	}
	return hidden
}

func (s *Server) listPartitions(of []*metadata.Topic, wanted func(topic string) bool) []kmsg.MetadataResponseTopic {
	of = slices.DeleteFunc(slices.Clone(of), func(t *metadata.Topic) bool { return !wanted(t.Name) })
	image := s.Image()
	count := 0
	for _, t := range of {
		count += len(t.Partitions)
	}
	topics := make([]kmsg.MetadataResponseTopic, 0, len(of))
	partitions := make([]kmsg.MetadataResponseTopicPartition, 0, count)
	for _, t := range of {
		first := len(partitions)
		for i := range t.Partitions {
			l, _ := s.advertisedLeader(image, msg.TopicPartition{Topic: t.ID, Partition: int32(i)}, attachedListener)
			partitions = append(partitions, kmsg.MetadataResponseTopicPartition{
				Partition: int32(i), Leader: l.Leader, ISR: l.InSync, Replicas: replicaNodes(&t.Partitions[i]),
			})
		}
		topics = append(topics, kmsg.MetadataResponseTopic{Topic: &t.Name, IsInternal: t.Internal, Partitions: partitions[first:]})
	}
	return topics
}

// TopicConfig returns a function that looks up one config of topics. Its result is "" if the client may not see it.
func (s *Server) TopicConfig(client *auth.Client, key string) func(topic string) string {
	image := s.Image()
	resolve := func(topic string) string {
		return orEmpty(configs.Resolve(msg.TopicResource, key, s.configs.Node().Topic(image, topic)).Value)
	}
	byOverride := map[string]string{}
	inherited := resolve("")
	return func(topic string) string {
		own, overridden := image.Overrides(msg.TopicResource, topic)[key]
		switch {
		case !rights.ListedConfigs.Shows(s.Authority, client, topic):
			return ""
		case !overridden:
			return inherited
		case byOverride[own] == "":
			byOverride[own] = resolve(topic)
		}
		return byOverride[own]
	}
}
