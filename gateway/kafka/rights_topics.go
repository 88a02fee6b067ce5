package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

var noTopicRight = kerr.TopicAuthorizationFailed.Code

// mayTopicByID is may for a topic that a request identifies by its id. Rights are about names, so it has to be
// looked up. An id that is unknown is left to the handler, whose answer differs from a refusal, as in Kafka.
func (a *asker) mayTopicByID(r *rights.Rule, id msg.TopicID) bool {
	topic, known := a.Image().TopicByID(id)
	return !known || a.may(r, topic.Name)
}

// mayTopicBy is for requests that can have a name, an id, or both.
func (a *asker) mayTopicBy(r *rights.Rule, name *string, id msg.TopicID) bool {
	return (name == nil || a.may(r, *name)) && a.mayTopicByID(r, id)
}

func checkListOffsets(a *asker, req *kmsg.ListOffsetsRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool { return a.may(rights.SeeOffsets, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.ListOffsetsResponse) {
		for _, t := range refused {
			topic := kmsg.NewListOffsetsResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				out := kmsg.NewListOffsetsResponseTopicPartition()
				out.Partition, out.ErrorCode = p.Partition, noTopicRight
				out.Offset, out.Timestamp, out.LeaderEpoch = noOffset.Offset, noOffset.Timestamp, noOffset.Epoch
				topic.Partitions = append(topic.Partitions, out)
			}
			resp.Topics = append(resp.Topics, topic)
		}
	})
}

func checkOffsetForLeaderEpoch(a *asker, req *kmsg.OffsetForLeaderEpochRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool {
		return a.may(rights.SeeOffsets, t.Topic)
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.OffsetForLeaderEpochResponse) {
		for _, t := range refused {
			topic := kmsg.NewOffsetForLeaderEpochResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				out := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				out.Partition, out.ErrorCode, out.LeaderEpoch, out.EndOffset = p.Partition, noTopicRight, -1, -1
				topic.Partitions = append(topic.Partitions, out)
			}
			resp.Topics = append(resp.Topics, topic)
		}
	})
}

func checkDescribeProducers(a *asker, req *kmsg.DescribeProducersRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.DescribeProducersRequestTopic) bool { return a.may(rights.DescribeProducers, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.DescribeProducersResponse) {
		for _, t := range refused {
			topic := kmsg.NewDescribeProducersResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				out := kmsg.NewDescribeProducersResponseTopicPartition()
				out.Partition, out.ErrorCode, out.ErrorMessage = p, noTopicRight, missing(rights.DescribeProducers, "the topic")
				topic.Partitions = append(topic.Partitions, out)
			}
			resp.Topics = append(resp.Topics, topic)
		}
	})
}

func checkDeleteRecords(a *asker, req *kmsg.DeleteRecordsRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) bool { return a.may(rights.DeleteRecords, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.DeleteRecordsResponse) {
		for _, t := range refused {
			topic := kmsg.NewDeleteRecordsResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				out := kmsg.NewDeleteRecordsResponseTopicPartition()
				out.Partition, out.ErrorCode, out.LowWatermark = p.Partition, noTopicRight, -1
				topic.Partitions = append(topic.Partitions, out)
			}
			resp.Topics = append(resp.Topics, topic)
		}
	})
}

func checkCreatePartitions(a *asker, req *kmsg.CreatePartitionsRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) bool { return a.may(rights.AddPartitions, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.CreatePartitionsResponse) {
		for _, t := range refused {
			out := kmsg.NewCreatePartitionsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, noTopicRight, missing(rights.AddPartitions, "the topic")
			resp.Topics = append(resp.Topics, out)
		}
	})
}

