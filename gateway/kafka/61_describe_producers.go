package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeProducers (61) lists the producers that a partition has state of (KIP-664). As in Kafka, any replica
// responds with its own state; a node without a replica returns NOT_LEADER_OR_FOLLOWER.
//
// A topic that is named twice is described once, and so is a partition within a topic.
func init() {
	setAnswerSize(register(0, 0, (*Server).describeProducers), func(_ *Server, req *kmsg.DescribeProducersRequest) (size int) {
		for i := range req.Topics {
			size += len(req.Topics[i].Partitions) * producersAnswerSize
		}
		return size
	})
}

func (s *Server) describeProducers(c *conn.Call, req *kmsg.DescribeProducersRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
	image := s.Image()
	req.Topics = dedupe(req.Topics, func(t kmsg.DescribeProducersRequestTopic) string { return t.Topic })
	for i := range req.Topics {
		topic, _ := image.Topic(req.Topics[i].Topic)
		out := kmsg.NewDescribeProducersResponseTopic()
		out.Topic = req.Topics[i].Topic
		for _, number := range dedupe(req.Topics[i].Partitions, identity) {
			out.Partitions = append(out.Partitions, s.describePartitionProducers(topic, out.Topic, number))
			c.Failed(out.Partitions[len(out.Partitions)-1].ErrorCode)
		}
		resp.Topics = append(resp.Topics, out)
	}
	c.Reply(resp)
}

func (s *Server) describePartitionProducers(t *metadata.Topic, name string, number int32) kmsg.DescribeProducersResponseTopicPartition {
	out := kmsg.NewDescribeProducersResponseTopicPartition()
	out.Partition = number
	_, view, kafkaErr := s.findLocalReplica(t, number, -1)
	if !msg.ValidTopicName(name) {
		kafkaErr = kerr.InvalidTopicException
	}
	if kafkaErr != nil {
		reason := partitionErrorText(view, kafkaErr)
		if reason == "" {
			reason = fmt.Sprintf("describe the producers of partition %d of %q at node %d: %s", number, name, s.Node, kafkaErr.Description)
		}
		out.ErrorCode, out.ErrorMessage = kafkaErr.Code, &reason
		return out
	}
	producers, err := view.Producers()
	if err != nil {
		out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err)
		return out
	}
	for _, p := range producers {
		producer := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		producer.ProducerID, producer.ProducerEpoch, producer.LastSequence, producer.LastTimestamp = p.ProducerID, int32(p.Epoch),
			p.LastSequence, p.LastTimestamp
		producer.CoordinatorEpoch, producer.CurrentTxnStartOffset = p.CoordinatorTerm, p.TxnStartOffset
		out.ActiveProducers = append(out.ActiveProducers, producer)
	}
	slices.SortFunc(out.ActiveProducers, func(a, b kmsg.DescribeProducersResponseTopicPartitionActiveProducer) int {
		return cmp.Compare(a.ProducerID, b.ProducerID)
	})
	return out
}
