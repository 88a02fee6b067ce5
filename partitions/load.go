package partitions

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
)

const (
	// listedBytes is the size or traffic from which a replica is reported by itself.
	listedBytes = 64 << 10
	// maxListedReplicas keeps a report within the size that a message between nodes may always have.
	maxListedReplicas = 8000
	// maxListedWithoutRoom does so too. The next ones are listed when those have been moved elsewhere.
	maxListedWithoutRoom = 100
)

// ReplicaLoads returns this node's report without its disks, and the size of the logs that it covers. It opens no idle partition.
func (h *Host) ReplicaLoads() (load msg.NodeLoad, bytes int64) {
	count := 0
	h.partitions.Range(func(key, p any) bool {
		id, v := key.(msg.TopicPartition), p.(*hosted).view.Load()
		if id.Topic == msg.MetadataTopicID {
			return true
		}
		r := msg.ReplicaLoad{Topic: id.Topic, Partition: id.Partition, Size: v.state.Size}
		if t := v.state.Tier; t != nil && t.Remote.Exists() && !t.Remote.Detached {
			r.Uploaded = max(r.Size-t.Backlog, 0)
		}
		if v.traffic != nil {
			r.In, r.Out = v.traffic.totalIn.Load(), v.traffic.totalOut.Load()
		}
		if r.Size+r.In+r.Out >= listedBytes {
			load.Replicas = append(load.Replicas, r)
		}
		count, bytes = count+1, bytes+r.Size
		return true
	})
	slices.SortFunc(load.Replicas, func(a, b msg.ReplicaLoad) int {
		return cmp.Or(cmp.Compare(b.Size+b.In+b.Out, a.Size+a.In+a.Out), a.ID().Compare(b.ID()))
	})
	load.Replicas = load.Replicas[:min(len(load.Replicas), maxListedReplicas)]
	others := bytes
	for _, r := range load.Replicas {
		others -= r.Size
	}
	load.OthersSize = others / int64(max(1, count-len(load.Replicas)))
	load.NoRoomFor = h.withoutRoom()
	return load, bytes
}

// withoutRoom lists the replicas that have no room for their leader's files. The holdup lasts until these are here, so it leaves out those
// that are fetching them by now.
func (h *Host) withoutRoom() (ids []msg.TopicPartition) {
	held := h.Holdups(CopyLacksRoom)
	if len(held) == 0 {
		return nil
	}
	fetching := h.files.Fetching()
	for _, p := range held {
		if len(ids) < maxListedWithoutRoom && !slices.ContainsFunc(fetching, func(s transfer.Status) bool { return s.ID == p.ID }) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
