package waves

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// A disk that is rolled back to a snapshot keeps its ids and reuses offsets, so the saved progress of a way back may refer to other
// records. Discarding progress duplicates records, so it needs evidence: the progress is past the log's end, or this disk knows of no way
// back. In the second case, the progress is kept if the last copied record is the same in both clusters.

// discardForeignProgress starts the partitions anew whose progress is that of other records.
func (d *departure) discardForeignProgress(ctx context.Context) error {
	resumed := those(d.partitions, func(p *partition) bool { return p.resumed })
	if len(resumed) == 0 {
		return nil
	}
	here, errHere := d.here.stableEnds(ctx, d.usage.Topics)
	source, errSource := d.source.stableEnds(ctx, d.usage.Topics)
	if err := errors.Join(errHere, errSource); err != nil {
		return err
	}
	discarded := map[string]int64{}
	for _, p := range resumed {
		isOwn, err := p.next <= here.at(p.topic, p.number) && p.written != d.move.Discarded[p.String()], error(nil)
		if isOwn && d.move.State == importer.Moved {
			if isOwn = p.written <= source.at(p.topic, p.number); isOwn {
				isOwn, err = d.hasLastRecord(ctx, p)
			}
		}
		if err != nil {
			return fmt.Errorf("comparing the last record of %s that was written back: %w", p, err)
		}
		if !isOwn {
			discarded[p.String()] = p.written
			p.next, p.written, p.resumed = p.shared, p.shared, false
			d.warn("the source has records of %s from a way back before a disk was rolled back, whose progress does not count: all "+
				"records since the move are written, so it may get some twice", p)
		}
	}
	d.move.Discarded = discarded
	return nil
}

// hasLastRecord reports whether the record before the progress is known to be the last one that the source has got.
func (d *departure) hasLastRecord(ctx context.Context, p *partition) (bool, error) {
	var last *record.Record
	_, err := p.here.Each(ctx, p.next-1, p.next, func(r *record.Record) error {
		last = new(*r)
		return nil
	})
	if err != nil || last == nil {
		return false, err
	}
	configs, err := kafkaclient.ConfigsOfTopic(ctx, d.source.admin, p.topic)
	if err != nil {
		return false, err
	}
	var found, tombstone bool
	compare := func(r *record.Record) error {
		keepsTime := r.Timestamp == min(last.Timestamp, latestTimestamp) || topicLimits(configs).stampsRecords()
		found, tombstone = found || keepsTime && haveSameContent(r, last), r.Value == nil
		return nil
	}
	if _, err = p.source.Each(ctx, p.written-1, p.written, compare); err == nil && !found && tombstone {
		_, err = p.source.Each(ctx, p.shared, p.written, compare) // restored tombstones may follow the last record
	}
	return found, err
}

// warnOfLostRecords names the partitions of which the source has lost records since they were written back.
func (d *departure) warnOfLostRecords(ctx context.Context) error {
	if len(d.usage.Topics) == 0 {
		return nil
	}
	ends, err := d.source.ends(ctx, d.usage.Topics)
	for _, topic := range d.usage.Topics {
		for p, written := range d.move.Topics[topic].Written {
			if end := ends.at(topic, int32(p)); err == nil && end < written {
				d.warn("records that were written back to %s:%d are MISSING in the source, which ends at offset %d instead of %d: keep "+
					"the topic's fork here, which has them", topic, p, end, written)
			}
		}
	}
	return err
}

func haveSameContent(a, b *record.Record) bool {
	sameHeader := func(a, b record.Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}
