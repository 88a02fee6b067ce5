package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// trim deletes the records that the lanes have seen the source delete.
func (i *Importer) trim(ctx context.Context) error {
	starts := map[*partition]int64{}
	for _, t := range i.copied() {
		for _, p := range t.partitions {
			if start := p.start.Load(); p.next.Load() >= start && p.verified.Load() > 0 && p.stopped() == nil {
				starts[p] = start
			}
		}
	}
	return i.deleteBefore(ctx, starts)
}

// settleLogStarts gives all copies the log start offsets that their originals have now, whichever node copies them.
func (i *Importer) settleLogStarts(ctx context.Context, ends map[string][]int64) error {
	listed, err := kafkaclient.CompleteOffsets(i.source.ListStartOffsets(ctx, sortedKeys(ends)...))
	if err = cmp.Or(i.confirm(ctx), err); err != nil {
		return fmt.Errorf("requesting the log start offsets of the source: %w", err)
	}
	starts, copied := map[*partition]int64{}, byName(i.copied())
	for topic, partitions := range ends {
		if len(copied[topic]) < len(partitions) {
			return errNotLookedAt(topic)
		}
		for n, end := range partitions {
			starts[copied[topic][n]] = min(listed[topic][int32(n)].Offset, end)
		}
	}
	return errors.Join(i.deleteBefore(ctx, starts), i.reportGaps(ctx))
}

func (i *Importer) deleteBefore(ctx context.Context, starts map[*partition]int64) error {
	maps.DeleteFunc(starts, func(p *partition, start int64) bool { return start <= p.trimmed.Load() })
	offsets := kadm.Offsets{}
	for p, start := range starts {
		offsets.Add(kadm.Offset{Topic: i.here(p.topic.name), Partition: p.number, At: start})
	}
	deleted, err := i.target.DeleteRecords(ctx, offsets)
	if err != nil {
		return fmt.Errorf("deleting records that the source has deleted: %w", err)
	}
	for p, start := range starts {
		d, ok := deleted.Lookup(i.here(p.topic.name), p.number)
		if !ok {
			d.Err = kafkaclient.ErrNoPartition
		}
		// A topic that is only compacted can't be trimmed. The auditor compares its keys instead.
		switch {
		case d.Err == nil || errors.Is(d.Err, kerr.OffsetOutOfRange) || errors.Is(d.Err, kerr.PolicyViolation):
			p.trimmed.Store(start)
		case err == nil:
			err = fmt.Errorf("deleting records of %s that the source has deleted: %w", p,
				i.to.explain(d.Err, "Delete on topic "+p.topic.name))
		}
	}
	return err
}

// gap counts the offsets of a partition that the source has deleted before they were copied. A link keeps it in the ledger.
type gap struct {
	// end is the offset after the last of them, and noticed the time in seconds since 1970.
	offsets, end, noticed int64
}

// gapNotice is how long a link reports a gap.
const gapNotice = 7 * 24 * time.Hour

func gapKey(p *partition) string {
	return fmt.Sprintf("gap/1 %s %d", msg.TopicID(p.topic.places.Load().to.ID), p.number)
}

func parseGap(text string) (g gap) {
	if _, err := fmt.Sscan(text, &g.offsets, &g.end, &g.noticed); err != nil {
		return gap{}
	}
	return g
}

func (g gap) describe(p *partition) string {
	return fmt.Sprintf("%s: the source has deleted %d offsets before they were copied, up to offset %d; consumers of the copy miss them",
		p, g.offsets, g.end-1)
}

// noteGap records what a lane is about to skip on its way to the source's log start. Nothing is missed before the first record of a new
// copy, or in a staging topic, which deletes what it has delivered.
func (i *Importer) noteGap(ctx context.Context, p *partition, start int64) error {
	from := max(p.ahead, p.skipped)
	switch {
	case start <= from:
		return nil
	case from == 0 && !p.seen.Load(), p.topic.places.Load().staging:
	case i.Link == nil:
		i.Say(gap{offsets: start - from, end: start}.describe(p))
	default:
		entries, err := i.ledger.load(ctx)
		if g := parseGap(entries[gapKey(p)]); err == nil && start > g.end {
			offsets := g.offsets + start - max(from, g.end)
			err = i.ledger.store(ctx, map[string]string{gapKey(p): fmt.Sprint(offsets, start, i.Clock.Now().Unix())})
		}
		if err != nil {
			return fmt.Errorf("recording that offsets %d to %d were deleted before they were copied: %w", from, start-1, err)
		}
	}
	p.skipped = start
	return nil
}

// trimmedEvery is how often a link looks for copies that start later than their originals, while it knows of none.
const trimmedEvery = time.Minute

// reportMissing warns of the old records that copies lack.
func (i *Importer) reportMissing(ctx context.Context) error {
	if now := i.Clock.Now(); i.Link != nil && now.Sub(i.untrimmedAt) >= trimmedEvery && !i.warnOfTrimmed(ctx) {
		i.untrimmedAt = now
	}
	return i.reportGaps(ctx)
}

// reportGaps warns of the gaps that any node has recorded.
func (i *Importer) reportGaps(ctx context.Context) error {
	if i.Link == nil {
		return nil
	}
	entries, err := i.ledger.load(ctx)
	maps.DeleteFunc(entries, func(key, value string) bool {
		return !strings.HasPrefix(key, "gap/") || i.Clock.Now().Sub(time.Unix(parseGap(value).noticed, 0)) > gapNotice
	})
	if err != nil {
		return err
	}
	var lines []string
	for _, t := range i.copied() {
		for _, p := range t.partitions {
			if len(entries) > 0 && entries[gapKey(p)] != "" {
				lines = append(lines, parseGap(entries[gapKey(p)]).describe(p))
			}
		}
	}
	i.warn("gaps", lines...)
	return nil
}
