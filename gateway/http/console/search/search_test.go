package search

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
	"github.com/troupe/troupe/wal/record"
)

// partition is a log in memory, in batches.
type partition struct {
	start   int64
	end     int64
	batches [][]record.Record
	// blocked is closed when reads may go on, or nil.
	blocked chan struct{}
}

type topic []*partition

func (t topic) fetch(ctx context.Context, p int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
	log := t[p]
	s := model.FetchStatus{LogStart: log.start, End: log.end}
	switch {
	case q.Offset != nil:
		s.Offset = *q.Offset
	case q.From == model.FromEarliest:
		s.Offset = log.start
	default:
		s.Offset = log.end
	}
	if s.Offset < log.start || s.Offset > log.end {
		return s, kerr.OffsetOutOfRange
	}
	if s.Next = s.Offset; q.MaxRecords < 0 {
		return s, nil
	}
	if log.blocked != nil {
		select {
		case <-log.blocked:
		case <-ctx.Done():
			return s, ctx.Err()
		}
	}
	size := 0
	for _, b := range log.batches {
		last := b[len(b)-1].Offset
		if last < s.Offset {
			continue
		}
		if size > 0 && size+1000*len(b) > q.MaxBytes {
			return s, nil
		}
		size += 1000 * len(b)
		s.Next = last + 1
		for i := range b {
			if !visit(&b[i]) {
				return s, nil
			}
		}
	}
	s.Next = log.end
	return s, nil
}

// newTopic returns partitions with random batches and gaps, in which the times of all partitions mix.
func newTopic(seed uint64, partitions, records int) topic {
	random := rand.New(rand.NewPCG(seed, 1))
	t := make(topic, partitions)
	for i := range t {
		t[i] = &partition{start: random.Int64N(100)}
		t[i].end = t[i].start
	}
	for n := 0; n < records; {
		p := t[random.IntN(partitions)]
		var batch []record.Record
		for range 1 + random.IntN(200) {
			n++
			batch = append(batch, record.Record{Offset: p.end, Timestamp: int64(1000 + n), Value: fmt.Appendf(nil, `{"n":%d}`, n)})
			if p.end++; random.IntN(10) == 0 {
				p.end += random.Int64N(50) // compacted
			}
		}
		p.batches = append(p.batches, batch)
	}
	return t
}

// found is a Sink that keeps everything.
type found struct {
	times []int64
	on    func()
}

func (f *found) Found(h *Hit) error {
	f.times = append(f.times, h.Timestamp)
	if f.on != nil {
		f.on()
	}
	return nil
}
func (f *found) Progress(*Progress) error { return nil }

func (t topic) options() *Options {
	o := &Options{Limit: 50, Time: time.Minute, Fetch: t.fetch, Clock: clock.System()}
	for i := range t {
		o.Partitions = append(o.Partitions, int32(i))
	}
	return o
}

// all searches again and again from where the last search ended.
func all(t *testing.T, o *Options) []int64 {
	t.Helper()
	f, limits := &found{}, NewLimits(nil)
	var total, searched int64
	for range 10_000 {
		r, err := limits.Run(t.Context(), o, f)
		if err != nil || len(r.Failed) > 0 {
			t.Fatalf("got error %v and %v for partitions, want none", err, r.Failed)
		}
		total = max(total, r.Total)
		if searched += r.Searched; r.Complete {
			if searched != total {
				t.Errorf("got %d offsets that were searched, want all %d, each once", searched, total)
			}
			return f.times
		}
		o.Positions = r.Next
	}
	t.Fatal("the search does not end")
	return nil
}

func TestPagesHaveEachRecordOnceInTheOrderOfTime(t *testing.T) {
	for seed := range uint64(10) {
		logs := newTopic(seed, 1+int(seed%5), 1500)
		var want []int64
		for _, p := range logs {
			for _, b := range p.batches {
				for _, r := range b {
					want = append(want, r.Timestamp)
				}
			}
		}
		slices.Sort(want)
		oldest := logs.options()
		oldest.Start.From = model.FromEarliest
		if got := all(t, oldest); !slices.Equal(got, want) {
			t.Errorf("seed %d: got %d records with the oldest first, want all %d in order", seed, len(got), len(want))
		}
		slices.Reverse(want)
		newest := logs.options()
		newest.Newest = true
		if got := all(t, newest); !slices.Equal(got, want) {
			t.Errorf("seed %d: got %d records with the newest first, want all %d in order", seed, len(got), len(want))
		}
	}
}

