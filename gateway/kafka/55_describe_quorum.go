package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeQuorum (55) describes the raft group of the metadata log: its voters and observers, and the log end of each
// (KIP-595).
//
//	v0    flexible from the start
//	v1    when each replica last fetched, and was last caught up (KIP-836)
//	v2    directories, the voters' addresses, error messages (KIP-853)
//
// Any node responds, after asking the leader of the metadata log. Other partitions than __cluster_metadata-0 fail with
// UNKNOWN_TOPIC_OR_PARTITION, as in Kafka, although every partition is a raft group here.
func init() { register(0, 2, (*Server).describeQuorum) }

// quorumTimeout bounds the request to the leader, because the client's request has no timeout field.
const quorumTimeout = 10 * time.Second

func (s *Server) describeQuorum(c *conn.Call, req *kmsg.DescribeQuorumRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
	if !requestsMetadataLog(req) {
		for _, t := range req.Topics {
			out := kmsg.NewDescribeQuorumResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				partition := kmsg.NewDescribeQuorumResponseTopicPartition()
				partition.Partition, partition.ErrorCode = p.Partition, kerr.UnknownTopicOrPartition.Code
				out.Partitions = append(out.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, out)
		}
		c.Reply(resp)
		return
	}
	build := func() *msg.DescribeQuorum { return &msg.DescribeQuorum{} }
	askController(s, c.Client(), quorumTimeout, build, func(q *msg.DescribeQuorum, err error) {
		if err != nil {
			resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
			c.Failed(resp.ErrorCode)
		} else {
			s.describeQuorumTo(resp, q)
		}
		c.Reply(resp)
	})
}

func requestsMetadataLog(req *kmsg.DescribeQuorumRequest) bool {
	return len(req.Topics) == 1 && req.Topics[0].Topic == msg.MetadataTopic &&
		len(req.Topics[0].Partitions) == 1 && req.Topics[0].Partitions[0].Partition == 0
}

// describeQuorumTo adds the leader's description of the quorum to the response.
func (s *Server) describeQuorumTo(resp *kmsg.DescribeQuorumResponse, q *msg.DescribeQuorum) {
	image, now := s.Image(), s.Clock.Now()
	p := kmsg.NewDescribeQuorumResponseTopicPartition()
	p.LeaderID, p.LeaderEpoch, p.HighWatermark = q.Leader, q.Epoch, q.HighWatermark
	for _, m := range q.Members {
		if m.Node == q.Leader {
			m.LastFetch, m.LastCaughtUp = now, now
		}
		state := quorumReplica(image, m)
		if m.Learner || m.Doing == msg.Joining { // tools stop the next node once all voters are listed
			p.Observers = append(p.Observers, state)
			continue
		}
		p.CurrentVoters = append(p.CurrentVoters, state)
		if node, known := image.Node(m.Node); known {
			voter := kmsg.NewDescribeQuorumResponseNode()
			voter.NodeID = m.Node
			voter.Listeners = []kmsg.DescribeQuorumResponseNodeListener{{Name: "PEER", Host: node.Peer.Host, Port: uint16(node.Peer.Port)}}
			resp.Nodes = append(resp.Nodes, voter)
		}
	}
	t := kmsg.NewDescribeQuorumResponseTopic()
	t.Topic, t.Partitions = msg.MetadataTopic, append(t.Partitions, p)
	resp.Topics = append(resp.Topics, t)
}

func quorumReplica(image *metadata.Image, m msg.Member) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	out := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
	out.ReplicaID, out.LogEndOffset = m.Node, m.LogEnd
	out.LastFetchTimestamp, out.LastCaughtUpTimestamp = unixMilli(m.LastFetch), unixMilli(m.LastCaughtUp)
	if member, known := image.QuorumOf(m.Node); known && member.RaftID == m.RaftID {
		var directory msg.TopicID // directory ids have the same format as topic ids
		if directory.UnmarshalText([]byte(member.Directory)) == nil {
			out.ReplicaDirectoryID = directory
		}
	}
	return out
}

// unixMilli returns a time in milliseconds since the epoch, or -1 if it is unknown.
func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return t.UnixMilli()
}
