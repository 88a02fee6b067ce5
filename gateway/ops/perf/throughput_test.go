package perf

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func TestUnacknowledgedRecordsHideNoLoss(t *testing.T) {
	stored := func(producer, offset int64) record.Batch {
		b := record.Build(make([]record.Record, 10), time.Now())
		b.StampProducer(producer, 0, 0)
		b.Stamp(offset, 0)
		return b
	}
	l := newLedger(1, 2)
	l.acknowledge(7, 1, 10)
	l.acknowledge(7, 11, 10)
	// The second consumer gets a batch of another producer in place of an acknowledged one.
	for consumer, last := range []record.Batch{stored(7, 11), stored(8, 11)} {
		fetched := slices.Concat(stored(7, 1), stored(7, 1), last, stored(7, 21)[:70])
		if got, err := l.receive(consumer, fetched); got != 20 || err != nil {
			t.Errorf("consumer %d: got %d records and %v, want 20", consumer, got, err)
		}
		if offset, lag := l.position(consumer); offset != 21 || lag != 0 {
			t.Errorf("consumer %d: got offset %d and lag %d, want 21 and 0", consumer, offset, lag)
		}
	}
	if got := l.missing(); got != 10 {
		t.Errorf("got %d missing records, want 10", got)
	}
}

func TestBatchesAreAsFullAsTheLimitAllows(t *testing.T) {
	for _, c := range []struct{ size, limit int }{{1, 1000}, {100, 16 << 10}, {1024, 100_000}, {5000, 1000}} {
		records := fullBatch(c.size, c.limit)
		size, withMore := len(record.Build(records, time.Now())), len(record.Build(append(records, records[0]), time.Now()))
		if size > c.limit && len(records) > 1 || withMore <= c.limit {
			t.Errorf("%+v: got %d records in %d bytes, want as many as fit, and at least one", c, len(records), size)
		}
	}
}

func TestLongRunsWrapSequencesAndRenewTimestamps(t *testing.T) {
	records, begun := fullBatch(100, 1200), time.Now()
	makeCompressible(records)
	built, err := record.Build(records, begun).Recompress(record.Gzip, -1)
	if err != nil || len(built) > 600 {
		t.Fatalf("compressing 1,200 bytes: got %d bytes and %v, want at most 600", len(built), err)
	}
	p := repeater{id: 1, sequence: math.MaxInt32 - 3, built: begun, batches: []record.Batch{built, slices.Clone(built)}}
	p.next(begun)
	later := begun.Add(time.Hour)
	p.next(later)
	for _, b := range p.batches {
		if _, err := record.Validate(b); err != nil || b.BaseSequence() != b.Count()-4 || b.MaxTimestamp() != later.UnixMilli() {
			t.Errorf("got sequence %d, timestamp %d and %v, want %d, %d and a valid batch", b.BaseSequence(), b.MaxTimestamp(), err,
				b.Count()-4, later.UnixMilli())
		}
	}
}

func TestThroughputNamesWhatLimitedIt(t *testing.T) {
	for _, c := range []struct {
		name      string
		roundTrip time.Duration
		received  int64
		client    bool
		want      string
	}{
		{"the cluster", time.Millisecond, 2000, false, ""},
		{"the requests in flight", 30 * time.Millisecond, 2000, true, "round trip takes 30.00 ms"},
		{"the consumers", time.Millisecond, 1000, false, "read 50%"},
	} {
		r := ThroughputResult{Result: Result{Acknowledged: 1000, Received: c.received, Acknowledgement: Summary{Count: 10, P50: 32}}}
		r.judge(Throughput{Load: Load{Consumers: 2}}, c.roundTrip, nil)
		checkWarning(t, c.name, r.Result, c.client, c.want)
	}
}
