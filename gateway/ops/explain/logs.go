package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// place names a partition.
type place struct {
	topic     string
	partition int32
}

// leaderOf returns the id of a partition and its leader, which is NoNode if there is none or the topic was deleted.
func (in inquiry) leaderOf(p place) (msg.TopicPartition, msg.NodeID) {
	topic, found := in.Image().Topic(p.topic)
	if !found {
		return msg.TopicPartition{}, msg.NoNode
	}
	id := msg.TopicPartition{Topic: topic.ID, Partition: p.partition}
	led, _ := in.Directory.Leadership(id)
	return id, led.Leader
}

// byLeader arranges the partitions that have a leader by that node and their topic.
func (in inquiry) byLeader(places []place) map[msg.NodeID]map[string][]int32 {
	all := map[msg.NodeID]map[string][]int32{}
	for _, p := range places {
		if _, leader := in.leaderOf(p); leader != msg.NoNode {
			if all[leader] == nil {
				all[leader] = map[string][]int32{}
			}
			all[leader][p.topic] = append(all[leader][p.topic], p.partition)
		}
	}
	return all
}

// logSpan is the start of a log and its high watermark. They are -1 if they are not known.
type logSpan struct{ start, end int64 }

// logSpans requests the spans of the partitions' logs from their leaders.
func (in inquiry) logSpans(places []place) []logSpan {
	spans, requests, indexes := make([]logSpan, len(places)), map[msg.NodeID]*msg.ReadLogs{}, map[msg.NodeID][]int{}
	for i, p := range places {
		spans[i] = logSpan{-1, -1}
		id, leader := in.leaderOf(p)
		if leader == msg.NoNode {
			continue
		}
		if requests[leader] == nil {
			requests[leader] = &msg.ReadLogs{}
		}
		q := requests[leader]
		q.Logs = append(q.Logs, msg.TopicPartitions{Topic: id.Topic, Partitions: []int32{p.partition}})
		indexes[leader] = append(indexes[leader], i)
	}
	for _, node := range askNodes(in.Client, msg.LogsName, requests) {
		q := requests[node]
		for i, index := range indexes[node][:min(len(indexes[node]), len(q.Starts), len(q.Ends))] {
			spans[index] = logSpan{q.Starts[i], q.Ends[i]}
		}
	}
	return spans
}

// stableOffsets returns the last stable offsets of the partitions whose leaders have responded. They must be distinct.
func (in inquiry) stableOffsets(places []place) map[place]int64 {
	const latest = -1
	return in.listOffsets(places, latest, msg.ReadCommitted)
}

// listOffsets is Kafka's ListOffsets. The offset for a time after the last record is -1.
func (in inquiry) listOffsets(places []place, timestamp int64, isolation msg.Isolation) map[place]int64 {
	requests := map[msg.NodeID]*kmsg.ListOffsetsRequest{}
	for node, topics := range in.byLeader(places) {
		q := &kmsg.ListOffsetsRequest{Version: 2, ReplicaID: -1, IsolationLevel: int8(isolation)}
		for name, partitions := range topics {
			t := kmsg.ListOffsetsRequestTopic{Topic: name}
			for _, n := range partitions {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: n, Timestamp: timestamp})
			}
			q.Topics = append(q.Topics, t)
		}
		requests[node] = q
	}
	offsets := map[place]int64{}
	for _, response := range askKafka[*kmsg.ListOffsetsResponse](in, requests) {
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					offsets[place{t.Topic, p.Partition}] = p.Offset
				}
			}
		}
	}
	return offsets
}

// oldestProducers returns the producer of the oldest open transaction in each partition. Like Kafka's DescribeProducers, it leaves out
// the topics that the client has no permission to read.
func (in inquiry) oldestProducers(places []place) map[place]int64 {
	places = slices.DeleteFunc(slices.Clone(places), func(p place) bool { // so that no denial is logged
		return !rights.ProducerDetails.Shows(in.authority, in.client, p.topic)
	})
	requests := map[msg.NodeID]*kmsg.DescribeProducersRequest{}
	for node, topics := range in.byLeader(places) {
		requests[node] = &kmsg.DescribeProducersRequest{}
		for name, partitions := range topics {
			requests[node].Topics = append(requests[node].Topics, kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: partitions})
		}
	}
	oldest := map[place]int64{}
	for _, response := range askKafka[*kmsg.DescribeProducersResponse](in, requests) {
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				first := int64(-1)
				for _, producer := range p.ActiveProducers {
					if from := producer.CurrentTxnStartOffset; from >= 0 && (first < 0 || from < first) {
						first, oldest[place{t.Topic, p.Partition}] = from, producer.ProducerID
					}
				}
			}
		}
	}
	return oldest
}
