package compaction

import (
	"sort"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// Config has the settings of a topic that matter for compaction.
type Config struct {
	MinDirtyRatio   float64       // min.cleanable.dirty.ratio
	MinLag          time.Duration // min.compaction.lag.ms
	MaxLag          time.Duration // max.compaction.lag.ms; 0: no limit
	DeleteRetention time.Duration // delete.retention.ms
	SegmentBytes    int64         // segment.bytes, or less: segments are joined up to this size
	IDCount         int64         // message.id.window.count
	IDTime          time.Duration // message.id.window.ms
	IDHeader        []byte        // the name of the header with a message id
}

// Bounds says how far a log may be compacted.
type Bounds struct {
	// Compacted is the offset up to which earlier passes have covered the log (wal.Log.Compacted).
	Compacted int64
	// Stable is the last stable offset. Everything before it is committed and applied, and its transactions have ended.
	Stable int64
	// Index is the last entry that may be replaced. It must be included in a saved state.
	Index uint64
	// HighWatermark is where the window of message ids ends.
	HighWatermark int64
	// HasIDs means that an earlier pass has found a message id in the window (Pass.FoundID).
	HasIDs bool
}

// Group is a number of consecutive segments that one new segment replaces.
type Group struct {
	First, Last            uint64 // indexes of the first and the last entry
	BaseOffset, NextOffset int64
	Bytes                  int64
}

// Plan says which part of a log the next pass covers.
type Plan struct {
	// From is the first offset that no pass has covered, and To the end of the part that can be compacted.
	From, To int64
	// DirtyRatio is the share of bytes between From and To in those before To.
	DirtyRatio float64

	window int64 // the first offset that may be in the window of message ids
	groups []Group
	// segments has a group for each segment of groups.
	segments []Group
	overdue  bool // a record has remained uncompacted for longer than MaxLag
	resumed  bool // From is behind what earlier passes have covered
	config   Config
}

// Due reports whether the log should be compacted now.
func (p *Plan) Due() bool {
	return p.From < p.To && (p.overdue || p.DirtyRatio > p.config.MinDirtyRatio)
}

// Resume lets the pass begin at the result of the last one's Pass.ResumeAt, if that is within the plan.
func (p *Plan) Resume(offset int64) {
	if p.From < offset && offset < p.To {
		p.From, p.resumed = offset, true
	}
}

// NewPlan plans the next pass over a log with these segments, of which the last one is the tail.
func NewPlan(segments []wal.Segment, b Bounds, c Config, now time.Time) Plan {
	p := Plan{config: c}
	if len(segments) == 0 {
		return p
	}
	p.From = max(b.Compacted, segments[0].BaseOffset)
	p.To = p.From
	if p.window = windowStart(segments, b.HighWatermark, c, now); b.HasIDs {
		b.Stable = min(b.Stable, p.window)
	}
	var clean, dirty int64
	for i, s := range segments[:len(segments)-1] {
		last := segments[i+1].FirstIndex - 1
		isDirty := s.NextOffset > p.From
		if s.NextOffset > b.Stable || last > b.Index || isDirty && c.MinLag > 0 && s.MaxTimestamp > now.Add(-c.MinLag).UnixMilli() {
			break
		}
		if isDirty {
			dirty += s.Bytes
			p.To = s.NextOffset
			p.overdue = p.overdue || c.MaxLag > 0 && now.Sub(s.Created) > c.MaxLag
		} else {
			clean += s.Bytes
		}
		p.addToGroup(s, last)
	}
	if dirty > 0 {
		p.DirtyRatio = float64(dirty) / float64(clean+dirty)
	}
	if invariants.Enabled && p.Due() {
		p.assertWithin(b)
	}
	return p
}

// windowStart returns the first offset that may be in the window of message ids. A record has arrived before the next segment was
// created. Its timestamp says nothing about that, as its producer may have chosen it.
func windowStart(segments []wal.Segment, highWatermark int64, c Config, now time.Time) int64 {
	i := 0
	for i+1 < len(segments) && now.Sub(segments[i+1].Created) >= c.IDTime {
		i++
	}
	return max(segments[i].BaseOffset, highWatermark-c.IDCount)
}

// addToGroup adds a segment to the last group, unless they would exceed the size of a segment together.
func (p *Plan) addToGroup(s wal.Segment, last uint64) {
	alone := Group{s.FirstIndex, last, s.BaseOffset, s.NextOffset, s.Bytes}
	p.segments, p.groups = append(p.segments, alone), appendJoined(p.groups, alone, p.config.SegmentBytes)
}

// appendJoined joins next with the last group if they have at most limit bytes together, and else appends it.
func appendJoined(groups []Group, next Group, limit int64) []Group {
	if n := len(groups); n > 0 && groups[n-1].Bytes+next.Bytes <= limit {
		g := &groups[n-1]
		g.Last, g.NextOffset, g.Bytes = next.Last, next.NextOffset, g.Bytes+next.Bytes
		return groups
	}
	return append(groups, next)
}

// smallGroupBytes is the size up to which Split keeps segments together. Otherwise those that compaction has emptied would pile up on a
// disk that stays short of space.
const smallGroupBytes = 1 << 20

// Split divides a group into its segments, for a disk that may have no room to rewrite them all at once.
func (p *Plan) Split(g Group) (parts []Group) {
	i := sort.Search(len(p.segments), func(i int) bool { return p.segments[i].First >= g.First })
	for ; i < len(p.segments) && p.segments[i].Last <= g.Last; i++ {
		parts = appendJoined(parts, p.segments[i], smallGroupBytes)
	}
	return parts
}
