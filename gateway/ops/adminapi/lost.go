package adminapi

import (
	"context"
	"fmt"
	"net/url"

	"github.com/troupe/troupe/actors/msg"
)

// LostPartition is a partition that has lost all its replicas, which were on Nodes.
type LostPartition struct {
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Nodes     []msg.NodeID `json:"nodes"`
	// Placeholders are those of Nodes that have lost only one of their disks, and run an empty replica in place of the lost one.
	Placeholders []msg.NodeID `json:"placeholders,omitempty"`
}

// LostPartitions lists the partitions that have lost all their replicas.
func (c Client) LostPartitions(ctx context.Context) ([]LostPartition, error) {
	return get[[]LostPartition](ctx, c, "lost-partitions")
}

// RecoverLost starts a lost partition empty, unless a move had begun to copy it. It fails if the partition is not lost.
func (c Client) RecoverLost(ctx context.Context, topic string, partition int32) (Recovered, error) {
	return post[Recovered](ctx, c, fmt.Sprintf("partitions/%s/%d/recover-lost", url.PathEscape(topic), partition), nil)
}
