package wal

import (
	"os"
	"time"
)

// With three replicas, two thirds of what a node writes are never read there. In the page cache they would take the place of
// records that consumers do read. And the kernel needs much less time to fill pages that were just freed than to provide
// others, above all in a virtual machine.

const (
	// keptCached is how many of its newest bytes a log keeps in the page cache in any case. Consumers and the other replicas ask
	// for these first if the log's replica is elected.
	keptCached = 8 << 20
	// evictionStep is the least number of bytes that are evicted at a time.
	evictionStep = 4 << 20
	// cachedAfterRead is for how long a log evicts nothing after a consumer has read from it.
	cachedAfterRead = 5 * time.Minute
)

// eviction is what a log knows about its part of the page cache.
type eviction struct {
	cached int64     // bytes at the end of the log that were appended since it last evicted, or were kept then
	readAt time.Time // when a read was last noticed
}

// Evict drops older entries from the page cache, unless consumers read from the log. A follower calls it after its appends. It does
// not block, and most calls do nothing. Entries that are not written to the disk yet stay in the cache.
func (l *Log) Evict() {
	e := &l.eviction
	if l.tail.seg.read.Swap(false) {
		e.readAt = l.store.opts.Now()
	}
	if e.cached < keptCached+evictionStep {
		return
	}
	// After a time as the leader, there may be too much to evict at once. The kernel does that when it needs the memory.
	cached := min(e.cached, l.store.opts.SegmentBytes+keptCached+evictionStep)
	e.cached = keptCached
	if l.store.opts.Now().Sub(e.readAt) < cachedAfterRead {
		return
	}
	r := l.Reader()
	for i, newer := r.spanCount()-1, int64(0); i >= 0 && newer < cached; i-- {
		sp := r.span(i)
		if end := sp.end - max(keptCached-newer, 0); end > 0 {
			l.store.evict(sp.seg, end)
		}
		newer += sp.end
	}
}

// evict drops a segment from the page cache, up to the byte end.
func (s *Store) evict(seg *segment, end int64) {
	seg.verified.clear() // what comes from the disk has to be verified before it is sent
	s.stats.evictions.Add(1)
	s.runInBackground(func() {
		f, err := os.Open(seg.path())
		if err != nil {
			return // the file was deleted, or the kernel evicts it later
		}
		defer f.Close()
		evictPages(f, end)
	})
}