func TestFilterFindsAllThatFit(t *testing.T) {
	logs := newTopic(7, 4, 20_000)
	filter, err := Parse([]string{"field:n > 19000", "text:7"}, time.UTC, Reader{}, Reader{})
	if err != nil {
		t.Fatal(err)
	}
	var want []int64
	for _, p := range logs {
		for _, b := range p.batches {
			for _, r := range b {
				if selects(t, filter, &r) {
					want = append(want, r.Timestamp)
				}
			}
		}
	}
	for _, newest := range []bool{true, false} {
		o := logs.options()
		o.Newest, o.Filter = newest, filter
		if !newest {
			o.Start.From = model.FromEarliest
		}
		got := all(t, o)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) || len(want) == 0 {
			t.Errorf("newest first %v: got %d records, want the %d that fit", newest, len(got), len(want))
		}
	}
}

func TestNewestFirstStopsAtTheGivenOffset(t *testing.T) {
	logs := newTopic(3, 1, 1000)
	o := logs.options()
	last := logs[0].batches[len(logs[0].batches)-1]
	o.Newest, o.Since = true, []int64{last[len(last)-1].Offset}
	if got := all(t, o); len(got) != 1 {
		t.Errorf("got %d records since the last one, want 1", len(got))
	}
}

func TestTimeThatWasReachedIsNeverBeyondARecordThatRemains(t *testing.T) {
	for _, newest := range []bool{true, false} {
		logs := newTopic(3, 2, 1000)
		o, f := logs.options(), &found{}
		o.Newest, o.Start.From, o.Limit = newest, model.FromEarliest, 10
		r, err := NewLimits(nil).Run(t.Context(), o, f)
		if want := map[bool]int64{true: f.times[9] - 1, false: f.times[9] + 1}[newest]; err != nil || r.At != want && r.At != f.times[9] {
			t.Errorf("newest first %v: got the time %d and %v, want %d or that of the last record", newest, r.At, err, want)
		}
		logs = newTopic(3, 2, 1000) // a lane may still read the first one
		for _, batch := range logs[0].batches {
			batch[0].Timestamp += 2 * clockSkew
		}
		o.Fetch = logs.fetch
		if r, err := NewLimits(nil).Run(t.Context(), o, f); err != nil || r.At != 0 {
			t.Errorf("newest first %v, out of order: got the time %d and %v, want none", newest, r.At, err)
		}
	}
}

func TestSlowPartitionDoesNotHoldBackWhatWasFound(t *testing.T) {
	logs := newTopic(5, 2, 1000)
	logs[0].blocked = make(chan struct{})
	o := logs.options()
	o.Newest, o.Limit = true, 1
	var err error
	if o.Filter, err = Parse([]string{"text:n"}, time.UTC, Reader{}, Reader{}); err != nil {
		t.Fatal(err)
	}
	f := &found{}
	if _, err := NewLimits(nil).Run(t.Context(), o, f); err != nil || len(f.times) != 1 {
		t.Errorf("got %d records and error %v while a partition does not answer, want 1", len(f.times), err)
	}
}

func TestSearchEndsWithItsClient(t *testing.T) {
	logs := newTopic(5, 2, 1000)
	logs[0].blocked, logs[1].blocked = make(chan struct{}), make(chan struct{})
	o := logs.options()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := NewLimits(nil).Run(ctx, o, &found{}); err == nil {
		t.Error("got no error, want that of the context")
	}
}

func TestSearchWaitsForRecordsThatAreNotReadableYet(t *testing.T) {
	for _, miss := range []error{nil, msg.ErrNotReadable} {
		for _, newest := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				logs := newTopic(1, 1, 100)
				o := logs.options()
				o.Newest, o.Start.From = newest, model.FromEarliest
				want, readable, misses := all(t, o), time.Now().Add(3*reading.RetryDelay), 0
				o.Positions = nil
				o.Fetch = func(ctx context.Context, p int32, q model.FetchRequest, f func(*record.Record) bool) (model.FetchStatus, error) {
					if f == nil || !time.Now().Before(readable) {
						return logs.fetch(ctx, p, q, f)
					}
					misses++
					return model.FetchStatus{Offset: *q.Offset, Next: *q.Offset, End: logs[p].end}, miss
				}
				if got := all(t, o); !slices.Equal(got, want) || misses != 3 {
					t.Errorf("newest first %v: got %d records after %d misses, want %d after 3", newest, len(got), misses, len(want))
				}
			})
		}
	}
}