// checkCreateTopics also hides the configs of new topics from clients that may not describe them.
func checkCreateTopics(a *asker, req *kmsg.CreateTopicsRequest) bool {
	refused, denials := withholdDenied(&req.Topics, func(t *kmsg.CreateTopicsRequestTopic) (d *denial) {
		if !a.may(rights.CreateTopic, t.Topic) {
			return &denial{noTopicRight, missing(rights.CreateTopic, "the topic or the cluster")}
		}
		for i := 0; d == nil && i < len(t.Configs); i++ {
			d = a.checkConfig(kmsg.ConfigResourceTypeTopic, t.Topic, t.Configs[i].Name, t.Configs[i].Value)
		}
		return d
	})
	return amend(a, len(req.Topics) > 0 || len(refused) == 0, func(resp *kmsg.CreateTopicsResponse) {
		for i := range resp.Topics {
			t := &resp.Topics[i]
			if t.ErrorCode == 0 && !a.sees(rights.ListedConfigs, t.Topic) {
				t.ConfigErrorCode, t.NumPartitions, t.ReplicationFactor, t.Configs = noTopicRight, -1, -1, nil
			}
		}
		for i, t := range refused {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, denials[i].code, denials[i].message
			out.NumPartitions, out.ReplicationFactor = -1, -1
			resp.Topics = append(resp.Topics, out)
		}
	})
}

// checkDeleteTopics names a topic that was requested by its id only if the client may describe it.
func checkDeleteTopics(a *asker, req *kmsg.DeleteTopicsRequest) bool {
	var refused []kmsg.DeleteTopicsResponseTopic
	add := func(name *string, id msg.TopicID) {
		out := kmsg.NewDeleteTopicsResponseTopic()
		out.Topic, out.TopicID, out.ErrorCode, out.ErrorMessage = name, id, noTopicRight, missing(rights.DeleteTopic, "the topic")
		refused = append(refused, out)
	}
	for _, name := range withhold(&req.TopicNames, func(name *string) bool { return a.may(rights.DeleteTopic, *name) }) {
		add(&name, msg.TopicID{})
	}
	for _, t := range withhold(&req.Topics, func(t *kmsg.DeleteTopicsRequestTopic) bool {
		return a.mayTopicBy(rights.DeleteTopic, t.Topic, t.TopicID)
	}) {
		topic, known := a.Image().TopicByID(t.TopicID)
		if known && a.sees(rights.ListedTopic, topic.Name) {
			t.Topic = &topic.Name
		}
		add(t.Topic, t.TopicID)
	}
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.TopicNames)+len(req.Topics) > 0, func(resp *kmsg.DeleteTopicsResponse) {
		resp.Topics = append(resp.Topics, refused...)
	})
}

func checkDescribeTopicPartitions(a *asker, req *kmsg.DescribeTopicPartitionsRequest) bool {
	refused := withhold(&req.Topics, func(t *kmsg.DescribeTopicPartitionsRequestTopic) bool {
		return a.may(rights.DescribeTopic, t.Topic)
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.DescribeTopicPartitionsResponse) {
		for _, t := range refused {
			out := kmsg.NewDescribeTopicPartitionsResponseTopic()
			out.Topic, out.ErrorCode = &t.Topic, noTopicRight
			resp.Topics = append(resp.Topics, out)
		}
	})
}

// checkMetadata refuses topics that the client may not describe. The handler leaves them out where all are requested.
func checkMetadata(a *asker, req *kmsg.MetadataRequest) bool {
	if !identifiesTopics(req) {
		return true // the request is invalid
	}
	refused := withhold(&req.Topics, func(t *kmsg.MetadataRequestTopic) bool {
		return a.mayTopicBy(rights.DescribeTopic, t.Topic, t.TopicID)
	})
	if len(refused) == 0 {
		return true
	}
	none := len(req.Topics) == 0
	return amend(a, true, func(resp *kmsg.MetadataResponse) {
		if none {
			resp.Topics = nil // v0 takes an empty list for all topics
		}
		for _, t := range refused {
			out := kmsg.NewMetadataResponseTopic()
			out.Topic, out.TopicID, out.ErrorCode = t.Topic, t.TopicID, noTopicRight
			resp.Topics = append(resp.Topics, out)
		}
	})
}
