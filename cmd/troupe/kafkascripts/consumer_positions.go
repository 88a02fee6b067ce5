package kafkascripts

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// assignment has the offset at which each partition of each topic begins. It is negative if the group has committed none.
type assignment = map[string]map[int32]kgo.Offset

// commitPositions returns the options with which a group commits its position in every assigned partition, as Kafka's consumer does.
// franz-go commits only where it has read a record, so a group that starts at the end would skip what arrives between two runs.
func (c *call) commitPositions(fromEnd, readCommitted bool) []kgo.Opt {
	if c.isDisabled("enable.auto.commit") {
		return []kgo.Opt{kgo.DisableAutoCommit()}
	}
	var client *kgo.Client // the group may be joined before c.client is set
	remember := func(_ context.Context, cl *kgo.Client, _ *kmsg.OffsetFetchResponse) error {
		client = cl
		return nil
	}
	seek := func(ctx context.Context, assigned assignment) (assignment, error) {
		lookup, cancel := context.WithTimeout(ctx, min(commitTimeout, c.patience/2)) // an offline partition must not block the others
		defer cancel()
		positions, err := findResets(lookup, kadm.NewClient(client), assigned, fromEnd, readCommitted)
		if err != nil && ctx.Err() == nil {
			fmt.Fprintln(c.Err, "WARN offsets may be committed only for partitions with records: listing offsets:", err)
		}
		client.SetOffsets(positions) // which also marks them
		return assigned, nil
	}
	return []kgo.Opt{
		kgo.AutoCommitMarks(), kgo.OnOffsetsFetched(remember), kgo.AdjustFetchOffsetsFn(seek),
		kgo.WithContext(kgo.PreCommitFnContext(context.Background(), clearMetadata)),
	}
}

// clearMetadata removes the member id, which franz-go stores with each offset.
func clearMetadata(request *kmsg.OffsetCommitRequest) error {
	for _, topic := range request.Topics {
		for i := range topic.Partitions {
			topic.Partitions[i].Metadata = new("")
		}
	}
	return nil
}

// findResets applies auto.offset.reset to the partitions whose committed offset is missing or out of range. With an error, it returns
// those that it has found.
func findResets(ctx context.Context, admin *kadm.Client, assigned assignment, fromEnd, readCommitted bool) (
	map[string]map[int32]kgo.EpochOffset, error) {
	topics := slices.Collect(maps.Keys(assigned))
	if len(topics) == 0 { // kadm would list all
		return nil, nil
	}
	ranges, err := overview.FindRanges(ctx, admin, overview.Position{End: fromEnd}, topics...)
	var stable kadm.ListedOffsets
	if err == nil && fromEnd && readCommitted {
		stable, err = admin.ListCommittedOffsets(ctx, topics...)
	}
	if err != nil {
		return nil, err
	}
	positions := map[string]map[int32]kgo.EpochOffset{}
	for topic, partitions := range assigned {
		positions[topic] = map[int32]kgo.EpochOffset{}
		for p, offset := range partitions {
			log, exists, failed := ranges.Of(topic, p)
			if last, ok := stable.Lookup(topic, p); ok && failed == nil {
				log.At, failed = last.Offset, last.Err
			}
			switch committed := offset.EpochOffset().Offset; {
			case failed != nil:
				err = failed
			case exists && log.Nearest(committed) != committed:
				positions[topic][p] = kgo.EpochOffset{Epoch: -1, Offset: log.At}
			}
		}
	}
	return positions, err
}

// markUpTo moves the position of a partition to the first of its fetched records that is not printed, past transaction markers and gaps.
func (c *call) markUpTo(unprinted []*kgo.Record) {
	for _, r := range unprinted {
		if !r.Attrs.IsControl() {
			next := kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset}
			c.client.MarkCommitOffsets(map[string]map[int32]kgo.EpochOffset{r.Topic: {r.Partition: next}})
			return
		}
		c.client.MarkCommitRecords(r)
	}
}
