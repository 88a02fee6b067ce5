package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// readGroups returns the groups that had read the source at the point, and a warning for each gap.
func (t *topicRestore) readGroups(ctx context.Context) (all []adminapi.RestoredGroup, warnings []string, _ error) {
	var parts []msg.PointPartition
	if offsets, exists := t.point.image.Topic(msg.OffsetsTopic); exists {
		parts = t.point.partitions[offsets.ID]
	}
	found, gaps := make([][]adminapi.RestoredGroup, len(parts)), make([][]msg.OffsetRange, len(parts))
	err := inParallel(ctx, len(parts), func(ctx context.Context, i int) (err error) {
		d := &download{get: remote.From(ctx, t.o.Store), PointPartition: &parts[i]}
		found[i], err = t.readPositions(d)
		gaps[i] = d.gaps
		return err
	})
	if remote.IsLost(err) {
		err = msg.Errorf(kerr.InvalidRecord, "%v; %s, or leave out --groups", err, lossRemedy)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("reading its groups from topic %s: %w", msg.OffsetsTopic, err)
	}
	for number := range gaps {
		for _, gap := range gaps[number] {
			warnings = append(warnings, "groups may be missing or get older offsets: "+describeGap(msg.OffsetsTopic, int32(number), gap))
		}
	}
	all = slices.Concat(found...)
	slices.SortFunc(all, func(a, b adminapi.RestoredGroup) int { return strings.Compare(a.Group, b.Group) })
	return all, warnings, nil
}

func (t *topicRestore) readPositions(d *download) ([]adminapi.RestoredGroup, error) {
	if !hasRecords(d.PointPartition) {
		return nil, nil
	}
	groups, frames := group.NewCopy(), d.allFrames
	if t.allowGaps {
		frames = d.remainingFrames
	}
	for frame, err := range frames {
		if err == nil {
			err = replica.EachBatch(frame, func(b record.Batch) error {
				groups.Replay(b)
				return nil
			})
		}
		if err != nil {
			return nil, err
		}
	}
	var all []adminapi.RestoredGroup
	for _, p := range groups.PositionsIn(t.source) {
		g := adminapi.RestoredGroup{Group: p.Group, Share: p.Share, Configs: t.point.image.Overrides(msg.GroupResource, p.Group)}
		for _, o := range p.Offsets {
			log := t.point.partition(t.source.ID, o.Partition)
			if p.Share {
				o.Offset = max(o.Offset, log.LogStart)
			}
			g.Offsets = append(g.Offsets,
				adminapi.RestoredOffset{Partition: o.Partition, Offset: min(o.Offset, log.End), Metadata: o.Metadata})
		}
		all = append(all, g)
	}
	return all, nil
}
