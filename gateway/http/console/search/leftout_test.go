package search

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

func TestEachRecordThatIsLeftOutIsCountedOnce(t *testing.T) {
	for seed := range uint64(8) {
		logs, want := newTopic(seed, 1+int(seed%3), 1000), LeftOut{}
		for _, p := range logs {
			for _, b := range p.batches {
				for i := range b {
					switch b[i].Timestamp % 7 {
					case 0:
						b[i].Value, want.NotJSON = []byte("plain"), want.NotJSON+1
					case 1, 2:
						b[i].Value, want.Incomparable = []byte(`{"n":"many"}`), want.Incomparable+1
					}
				}
			}
		}
		o := logs.options()
		o.Newest, o.Start.From = seed%2 == 0, model.FromEarliest
		var err error
		if o.Filter, err = Parse([]string{"field:n > 0"}, time.UTC, Reader{}, Reader{}); err != nil {
			t.Fatal(err)
		}
		var got LeftOut
		for complete := false; !complete; {
			r, err := NewLimits(nil).Run(t.Context(), o, &found{})
			if err != nil {
				t.Fatal(err)
			}
			got, complete, o.Positions = got.plus(r.LeftOut), r.Complete, r.Next
		}
		if got != want {
			t.Errorf("seed %d: got %+v in all pages, want %+v", seed, got, want)
		}
	}
}

// denseTopic returns partitions with the offsets 0 to 9999.
func denseTopic(partitions int) (all topic) {
	for range partitions {
		p := &partition{}
		for range 100 {
			batch := make([]record.Record, 100)
			for i := range batch {
				batch[i] = record.Record{Offset: p.end, Timestamp: 1 + p.end, Value: []byte("v")}
				p.end++
			}
			p.batches = append(p.batches, batch)
		}
		all = append(all, p)
	}
	return all
}

func TestRecordsThatRetentionDeletesMeanwhileAreCounted(t *testing.T) {
	for _, newest := range []bool{false, true} {
		logs := denseTopic(1)
		o, f, fetches := logs.options(), &found{}, 0
		o.Newest, o.Start.From, o.Limit = newest, model.FromEarliest, 20_000
		o.Fetch = func(ctx context.Context, p int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
			fetches++
			if fetches == 3 {
				logs[0].start = 7000
			}
			return logs.fetch(ctx, p, q, visit)
		}
		r, err := NewLimits(nil).Run(t.Context(), o, f)
		if want := int64(10_000 - len(f.times)); err != nil || want == 0 || r.LeftOut.Deleted != want || r.Unsearched != 0 {
			t.Errorf("newest first %v: got %+v and %v after %d records, want the others as deleted", newest, r, err, len(f.times))
		}
	}
}

func TestOffsetsBehindALimitOrAFailureAreCounted(t *testing.T) {
	logs := denseTopic(2)
	o, sized := logs.options(), int64(0)
	o.Newest, o.Sized = true, func(total int64) { sized = total }
	if r, err := NewLimits(nil).Run(t.Context(), o, &found{}); err != nil || r.Unsearched != 19_950 || sized != 20_000 {
		t.Errorf("got %+v, %v and the size %d after 50 records, want 19950 of 20000 unsearched", r, err, sized)
	}
	o.Limit = 30_000
	o.Fetch = func(ctx context.Context, p int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
		if p == 1 && visit != nil {
			return model.FetchStatus{}, errors.New("broken")
		}
		status, err := logs.fetch(ctx, p, q, visit)
		status.HighWatermark = status.End + 3
		return status, err
	}
	if r, err := NewLimits(nil).Run(t.Context(), o, &found{}); err != nil || r.Unsearched != 10_000 || r.Uncommitted != 6 {
		t.Errorf("got %+v and %v, want the 10000 offsets of the broken partition unsearched, and 6 uncommitted", r, err)
	}
}
