package brokersim

import "github.com/troupe/troupe/actors/msg"

// watermark checks that a replica's high watermark never decreases while its log stays open, and that a new leader
// shows at least the highest one that any replica has shown before.
type watermark struct {
	cluster *Cluster
	floor   map[replicaOf]int64
	shown   map[msg.TopicPartition]watermarkOf
}

// watermarkOf is the highest watermark that was shown, and its epoch.
type watermarkOf struct {
	offset int64
	epoch  int32
}

func (k *watermark) saw(at replicaOf, s *msg.State) {
	if s.HighWatermark < k.floor[at] {
		k.cluster.violated("high watermark", "node %d: partition %s: it went from %d to %d", at.node, at.id, k.floor[at], s.HighWatermark)
	}
	k.floor[at] = s.HighWatermark
	shown := k.shown[at.id]
	if s.Role == msg.Leader && s.Leader == at.node && s.Epoch > shown.epoch && s.HighWatermark < shown.offset {
		k.cluster.violated("high watermark", "node %d: partition %s: the leader of epoch %d shows %d, and %d was shown in epoch %d",
			at.node, at.id, s.Epoch, s.HighWatermark, shown.offset, shown.epoch)
	}
	if s.HighWatermark > shown.offset {
		k.shown[at.id] = watermarkOf{s.HighWatermark, s.Epoch}
	}
	if s.LogStart > s.HighWatermark || s.HighWatermark > s.LogEnd {
		k.cluster.violated("high watermark", "node %d: partition %s: log start %d, high watermark %d, log end %d are out of order", at.node,
			at.id, s.LogStart, s.HighWatermark, s.LogEnd)
	}
}

func (k *watermark) reopened(at replicaOf) { delete(k.floor, at) }
