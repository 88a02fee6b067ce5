package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeTopicPartitions (75) describes topics page by page, sorted by name (KIP-966). An empty list of topics means
// all.
//
// The cursor names the first partition of the next page. If its partition is negative, or the request lists topics
// and the cursor's is not among them, every listed topic fails with INVALID_REQUEST. A page has at least one
// partition, and at most max.request.partition.size.limit. The authorized operations are always included, because
// Java's admin client shows them on request.
func init() { register(0, 0, (*Server).describeTopicPartitions) }

func (s *Server) describeTopicPartitions(c *conn.Call, req *kmsg.DescribeTopicPartitionsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	if !validCursor(req) {
		for _, t := range req.Topics {
			out := kmsg.NewDescribeTopicPartitionsResponseTopic()
			out.Topic, out.ErrorCode = kmsg.StringPtr(t.Topic), kerr.InvalidRequest.Code
			resp.Topics = append(resp.Topics, out)
		}
		c.Reply(resp)
		return
	}
	room := max(1, min(s.configs.BrokerNumber(s.Image(), "max.request.partition.size.limit"), int(req.ResponsePartitionLimit)))
	for _, name := range s.topicsToDescribe(c, req) {
		first := int32(0)
		if req.Cursor != nil && req.Cursor.Topic == name {
			first = req.Cursor.Partition
		}
		if room == 0 {
			resp.NextCursor = cursorAt(name, first)
			break
		}
		topic, next := s.describeTopicPage(c, name, first, room)
		resp.Topics = append(resp.Topics, topic)
		room -= len(topic.Partitions)
		if next > 0 {
			resp.NextCursor = cursorAt(name, next)
			break
		}
	}
	c.Reply(resp)
}

func validCursor(req *kmsg.DescribeTopicPartitionsRequest) bool {
	if req.Cursor == nil {
		return true
	}
	listed := len(req.Topics) == 0 || slices.ContainsFunc(req.Topics,
		func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == req.Cursor.Topic })
	return listed && req.Cursor.Partition >= 0
}

func cursorAt(topic string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	cursor := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	cursor.Topic, cursor.Partition = topic, partition
	return &cursor
}

// topicsToDescribe returns the names of the requested topics, sorted, starting at the cursor.
func (s *Server) topicsToDescribe(c *conn.Call, req *kmsg.DescribeTopicPartitionsRequest) []string {
	var names []string
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	if len(req.Topics) == 0 {
		for _, t := range s.Image().Topics() {
			if rights.ListedTopic.Shows(s.Authority, c.Client(), t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if req.Cursor != nil {
		names = slices.DeleteFunc(names, func(n string) bool { return n < req.Cursor.Topic })
	}
	return names
}

// missingTopicError returns the error for a topic that does not exist: it depends on whether the name is valid.
func missingTopicError(name string) *kerr.Error {
	if !msg.ValidTopicName(name) {
		return kerr.InvalidTopicException
	}
	return kerr.UnknownTopicOrPartition
}

// describeTopicPage describes up to room partitions of a topic, starting at first. next is the first partition that
// did not fit, or 0.
func (s *Server) describeTopicPage(c *conn.Call, name string, first int32, room int) (out kmsg.DescribeTopicPartitionsResponseTopic,
	next int32) {
	out = kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic = &name
	out.AuthorizedOperations = rights.TopicOperations(s.Authority, c.Client(), name)
	image := s.Image()
	t, ok := image.Topic(name)
	if !ok {
		out.ErrorCode = missingTopicError(name).Code
		return out, 0
	}
	out.TopicID, out.IsInternal = t.ID, t.Internal
	for p := first; int(p) < len(t.Partitions); p++ {
		if len(out.Partitions) == room {
			return out, p
		}
		out.Partitions = append(out.Partitions, s.describeTopicPartition(c, image, t, p))
	}
	return out, 0
}

func (s *Server) describeTopicPartition(c *conn.Call, image *metadata.Image, t *metadata.Topic,
	p int32) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	out := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	out.Partition = p
	// Java's admin client fails on null here, although the schema allows it.
	out.EligibleLeaderReplicas, out.LastKnownELR = []int32{}, []int32{}
	out.Replicas, out.OfflineReplicas = s.replicasOf(image, &t.Partitions[p], c.Listener)
	leadership, err := s.advertisedLeader(image, msg.TopicPartition{Topic: t.ID, Partition: p}, c.Listener)
	out.LeaderID, out.LeaderEpoch, out.ISR = leadership.Leader, leadership.Epoch, leadership.InSync
	if err != nil {
		out.ErrorCode = err.Code
	}
	return out
}
