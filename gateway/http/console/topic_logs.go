package console

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
)

// The timestamps with which ListOffsets asks for the ends of a log.
const (
	latestOffset   = -1
	earliestOffset = -2
)

// topicLogs fills in the offsets and sizes of partitions. Its requests go straight to the nodes, since the client would fetch and cache
// the metadata of all topics for each of them.
type topicLogs struct {
	mu    sync.Mutex
	parts map[string][]Partition
}

// measureLogs sets what the nodes report in time.
func measureLogs(ctx context.Context, cl *kgo.Client, nodes []kmsg.MetadataResponseBroker, topics []TopicDetails) {
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	l, sizes := &topicLogs{parts: make(map[string][]Partition, len(topics))}, kmsg.NewDescribeLogDirsRequest()
	for i := range topics {
		t := &topics[i]
		l.parts[t.Name] = t.Parts
		if len(topics) <= requestTopics { // else it is for all
			sizes.Topics = append(sizes.Topics, logDirsTopic(t.Name, len(t.Parts)))
		}
	}
	led := groupByLeader(topics)
	var asked sync.WaitGroup
	for _, n := range nodes {
		asked.Go(func() {
			node := cl.Broker(int(n.NodeID))
			l.readOffsets(ctx, node, led[n.NodeID], earliestOffset)
			l.readOffsets(ctx, node, led[n.NodeID], latestOffset)
			l.readSizes(ctx, node, sizes)
		})
	}
	asked.Wait()
}

func logDirsTopic(name string, partitions int) kmsg.DescribeLogDirsRequestTopic {
	t := kmsg.DescribeLogDirsRequestTopic{Topic: name}
	for n := range int32(partitions) {
		t.Partitions = append(t.Partitions, n)
	}
	return t
}

func groupByLeader(topics []TopicDetails) map[int32][]kmsg.ListOffsetsRequestTopic {
	led := map[int32][]kmsg.ListOffsetsRequestTopic{}
	for i := range topics {
		for _, p := range topics[i].Parts {
			list := led[p.Leader]
			if len(list) == 0 || list[len(list)-1].Topic != topics[i].Name {
				list = append(list, kmsg.ListOffsetsRequestTopic{Topic: topics[i].Name})
				led[p.Leader] = list
			}
			last := &list[len(list)-1]
			last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Partition, CurrentLeaderEpoch: -1})
		}
	}
	return led
}

// requestTopics is how many topics one request names, so that it stays within the limits on its size.
const requestTopics = 2000

func (l *topicLogs) readOffsets(ctx context.Context, node *kgo.Broker, topics []kmsg.ListOffsetsRequestTopic, timestamp int64) {
	for some := range slices.Chunk(topics, requestTopics) {
		if ctx.Err() != nil { // the client may still be reading the previous request
			return
		}
		for _, t := range some {
			for i := range t.Partitions {
				t.Partitions[i].Timestamp = timestamp
			}
		}
		req := kmsg.NewPtrListOffsetsRequest()
		req.Topics = some
		resp, err := req.RequestWith(ctx, node)
		if err != nil {
			return
		}
		l.setOffsets(resp, timestamp)
	}
}

func (l *topicLogs) setOffsets(resp *kmsg.ListOffsetsResponse, timestamp int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range resp.Topics {
		parts := l.parts[t.Topic]
		for _, p := range t.Partitions {
			switch {
			case p.ErrorCode != 0 || int(p.Partition) >= len(parts):
			case timestamp == earliestOffset:
				parts[p.Partition].Start = p.Offset
			default:
				parts[p.Partition].End = p.Offset
			}
		}
	}
}

// readSizes keeps the size of the largest replica of each partition: the others may be catching up.
func (l *topicLogs) readSizes(ctx context.Context, node *kgo.Broker, req kmsg.DescribeLogDirsRequest) {
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			parts := l.parts[t.Topic]
			for _, p := range t.Partitions {
				if !p.IsFuture && int(p.Partition) < len(parts) {
					parts[p.Partition].Bytes = max(parts[p.Partition].Bytes, p.Size)
					parts[p.Partition].Tier = cmp.Or(parts[p.Partition].Tier, model.FindTierSizes(p.UnknownTags.Each))
				}
			}
		}
	}
}
