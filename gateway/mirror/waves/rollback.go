package waves

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// A disk that is put back to a snapshot keeps the ids by which the progress names its log, and then uses the offsets again. Only the
// records tell such progress from that of an interrupted run. Discarding it repeats records, so that takes evidence.

// discardForeignProgress starts the partitions anew whose progress is that of other records.
func (d *departure) discardForeignProgress(ctx context.Context) error {
	resumed := those(d.partitions, func(p *partition) bool { return p.next > p.shared })
	if len(resumed) == 0 {
		return nil
	}
	here, errHere := d.here.stableEnds(ctx, d.usage.Topics)
	source, errSource := d.source.stableEnds(ctx, d.usage.Topics)
	if err := errors.Join(errHere, errSource); err != nil {
		return err
	}
	for _, p := range resumed {
		foreign := p.next > here.at(p.topic, p.number)
		if !foreign && p.written <= source.at(p.topic, p.number) { // otherwise locate looks again, after the source's transactions
			var err error
			if foreign, err = d.lastRecordDiffers(ctx, p); err != nil {
				return fmt.Errorf("comparing the last record of %s that was written back: %w", p, err)
			}
		}
		if foreign {
			p.next, p.written, p.resumed = p.shared, p.shared, false
			d.warn("the source has records of %s from a way back before a disk was rolled back, whose progress does not count: all "+
				"records since the move are written, so it may get some twice", p)
		}
	}
	return nil
}

// lastRecordDiffers reports whether the record before the progress is not the last one that the source has got. A record that retention
// or compaction has removed proves nothing.
func (d *departure) lastRecordDiffers(ctx context.Context, p *partition) (bool, error) {
	var last *record.Record
	holes, err := p.here.Each(ctx, p.next-1, p.next, func(r *record.Record) error {
		last = new(*r)
		return nil
	})
	if err != nil || last == nil { // unless it was removed, that offset has a marker or an aborted record now
		return !holes, err
	}
	configs, err := kafkaclient.ConfigsOfTopic(ctx, d.source.admin, p.topic)
	if err != nil {
		return false, err
	}
	var found, seen, tombstone bool
	compare := func(r *record.Record) error {
		keepsTime := r.Timestamp == min(last.Timestamp, latestTimestamp) || topicLimits(configs).stampsRecords()
		found, seen, tombstone = found || keepsTime && haveSameContent(r, last), true, r.Value == nil
		return nil
	}
	_, err = p.source.Each(ctx, p.written-1, p.written, compare)
	if err != nil || found || !tombstone {
		return seen && !found, err
	}
	holes, err = p.source.Each(ctx, p.shared, p.written, compare) // restored tombstones may follow the last record
	return !found && !holes, err
}

func haveSameContent(a, b *record.Record) bool {
	sameHeader := func(a, b record.Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}
