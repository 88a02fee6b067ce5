package compaction

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/wal"
)

// The log has segments of 100 bytes with ten records each, one of which was written per second.
func TestPlanFollowsConfigAndBounds(t *testing.T) {
	var segments []wal.Segment
	for i := range int64(6) {
		written := time.UnixMilli(i * 10_000)
		segments = append(segments, wal.Segment{FirstIndex: uint64(i*10 + 1), BaseOffset: i * 10, NextOffset: i*10 + 10, Bytes: 100,
			MaxTimestamp: written.Add(9 * time.Second).UnixMilli(), Created: written})
	}
	all, end := Bounds{Stable: 60, Index: 60}, time.UnixMilli(60_000)
	withIDs := Bounds{Stable: 60, Index: 60, HighWatermark: 60, HasIDs: true}
	for _, c := range []struct {
		name   string
		bounds Bounds
		config Config
		want   string
	}{
		{"all sealed segments", all, Config{}, "0-50 100% due, entries 1-10 11-20 21-30 31-40 41-50"},
		{"small segments are joined", all, Config{SegmentBytes: 250}, "0-50 100% due, entries 1-20 21-40 41-50"},
		{"clean part", Bounds{Compacted: 30, Stable: 60, Index: 60}, Config{}, "30-50 40% due, entries 1-10 11-20 21-30 31-40 41-50"},
		{"partly clean segment", Bounds{Compacted: 35, Stable: 60, Index: 60}, Config{},
			"35-50 40% due, entries 1-10 11-20 21-30 31-40 41-50"},
		{"too little is dirty", Bounds{Compacted: 30, Stable: 60, Index: 60}, Config{MinDirtyRatio: 0.4},
			"30-50 40%, entries 1-10 11-20 21-30 31-40 41-50"},
		{"too little is dirty, but old", Bounds{Compacted: 30, Stable: 60, Index: 60}, Config{MinDirtyRatio: 0.4, MaxLag: 29 * time.Second},
			"30-50 40% due, entries 1-10 11-20 21-30 31-40 41-50"},
		{"too little is dirty, and not too old", Bounds{Compacted: 30, Stable: 60, Index: 60},
			Config{MinDirtyRatio: 0.4, MaxLag: 30 * time.Second}, "30-50 40%, entries 1-10 11-20 21-30 31-40 41-50"},
		{"open transaction", Bounds{Stable: 35, Index: 60}, Config{}, "0-30 100% due, entries 1-10 11-20 21-30"},
		{"no saved state", Bounds{Stable: 60, Index: 39}, Config{}, "0-30 100% due, entries 1-10 11-20 21-30"},
		{"young records", all, Config{MinLag: 31 * time.Second}, "0-30 100% due, entries 1-10 11-20 21-30"},
		{"young records that were compacted", Bounds{Compacted: 30, Stable: 60, Index: 60}, Config{MinLag: time.Minute},
			"30-30 0%, entries 1-10 11-20 21-30"},
		{"no ids in the window", all, Config{IDCount: 100, IDTime: time.Hour}, "0-50 100% due, entries 1-10 11-20 21-30 31-40 41-50"},
		{"window of ids by time", withIDs, Config{IDCount: 100, IDTime: 31 * time.Second}, "0-20 100% due, entries 1-10 11-20"},
		{"window of ids by count", withIDs, Config{IDCount: 25, IDTime: time.Hour}, "0-30 100% due, entries 1-10 11-20 21-30"},
		{"nothing dirty", Bounds{Compacted: 50, Stable: 60, Index: 60}, Config{}, "50-50 0%, entries 1-10 11-20 21-30 31-40 41-50"},
	} {
		p := NewPlan(segments, c.bounds, c.config, end)
		got := fmt.Sprintf("%d-%d %.0f%%", p.From, p.To, p.DirtyRatio*100)
		if p.Due() {
			got += " due"
		}
		got += ", entries"
		for _, g := range p.groups {
			got += fmt.Sprintf(" %d-%d", g.First, g.Last)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestEmptyLogIsNotDue(t *testing.T) {
	for _, segments := range [][]wal.Segment{nil, {{FirstIndex: 1}}} {
		if p := NewPlan(segments, Bounds{Stable: 10, Index: 10}, Config{}, time.UnixMilli(1)); p.Due() {
			t.Errorf("a log with %d segments is due", len(segments))
		}
	}
}

func TestSplitKeepsOnlySmallSegmentsTogether(t *testing.T) {
	var segments []wal.Segment
	for i, bytes := range []int64{0, 100, 16 << 20, 16 << 20, 100, 0} {
		segments = append(segments, wal.Segment{FirstIndex: uint64(i + 1), BaseOffset: int64(i), NextOffset: int64(i + 1), Bytes: bytes})
	}
	p := NewPlan(segments, Bounds{Stable: 6, Index: 6}, Config{SegmentBytes: 1 << 30}, time.Time{})
	want := []Group{{1, 2, 0, 2, 100}, {3, 3, 2, 3, 16 << 20}, {4, 4, 3, 4, 16 << 20}, {5, 5, 4, 5, 100}}
	if got := p.Split(p.groups[0]); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
