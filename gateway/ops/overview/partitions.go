package overview

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (v *Cluster) lookAtPartitions(ctx context.Context, source kmsg.Requestor) error {
	req := kmsg.NewPtrMetadataRequest()
	resp, err := req.RequestWith(ctx, source)
	if err != nil {
		return fmt.Errorf("requesting the partitions: %w", err)
	}
	v.Topics = resp.Topics
	sort.Slice(v.Topics, func(i, j int) bool { return *v.Topics[i].Topic < *v.Topics[j].Topic })
	for _, t := range v.Topics {
		sort.Slice(t.Partitions, func(i, j int) bool { return t.Partitions[i].Partition < t.Partitions[j].Partition })
	}
	return nil
}

func (v *Cluster) count(p kmsg.MetadataResponseTopicPartition) {
	v.Partitions++
	if p.Leader < 0 {
		v.Leaderless++
	}
	if slices.ContainsFunc(p.Replicas, func(r int32) bool { return !slices.Contains(p.ISR, r) }) {
		v.UnderReplicated++
	}
	for _, r := range p.Replicas {
		if n := v.Node(r); n != nil {
			n.Replicas++
		}
	}
	if n := v.Node(p.Leader); n != nil {
		n.Leads++
	}
}
