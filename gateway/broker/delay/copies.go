package delay

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

const (
	// ahead is how long before its due time a record is read. A plan is made every half of it, which leaves the other half for reading.
	// Records that are due together can be anywhere in the log, so each plan may have to read all of it.
	ahead = 4 * time.Second
	// copyOverhead is roughly the memory of a copy besides its bytes, and headerOverhead that of each header.
	copyOverhead, headerOverhead = 160, 40
	// leastRead is the size of a read for a single record, and nearOffsets the distance up to which one read serves several.
	leastRead, nearOffsets = 16 << 10, 256
)

// copies holds the records that are due soon, as they will be delivered.
type copies struct {
	byOffset map[int64]record.Record
	// bytes counts those in byOffset, and planned those in missing. Together they stay within limit.
	bytes, planned, limit int
	// missing are the records that the last plan still has to read, by offset.
	missing []schedule.Entry
	// plannedAt is the time of that plan. cut means that limit has kept records out of it.
	plannedAt time.Time
	cut       bool
}

func (c *copies) hasRoom(e schedule.Entry) bool {
	if len(c.missing) == 0 {
		c.planned = 0
	}
	return c.bytes+c.planned+e.Size+copyOverhead <= c.limit
}

// isLarge reports whether a record has to be delivered without being read ahead (large.go). The limit may have shrunk since the plan.
func (c *copies) isLarge(e schedule.Entry) bool {
	if e.Size+copyOverhead <= c.limit {
		return false
	}
	_, kept := c.byOffset[e.Offset]
	return !kept && !slices.Contains(c.missing, e)
}

// isReady reports whether a round can begin with a record.
func (c *copies) isReady(e schedule.Entry) bool {
	_, kept := c.byOffset[e.Offset]
	return kept || c.isLarge(e)
}

// countCopiedHeaders returns how many headers the copy of a record has.
func countCopiedHeaders(r *record.Record) (n int) {
	for _, h := range r.Headers {
		if !due.StagingOnly(h.Key) {
			n++
		}
	}
	return n
}

// memoryOf returns the Size of a record's entry.
func memoryOf(r *record.Record) int {
	return rules.CopySize(r) + countCopiedHeaders(r)*headerOverhead
}

// copyOf returns a record as it will be delivered, without the memory of its batch.
func copyOf(r *record.Record) record.Record {
	kept := record.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Headers: make([]record.Header, 0, countCopiedHeaders(r))}
	for _, h := range r.Headers {
		if !due.StagingOnly(h.Key) {
			kept.Headers = append(kept.Headers, record.Header{Key: string([]byte(h.Key)), Value: bytes.Clone(h.Value)})
		}
	}
	return kept
}

// add keeps the copy of a record.
func (c *copies) add(r *record.Record) {
	if c.byOffset == nil {
		c.byOffset = map[int64]record.Record{}
	}
	c.byOffset[r.Offset] = copyOf(r)
	c.bytes += memoryOf(r) + copyOverhead
}

func (c *copies) remove(e schedule.Entry) {
	delete(c.byOffset, e.Offset)
	if c.bytes -= e.Size + copyOverhead; len(c.byOffset) == 0 {
		c.byOffset = nil
	}
}

// stale reports whether a new plan is needed. It never replaces one that is still being read, so that each makes progress.
func (c *copies) stale(s *schedule.Schedule, now time.Time) bool {
	next, found := s.Next()
	if !found || len(c.missing) > 0 || next.Due >= now.Add(ahead).UnixMilli() {
		return false
	}
	return !c.isReady(next) || now.Sub(c.plannedAt) >= ahead/2 || c.cut && c.bytes < c.limit/2
}

// plan chooses the next records that fit into the limit, and drops all others.
func (c *copies) plan(s *schedule.Schedule, now time.Time) {
	kept := make(map[int64]record.Record, len(c.byOffset))
	c.bytes, c.planned, c.missing, c.plannedAt, c.cut = 0, 0, nil, now, false
	s.Upcoming(now.Add(ahead).UnixMilli(), func(e schedule.Entry) bool {
		if e.Size+copyOverhead > c.limit {
			return true
		}
		if c.cut = !c.hasRoom(e); c.cut {
			return false
		}
		if r, ready := c.byOffset[e.Offset]; ready {
			kept[e.Offset], c.bytes = r, c.bytes+e.Size+copyOverhead
		} else {
			c.missing, c.planned = append(c.missing, e), c.planned+e.Size+copyOverhead
		}
		return true
	})
	c.byOffset = kept
	slices.SortFunc(c.missing, func(a, b schedule.Entry) int { return cmp.Compare(a.Offset, b.Offset) })
}

// nextRead returns how many bytes to read at the first missing record.
func (c *copies) nextRead() int {
	if len(c.missing) > 1 && c.missing[1].Offset-c.missing[0].Offset <= nearOffsets {
		return readBytes
	}
	return leastRead
}
