package backup

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Group has the offsets that a consumer group had committed in the topic when the backup began.
type Group struct {
	Group   string   `json:"group"`
	Offsets []Offset `json:"offsets"`
}

// Offset is the offset of a group in one partition.
type Offset struct {
	Partition int32  `json:"partition"`
	At        int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// groupsOf returns the committed offsets of all groups in a topic, as far as the client may see them.
func groupsOf(ctx context.Context, admin *kadm.Client, topic string) ([]Group, error) {
	listed, err := admin.ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the groups: %w", err)
	}
	var all []Group
	for name, r := range admin.FetchManyOffsets(ctx, listed.Groups()...) {
		if r.Err != nil {
			return nil, fmt.Errorf("requesting the offsets of group %s: %w", name, r.Err)
		}
		g := Group{Group: name}
		for _, o := range r.Fetched[topic] {
			if o.Err != nil {
				return nil, fmt.Errorf("requesting the offset of group %s in partition %d: %w", name, o.Partition, o.Err)
			}
			if o.At >= 0 {
				g.Offsets = append(g.Offsets, Offset{o.Partition, o.At, o.Metadata})
			}
		}
		if len(g.Offsets) > 0 {
			sort.Slice(g.Offsets, func(i, j int) bool { return g.Offsets[i].Partition < g.Offsets[j].Partition })
			all = append(all, g)
		}
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Group < all[j].Group })
	return all, nil
}

// limitGroups moves offsets that are beyond the end of the backup there.
func (b *Backup) limitGroups() {
	for _, g := range b.Groups {
		for i, o := range g.Offsets {
			if int(o.Partition) < len(b.Partitions) {
				g.Offsets[i].At = min(o.At, b.Partitions[o.Partition].End)
			}
		}
	}
}

// restoreGroups commits the offsets of the backup in the new topic. The groups must have no members.
func (r *restoring) restoreGroups(ctx context.Context) error {
	var failed error
	for _, g := range r.backup.Groups {
		offsets := kadm.Offsets{}
		for _, o := range g.Offsets {
			offsets.Add(kadm.Offset{Topic: r.Name, Partition: o.Partition, At: o.At, LeaderEpoch: -1, Metadata: o.Metadata})
		}
		committed, err := r.cluster.CommitOffsets(ctx, g.Group, offsets)
		if err == nil {
			err = committed.Error()
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("committing the offsets of group %s, which must have no members: %w", g.Group, err))
		}
	}
	if failed != nil {
		return fmt.Errorf("topic %s is restored, but not all groups: %w", r.Name, failed)
	}
	return nil
}
