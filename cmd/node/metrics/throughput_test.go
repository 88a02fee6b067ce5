package metrics

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions"
)

func TestThroughputHistoryHasRatesOfAnHourAndGapsForPauses(t *testing.T) {
	orders, internal := msg.TopicID{1}, msg.TopicID{2}
	h := &throughputHistory{measured: time.Unix(0, 0)}
	measure := func(after time.Duration, traffic map[msg.TopicID]partitions.Traffic) {
		h.add(h.measured.Add(after), traffic, func(id msg.TopicID) bool { return id != internal })
	}
	// The node has run for half of the first interval.
	measure(5*time.Second, map[msg.TopicID]partitions.Traffic{orders: {BytesIn: 500, RecordsIn: 10, BytesOut: 50}, internal: {BytesIn: 5}})
	measure(30*time.Second, nil)
	want := []msg.Throughput{{BytesIn: 50, RecordsIn: 1, BytesOut: 5}, {Unknown: true}, {Unknown: true}, {}}
	for name, id := range map[string]msg.TopicID{"orders": orders, "total": {}} {
		if got := h.of(id); !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
	for range msg.ThroughputIntervals {
		measure(msg.ThroughputInterval, nil)
	}
	if got := h.of(orders); !slices.Equal(got, make([]msg.Throughput, msg.ThroughputIntervals)) {
		t.Errorf("after a quiet hour: got %+v, want %d intervals without traffic", got, msg.ThroughputIntervals)
	}
}

// The histories of the nodes are aligned at their ends, so one interval too many would shift all earlier ones.
func TestLateMeasurementsKeepOneEntryForEachInterval(t *testing.T) {
	for late := time.Duration(0); late < 30*time.Second; late += 500 * time.Millisecond {
		h := &throughputHistory{measured: time.Unix(0, 0)}
		for _, delay := range []time.Duration{0, late, 0} {
			h.add(h.measured.Add(untilNextInterval(h.measured)+delay), nil, nil)
		}
		if got, want := len(h.intervals), int(h.measured.Unix()/10); got != want {
			t.Errorf("%v late: got %d intervals, want %d", late, got, want)
		}
	}
}

func TestPastIntervalsKeepOnlyTheBusiestTopics(t *testing.T) {
	const topics = 10_000
	id := func(n int) msg.TopicID { return msg.TopicID{byte(n), byte(n >> 8)} }
	traffic := map[msg.TopicID]partitions.Traffic{}
	for n := 1; n <= topics; n++ {
		traffic[id(n)] = partitions.Traffic{BytesIn: int64(10 * n)}
	}
	h := &throughputHistory{measured: time.Unix(0, 0)}
	for range 2 {
		h.add(h.measured.Add(10*time.Second), traffic, func(msg.TopicID) bool { return true })
	}
	if got := cap(h.intervals[0].topics); got > maxTopicsPerInterval*11/10 {
		t.Errorf("got memory for %d topics in a past interval, want about %d", got, maxTopicsPerInterval)
	}
	for n, want := range map[int][]msg.Throughput{1: {{Unknown: true}, {BytesIn: 1}}, topics: {{BytesIn: topics}, {BytesIn: topics}}} {
		if got := h.of(id(n)); !slices.Equal(got, want) {
			t.Errorf("topic %d: got %+v, want %+v", n, got, want)
		}
	}
}

func TestIntervalsEndAtTheSameTimesOnAllNodes(t *testing.T) {
	for now, want := range map[int64]int64{100_000: 110_000, 103_500: 110_000, 109_999: 120_000} {
		if got := now + untilNextInterval(time.UnixMilli(now)).Milliseconds(); got != want {
			t.Errorf("at %d ms: got %d, want %d", now, got, want)
		}
	}
}
