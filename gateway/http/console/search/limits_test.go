package search

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// A list shows the beginnings of 50 records of each partition, which may have a megabyte each.
func TestSearchKeepsOnlyTheBeginningsOfLargeRecords(t *testing.T) {
	const records, size = 50, 256 << 10
	var values []weak.Pointer[[size]byte]
	most := 0
	o := (topic{&partition{end: records}}).options()
	o.Newest, o.Keep = true, 100
	o.Fetch = func(_ context.Context, _ int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
		s := model.FetchStatus{End: records}
		if q.MaxRecords < 0 {
			return s, nil
		}
		runtime.GC()
		alive := 0
		for _, v := range values {
			if v.Value() != nil {
				alive++
			}
		}
		most = max(most, alive)
		value := new([size]byte)
		values = append(values, weak.Make(value))
		s.Next = *q.Offset + 1
		visit(&record.Record{Offset: *q.Offset, Timestamp: 1 + *q.Offset, Value: value[:]})
		return s, nil
	}
	f := &found{}
	if _, err := NewLimits(nil).Run(t.Context(), o, f); err != nil || len(f.times) != records {
		t.Fatalf("got %d records and error %v, want %d", len(f.times), err, records)
	}
	if most > 3 {
		t.Errorf("%d whole records were in memory at the same time, want only those of the last fetch", most)
	}
}

func TestPanicEndsThePartitionAndNotTheNode(t *testing.T) {
	o := (topic{&partition{end: 10}}).options()
	o.Fetch = func(_ context.Context, _ int32, q model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
		if q.MaxRecords < 0 {
			return model.FetchStatus{End: 10}, nil
		}
		panic("a decoder is broken")
	}
	limits := NewLimits(nil)
	for range 2 * maxReading { // each gives back what it holds of the limits
		r, err := limits.Run(t.Context(), o, &found{})
		if err != nil || r.Failed[0] == nil || !strings.Contains(r.Failed[0].Error(), "a decoder is broken") {
			t.Fatalf("got %+v and error %v, want partition 0 to fail", r, err)
		}
	}
}

func TestClientLeavesSearchesForOthers(t *testing.T) {
	limits := NewLimits(nil)
	from := func(user string, host int) auth.Client {
		return auth.Client{Principal: auth.User(user), Address: netip.AddrFrom4([4]byte{127, 0, 0, byte(host)})}
	}
	var ends []func()
	for host := range 10 {
		for n := 0; ; n++ {
			end, ok := limits.begin(from("ann", host))
			if !ok {
				if host == 0 && n != maxOwnSearches {
					t.Errorf("got %d searches from one address, want %d", n, maxOwnSearches)
				}
				break
			}
			ends = append(ends, end)
		}
	}
	if len(ends) != maxSearches {
		t.Errorf("got %d searches of ann, want %d", len(ends), maxSearches)
	}
	o := (topic{&partition{end: 10, batches: [][]record.Record{{{Offset: 9}}}}}).options()
	run := func(c auth.Client) error {
		o := *o
		o.Client = c
		_, err := limits.Run(t.Context(), &o, &found{})
		return err
	}
	if err := run(from("ann", 0)); !errors.Is(err, ErrBusy) {
		t.Errorf("another search of ann: got error %v, want %v", err, ErrBusy)
	}
	if err := run(from("bob", 0)); err != nil {
		t.Errorf("a search of bob: got error %v, want none", err)
	}
	ends[0]()
	if err := run(from("ann", 0)); err != nil {
		t.Errorf("ann after a search has ended: got error %v, want none", err)
	}
}

// sizes is a Sink that keeps the sizes of values.
type sizes []int

func (s *sizes) Found(h *Hit) error     { *s = append(*s, len(h.Value)); return nil }
func (*sizes) Progress(*Progress) error { return nil }

func TestSearchWithoutMemoryFindsWholeRecords(t *testing.T) {
	memory := budget.New(8 * scarceHeld)
	want := sizes{10, 100 * scarceHeld, 20, 2 * scarceHeld}
	log := &partition{end: int64(len(want))}
	for i, size := range want {
		log.batches = append(log.batches, []record.Record{{Offset: int64(i), Timestamp: int64(1 + i), Value: make([]byte, size)}})
	}
	o := (topic{log}).options()
	o.Newest, o.Keep, o.Start = false, 0, model.Start{From: model.FromEarliest}
	var got sizes
	if _, err := NewLimits(memory).Run(t.Context(), o, &got); err != nil || !slices.Equal(got, want) || memory.InUse() != 0 {
		t.Errorf("got values of %v bytes, error %v and %d bytes in use; want %v, none and 0", got, err, memory.InUse(), want)
	}
}

func TestWindowKeepsNoRecordLargerThanItsRoom(t *testing.T) {
	w := &window{to: 1, limit: 10, room: minHeld}
	w.add(t.Context(), &record.Record{Headers: make([]record.Header, 10_000)})
	if len(w.kept) != 1 || !w.kept[0].deferred || w.held != hitBytes {
		t.Errorf("got %d records in %d bytes, want a deferred one in %d", len(w.kept), w.held, hitBytes)
	}
}

func TestPreviewCutsHeaders(t *testing.T) {
	r := &record.Record{Headers: slices.Repeat([]record.Header{{Key: "long name"}}, maxShownHeaders+7)}
	if h := NewHit(0, r, 4); len(h.Headers) != maxShownHeaders || h.MoreHeaders != 7 || h.Headers[0].Key != "long" {
		t.Errorf("got %d headers like %q and %d more, want %d like long and 7", len(h.Headers), h.Headers[0].Key, h.MoreHeaders,
			maxShownHeaders)
	}
}

func TestPreviewKeepsTheHeadersThatNameSchemas(t *testing.T) {
	named := func(key, value string) record.Header { return record.Header{Key: key, Value: []byte(value)} }
	r := &record.Record{Key: []byte{}, Value: []byte{}, Headers: append(make([]record.Header, maxShownHeaders),
		named(schemaid.KeyHeader, "k"), named(schemaid.ValueHeader, "overridden"), named(schemaid.ValueHeader, "v"), named("other", ""))}
	h := NewHit(0, r, 100)
	if key, value := schemaid.Key(&h.Record).Header, schemaid.Value(&h.Record).Header; string(key) != "k" || string(value) != "v" ||
		h.MoreHeaders != 2 {
		t.Errorf("got the schemas %q and %q, and %d more headers; want k, v and 2", key, value, h.MoreHeaders)
	}
}
