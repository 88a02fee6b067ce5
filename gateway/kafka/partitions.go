package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// findLocalLeader finds a partition that this node leads, and the latest view that it published. The error is
// Kafka's: UNKNOWN_TOPIC_OR_PARTITION if there is no such partition, NOT_LEADER_OR_FOLLOWER if this node does not
// lead it, and KAFKA_STORAGE_ERROR or similar if it can't be served. If this node hosts the partition, the view is
// returned with an error, too, because it may show the leader.
func (s *Server) findLocalLeader(t *metadata.Topic, partition int32) (msg.Partition, msg.View, *kerr.Error) {
	return s.findLocalLeaderInEpoch(t, partition, -1)
}

// findLocalLeaderInEpoch is like findLocalLeader, for a client that sends the leader epoch it knows. If the current
// epoch is another one, it fails with FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH, even if this node is not the
// leader (KIP-320). Epoch -1 is not checked.
func (s *Server) findLocalLeaderInEpoch(t *metadata.Topic, partition, epoch int32) (msg.Partition, msg.View, *kerr.Error) {
	p, view, err := s.findLocalReplica(t, partition, epoch)
	if err == nil && !view.State().ServesAsLeader(s.Node, s.Clock.Now()) {
		return p, view, kerr.NotLeaderForPartition
	}
	return p, view, err
}

// findLocalReplica is like findLocalLeaderInEpoch, but accepts any replica on this node.
func (s *Server) findLocalReplica(t *metadata.Topic, partition, epoch int32) (msg.Partition, msg.View, *kerr.Error) {
	if t == nil || !t.Has(partition) {
		return nil, nil, kerr.UnknownTopicOrPartition
	}
	p, hosted := s.Directory.Partition(msg.TopicPartition{Topic: t.ID, Partition: partition})
	if !hosted {
		return nil, nil, kerr.NotLeaderForPartition
	}
	view := p.View()
	state := view.State()
	if state.Err != nil {
		return p, view, kerr.TypedErrorForCode(msg.Code(state.Err))
	}
	if err := checkEpoch(epoch, state.Epoch); err != nil {
		return p, view, err
	}
	return p, view, nil
}

// partitionErrorText returns the partition's own message for an error, such as a damaged disk, or "" if the error is
// not from the partition.
func partitionErrorText(view msg.View, err *kerr.Error) string {
	if view == nil || view.State().Err == nil || msg.Code(view.State().Err) != err.Code {
		return ""
	}
	return *errorText(view.State().Err)
}

func checkEpoch(clientEpoch, epoch int32) *kerr.Error {
	switch {
	case clientEpoch < 0 || clientEpoch == epoch:
		return nil
	case clientEpoch < epoch:
		return kerr.FencedLeaderEpoch
	default:
		return kerr.UnknownLeaderEpoch
	}
}
