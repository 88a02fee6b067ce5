package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeLogDirs (35) describes this node's data directories: the size of each partition, and how full the disks are. A
// directory that has failed has the error KAFKA_STORAGE_ERROR and no partitions.
//
//	v2    flexible
//	v3    a top-level error
//	v4    total and usable bytes of the disk (KIP-827)
//	v5    whether the directory is cordoned, which is never the case here
//
// Null topics mean all. Requested partitions that this node does not host are left out, as in Kafka. A replica that moves
// to another directory is listed in both, in the new one as a future replica. Sizes are local, and model.TierTag has the others.
func init() { register(1, 5, (*Server).describeLogDirs) }

func (s *Server) describeLogDirs(c *conn.Call, req *kmsg.DescribeLogDirsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	defer func() { c.Reply(resp) }()
	if s.LogDirs == nil {
		return
	}
	for _, d := range s.LogDirs.Status() {
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.TotalBytes, dir.UsableBytes = d.Path, d.Total, d.Usable
		if d.Offline {
			dir.ErrorCode = kerr.KafkaStorageError.Code
		}
		resp.Dirs = append(resp.Dirs, dir)
	}
	requested := map[string][]int32{}
	for _, t := range req.Topics {
		requested[t.Topic] = append(requested[t.Topic], t.Partitions...)
	}
	for _, partitions := range requested {
		slices.Sort(partitions)
	}
	for _, t := range s.Image().Topics() {
		only, named := requested[t.Name]
		if req.Topics != nil && !named {
			continue
		}
		for n := range t.Partitions {
			if p := int32(n); req.Topics == nil || sortedContains(only, p) {
				s.describeReplica(resp, t.Name, msg.TopicPartition{Topic: t.ID, Partition: p})
			}
		}
	}
}

// describeReplica adds this node's replica of a partition to the directories in which it is.
func (s *Server) describeReplica(resp *kmsg.DescribeLogDirsResponse, topic string, tp msg.TopicPartition) {
	p, ok := s.Directory.Partition(tp)
	if !ok {
		return
	}
	state, place := p.View().State(), s.LogDirs.Place(tp)
	for i := range resp.Dirs {
		dir := &resp.Dirs[i]
		out := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		out.Partition, out.Size, out.OffsetLag = tp.Partition, state.Size, state.LogEnd-state.HighWatermark
		if f, ok := p.(interface{ FetchedBytes() int64 }); ok { // tools take a move's progress from the size
			out.Size = max(out.Size, f.FetchedBytes())
		}
		if t := state.Tier; t != nil && state.Role == msg.Leader {
			sizes := model.TierSizes{LocalStart: t.LocalStart, RemoteEnd: t.Remote.End,
				RemoteBytes: t.Remote.Bytes, BacklogBytes: t.Backlog}
			out.UnknownTags.Set(model.TierTag, sizes.Encode())
		}
		switch {
		case dir.ErrorCode != 0:
			continue
		case dir.Dir == place.Next: // the lag is an estimate, as files are copied and not records
			out.IsFuture, out.Size = true, place.Copied
			out.OffsetLag = int64(float64(state.LogEnd-state.LogStart) * (1 - float64(min(place.Copied, state.Size))/float64(max(state.Size,
				1))))
		case dir.Dir != place.Path:
			continue
		}
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != topic {
			t := kmsg.NewDescribeLogDirsResponseDirTopic()
			t.Topic = topic
			dir.Topics = append(dir.Topics, t)
		}
		t := &dir.Topics[len(dir.Topics)-1]
		t.Partitions = append(t.Partitions, out)
	}
}
