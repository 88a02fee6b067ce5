package disks

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/directories"
)

// diskBalanceInterval is the time between two comparisons of the disks' free space.
const diskBalanceInterval = 2 * time.Second

// Balance moves replicas between the disks whenever one fills up and enabled is true, until ctx ends. It needs no controller, since the
// metadata does not say on which disk a replica is.
func (k Keeper) Balance(ctx context.Context, enabled func() bool) {
	for ctx.Err() == nil {
		moved := enabled() && k.Directories.Balance(ctx, k.logSizes)
		if !moved {
			_ = k.Sleep(ctx, diskBalanceInterval) // fails only when the loop ends
		}
	}
}

func (k Keeper) logSizes() []directories.LogSize {
	load, _ := k.Host.ReplicaLoads()
	sizes := make([]directories.LogSize, len(load.Replicas))
	for i, r := range load.Replicas {
		sizes[i] = directories.LogSize{Log: r.ID().String(), Bytes: r.Size}
	}
	return sizes
}

// maxListedStranded keeps a report of the node's load small. The controller moves only one of these replicas at a time.
const maxListedStranded = 100

// Stranded returns the largest replicas on full disks that the node's other disks can't relieve.
func (k Keeper) Stranded() (ids []msg.TopicPartition) {
	logs := k.Directories.Stranded(k.logSizes)
	slices.SortStableFunc(logs, func(a, b directories.LogSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for _, l := range logs[:min(len(logs), maxListedStranded)] {
		if id, err := msg.ParseTopicPartition(l.Log); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
