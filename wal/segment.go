package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"path/filepath"
	"sort"
	"sync/atomic"
	"time"
)

// segment is one file of a log. Its content is described by spans, of which readers hold copies. The segment itself
// changes only if TruncateBack cuts it. It is never written again after that.
type segment struct {
	dir     string
	number  uint64        // its name
	first   uint64        // index of its first entry
	base    int64         // offset of its first record
	created int64         // milliseconds
	sum     atomic.Uint32 // checksum once it is sealed, or 0 if it is unknown (spanBuilder.checksum)
	// rewritten is set if records were removed from the segment (replace.go). The indexes of its entries are then unknown,
	// and there are gaps between their offsets.
	rewritten bool
	replaced  atomic.Bool // another segment has taken its place
	closed    atomic.Bool // its log was closed, so no descriptor is kept for it
	read      atomic.Bool // a consumer has read from the log while this was its tail (evict.go)
	// valid is the length of the readable part. It is unlimited until the file is cut or removed.
	valid atomic.Int64
	// verified holds the ranges that readers may send without verifying them again.
	verified verified
	// buffer holds the entries that the file lacks so far.
	buffer writeBuffer
}

func newSegment(dir string, number, first uint64, base int64, created time.Time) *segment {
	s := &segment{dir: dir, number: number, first: first, base: base, created: created.UnixMilli()}
	s.valid.Store(math.MaxInt64)
	return s
}

func (s *segment) createdAt() time.Time { return time.UnixMilli(s.created) }

// name returns the file's name. tidwall/wal ignores those of rewritten segments.
func (s *segment) name() string {
	if s.rewritten {
		return fmt.Sprintf("%s-%08x", segmentName(s.number), s.sum.Load())
	}
	return segmentName(s.number)
}

func (s *segment) path() string        { return filepath.Join(s.dir, s.name()) }
func (s *segment) indexPath() string   { return s.path() + indexSuffix }
func (s *segment) abortedPath() string { return s.path() + abortedSuffix }

// span is the content of a segment at one point in time. It is immutable. The entries are contiguous from byte 0 to
// end. They have the indexes from seg.first to last and the offsets from seg.base to next, unless the segment was
// rewritten.
type span struct {
	seg   *segment
	end   int64  // bytes
	last  uint64 // index of the last entry; seg.first-1 if there is none
	next  int64  // offset after the last record
	maxTS int64  // greatest timestamp in milliseconds, or -1 without records
	// points are in memory for tails and damaged segments. For other segments, pointsOf reads them from the sidecar.
	points []point
	// recent has a point for each of the last entries of a tail, which is what caught-up consumers read.
	recent []point
}

// point is an element of the sparse index: the position of one entry.
type point struct {
	index uint64
	pos   int64
	base  int64  // base offset of the entry's frame
	term  uint64 // of the frame
	maxTS int64  // greatest timestamp before the entry in this segment, or -1
}

// pointEvery is the approximate number of bytes between two points. The first entry of a segment and the first one of
// each term always have a point.
const pointEvery = 64 << 10

// pointAtIndex returns the last point at or before index.
func pointAtIndex(points []point, index uint64) point {
	i := sort.Search(len(points), func(i int) bool { return points[i].index > index })
	return points[max(i-1, 0)]
}

// pointAtOffset returns the last point whose frame starts at or before offset.
func pointAtOffset(points []point, offset int64) point {
	i := sort.Search(len(points), func(i int) bool { return points[i].base > offset })
	return points[max(i-1, 0)]
}

// pointBeforeTime returns the last point before which all records are older than ts.
func pointBeforeTime(points []point, ts int64) point {
	i := sort.Search(len(points), func(i int) bool { return points[i].maxTS >= ts })
	return points[max(i-1, 0)]
}

// recentEntries is the minimum length of a span's recent list, once there are that many entries. The maximum is twice
// that.
const recentEntries = 64

// startPoint returns the point from which to read for offset.
func (s *Store) startPoint(sp *span, offset int64) (point, error) {
	if len(sp.recent) > 0 && sp.recent[0].base <= offset {
		return pointAtOffset(sp.recent, offset), nil
	}
	points, err := s.pointsOf(sp)
	if err != nil {
		return point{}, err
	}
	return pointAtOffset(points, offset), nil
}

// termStart is the start of a term in a log.
type termStart struct {
	term   uint64
	index  uint64
	offset int64
}

// appendTerms appends those of more that are later than all terms before them.
func appendTerms(terms []termStart, more ...termStart) []termStart {
	for _, t := range more {
		if n := len(terms); n == 0 || terms[n-1].term < t.term {
			terms = append(terms, t)
		}
	}
	return terms
}

// spanBuilder is the span of a segment that is being written, with the counters for its index.
type spanBuilder struct {
	span
	sincePoint int64 // bytes since the last point
	lastTerm   uint64
	sum        uint32 // of the entries' checksums
	hasSum     bool   // sum covers all entries
}

// checksum returns the checksum of all entries, which is the CRC-32C of their own checksums in order. It is 0 if the
// segment was not built from its start. That of a rewritten segment includes the index of its last entry, since two of them
// may have the same content and cover different entries.
func (g *spanBuilder) checksum() uint32 {
	if !g.hasSum {
		return 0
	}
	sum := g.sum
	if g.seg.rewritten {
		sum = crc32.Update(sum, castagnoli, binary.BigEndian.AppendUint64(nil, g.last))
	}
	return max(sum, 1)
}

// add adds an entry of size bytes. f may be just the frame's header.
func (g *spanBuilder) add(f Frame, size int64) {
	p := point{g.last + 1, g.end, f.BaseOffset(), f.Term(), g.maxTS}
	if len(g.points) == 0 || f.Term() != g.lastTerm || g.sincePoint >= pointEvery {
		g.points = append(g.points, p)
		g.sincePoint = 0
	}
	if len(g.recent) == 2*recentEntries { // readers share the old array
		g.recent = append(make([]point, 0, 2*recentEntries), g.recent[recentEntries:]...)
	}
	g.recent = append(g.recent, p)
	g.lastTerm = f.Term()
	g.sum = crc32.Update(g.sum, castagnoli, f[4:8])
	g.last++
	g.end += size
	g.sincePoint += size
	g.next = f.NextOffset()
	if f.Kind() == KindRecords {
		g.maxTS = max(g.maxTS, f.MaxTimestamp())
	}
}

// newSpanBuilder returns the span of an empty segment.
func newSpanBuilder(seg *segment, lastTerm uint64) spanBuilder {
	return spanBuilder{span: span{seg: seg, last: seg.first - 1, next: seg.base, maxTS: -1}, lastTerm: lastTerm, hasSum: true}
}
