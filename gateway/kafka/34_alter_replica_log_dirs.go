package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AlterReplicaLogDirs (34) moves this node's replicas of partitions to other data directories (KIP-113). The response comes when
// the moves have begun. DescribeLogDirs shows how far they are.
//
//	v2    flexible
//
// For a partition without a replica on this node, the response is REPLICA_NOT_AVAILABLE, and the replica will be created in that
// directory if the node gets one before its next start. kafka-reassign-partitions.sh relies on that.
func init() { register(1, 2, (*Server).alterReplicaLogDirs) }

func (s *Server) alterReplicaLogDirs(c *conn.Call, req *kmsg.AlterReplicaLogDirsRequest) {
	resp := req.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)
	at := map[string]int{} // index of a topic in the answer
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			i, ok := at[t.Topic]
			if !ok {
				i = len(resp.Topics)
				at[t.Topic] = i
				out := kmsg.NewAlterReplicaLogDirsResponseTopic()
				out.Topic = t.Topic
				resp.Topics = append(resp.Topics, out)
			}
			for _, p := range t.Partitions {
				out := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				out.Partition = p
				err := s.moveReplica(t.Topic, p, dir.Dir)
				move := audit.Change{Action: "move-replica", Resource: audit.Topic, Name: t.Topic, Err: err}
				s.Broker.Audit().Record(c.Client(), move.With("partition=%d", p).With("directory=%s", dir.Dir))
				if err != nil {
					out.ErrorCode = msg.Code(err)
					s.Log.Info().Err(err).Str("topic", t.Topic).Int32("partition", p).
						Msg("a replica can't be moved to another data directory")
				}
				resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, out)
			}
		}
	}
	s.replyAfterAudit(c, resp)
}

func (s *Server) moveReplica(topic string, partition int32, dir string) error {
	t, known := s.Image().Topic(topic)
	if !known || !t.Has(partition) || s.LogDirs == nil {
		return msg.Errorf(kerr.ReplicaNotAvailable, "there is no partition %d of %s", partition, topic)
	}
	id := msg.TopicPartition{Topic: t.ID, Partition: partition}
	if err := s.LogDirs.Move(id, dir); err != nil {
		return err
	}
	if _, here := s.Directory.Partition(id); !here {
		return msg.Errorf(kerr.ReplicaNotAvailable, "this node has no replica yet; it will be created in %s", dir)
	}
	return nil
}
