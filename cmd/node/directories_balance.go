package node

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/partitions/directories"
)

// diskBalanceInterval is the time between two comparisons of the disks' free space.
const diskBalanceInterval = 2 * time.Second

// startDiskBalancer moves replicas between the node's disks whenever one fills up. It needs no controller, since the metadata does not
// say on which disk a replica is.
func (n *Node) startDiskBalancer(context.Context) error {
	if len(n.o.OtherDirs) == 0 {
		return nil
	}
	n.lifetime.served.Go(func() {
		for ctx := n.lifetime.running; ctx.Err() == nil; {
			moved := n.balancerEnabled() && n.directories.Balance(ctx, n.logSizes)
			if !moved {
				_ = n.sleep(ctx, diskBalanceInterval) // fails only when the loop ends
			}
		}
	})
	return nil
}

func (n *Node) balancerEnabled() bool {
	v := configs.Resolve(msg.BrokerResource, configs.BalancerEnable, n.configs().Broker(n.image.Load()))
	return strings.EqualFold(*v.Value, "true")
}

func (n *Node) logSizes() []directories.LogSize {
	load, _ := n.actors.host.ReplicaLoads()
	sizes := make([]directories.LogSize, len(load.Replicas))
	for i, r := range load.Replicas {
		sizes[i] = directories.LogSize{Log: r.ID().String(), Bytes: r.Size}
	}
	return sizes
}

// maxListedStranded keeps a report of the node's load small. The controller moves only one of these replicas at a time.
const maxListedStranded = 100

// strandedReplicas returns the largest replicas on full disks that the node's other disks can't relieve.
func (n *Node) strandedReplicas() (ids []msg.TopicPartition) {
	logs := n.directories.Stranded(n.logSizes)
	slices.SortStableFunc(logs, func(a, b directories.LogSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for _, l := range logs[:min(len(logs), maxListedStranded)] {
		if id, err := msg.ParseTopicPartition(l.Log); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
