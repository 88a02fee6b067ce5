package wal

import (
	"sort"
	"sync"
	"time"
)

// verified holds the byte ranges of a segment that were verified recently and may be sent without verifying them again.
// It is empty when the segment is opened, and is cleared when the oldest range is older than verifiedFor, because
// stored data may become corrupt. It is safe for concurrent use.
type verified struct {
	mu     sync.Mutex
	since  time.Time   // time of the oldest range
	ranges []byteRange // sorted, disjoint, at most maxVerified
}

type byteRange struct{ from, to int64 }

const (
	// verifiedFor is how long data is sent without another verification after it was written or verified. Within so
	// short a time, it comes from the page cache, or from a disk that had it intact minutes ago.
	verifiedFor = 5 * time.Minute
	// maxVerified limits the ranges of a segment. Each consumer that reads forward needs one.
	maxVerified = 16
)

// add records that the bytes from from to to are intact.
func (v *verified) add(from, to int64, now time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.stale(now) || len(v.ranges) == 0 {
		v.since, v.ranges = now, v.ranges[:0]
	}
	i := sort.Search(len(v.ranges), func(i int) bool { return v.ranges[i].to >= from })
	j := i
	for ; j < len(v.ranges) && v.ranges[j].from <= to; j++ {
		from, to = min(from, v.ranges[j].from), max(to, v.ranges[j].to)
	}
	switch {
	case j > i:
		v.ranges[i] = byteRange{from, to}
		v.ranges = append(v.ranges[:i+1], v.ranges[j:]...)
	case len(v.ranges) < maxVerified:
		v.ranges = append(v.ranges, byteRange{})
		copy(v.ranges[i+1:], v.ranges[i:])
		v.ranges[i] = byteRange{from, to}
	default:
		v.since, v.ranges = now, append(v.ranges[:0], byteRange{from, to})
	}
}

// covers reports whether all bytes from from to to were verified recently.
func (v *verified) covers(from, to int64, now time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.stale(now) {
		return false
	}
	i := sort.Search(len(v.ranges), func(i int) bool { return v.ranges[i].to >= to })
	return i < len(v.ranges) && v.ranges[i].from <= from
}

// clear removes all ranges, because damage was found in the segment, or it was evicted from the page cache.
func (v *verified) clear() {
	v.mu.Lock()
	v.ranges = v.ranges[:0]
	v.mu.Unlock()
}

// stale must be called with v.mu held. If the clock was set back, the ranges are stale as well.
func (v *verified) stale(now time.Time) bool {
	age := now.Sub(v.since)
	return age < 0 || age > verifiedFor
}
