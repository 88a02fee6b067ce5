package remote

import (
	"container/list"
	"slices"
	"sync"
	"time"
)

const (
	// holdTime is how long a loaded entry is safe from eviction if nobody reads it.
	holdTime = 2 * time.Second
	// entryOverhead is what an entry costs beside its data.
	entryOverhead = 1 << 10
	// seriesEntries is the length from which on a series evicts its own entries, since lookups scan it.
	seriesEntries = 512
)

// CacheOptions configure a Cache.
type CacheOptions struct {
	Get Get
	// Bytes bounds the entries and the loads in flight. One entry may exceed it, so that a frame of any size can be read.
	Bytes int64
	// Rate returns the bytes per second to which Get is limited, or 0. It may be nil, and must not use the cache.
	Rate func() int64
	// Go runs a job that blocks in Get. After calls f after a delay, and not before it has returned.
	Go    func(job func())
	After func(d time.Duration, f func())
	Now   func() time.Time
	// Failed reports a load that has failed in all its attempts.
	Failed func(error)
}

// Cache holds what a node has read from object storage. It is safe for concurrent use, and never makes a reader block.
//
//	queued ──▶ loading ──▶ loaded ── first read, or holdTime ──▶ evictable, least recently used first
//	           └─ held in a principal's share ─┘
//
// An entry needs no other one to be read, and is held until then. So readers advance however many compete for the memory.
type Cache struct {
	o CacheOptions
	// decoding lets one search at a time decompress batches.
	decoding sync.Mutex

	mu        sync.Mutex
	series    map[any][]*entry
	evictable list.List
	// shares are those that hold or await memory.
	shares []*share
	held   int64
	// loading is the size of the blocks in flight.
	loading int64
	stats   CacheStats
	// deferred is what unlock has to call.
	deferred []func()
}

// CacheStats are a cache's gauges and counters.
type CacheStats struct {
	Bytes  int64
	Queued int // loads that wait for memory, or for the rate limit
	// Failures counts the loads that failed, and Corrupt those of them that found an object corrupt or missing.
	Failures, Corrupt uint64
}

// NewCache returns an empty cache. It has no goroutine or timer while nobody reads.
func NewCache(o CacheOptions) *Cache { return &Cache{o: o, series: map[any][]*entry{}} }

// Stats returns the current figures.
func (c *Cache) Stats() CacheStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// content is a value that answers lookups in its series for the offsets from from up to to.
type content struct {
	from, to int64
	size     int64
	value    any
}

// entry is guarded by Cache.mu. Until it is loaded, its content has no value, and the rest is an estimate.
type entry struct {
	content
	series  any
	load    func() (content, error)
	failure error
	removed bool
	holder  *share
	element *list.Element // in Cache.evictable
	waiters []Waiter
	// missedAt is when a reader last found it not loaded, or zero. window is the read-ahead that has reached it, in blocks.
	missedAt time.Time
	window   int
	// download is the size of a block in the store, and 0 for other entries.
	download int64
}

// unlock starts the loads that have room now. Jobs and waiters are called without the mutex, as they may take it.
func (c *Cache) unlock() {
	c.startQueued()
	deferred := c.deferred
	c.deferred = nil
	c.mu.Unlock()
	for _, f := range deferred {
		f()
	}
}

// after calls f with the mutex after a delay.
func (c *Cache) after(d time.Duration, f func()) {
	c.o.After(d, func() {
		c.mu.Lock()
		defer c.unlock()
		f()
	})
}

// find returns an entry for an offset, a loaded one if possible, or nil.
func (c *Cache) find(series any, offset int64) (found *entry) {
	for _, e := range c.series[series] {
		if e.from <= offset && offset < e.to && (found == nil || e.value != nil) {
			found = e
		}
	}
	if found != nil && found.element != nil {
		c.evictable.MoveToBack(found.element)
	}
	return found
}

func (c *Cache) add(e *entry) {
	if all := c.series[e.series]; len(all) >= seriesEntries {
		if i := slices.IndexFunc(all, func(e *entry) bool { return e.element != nil }); i >= 0 {
			c.remove(all[i])
		}
	}
	c.series[e.series] = append(c.series[e.series], e)
}

// remove drops an entry that is not held.
func (c *Cache) remove(e *entry) {
	if e.removed {
		return
	}
	if e.element != nil {
		c.evictable.Remove(e.element)
		c.stats.Bytes -= e.size
	}
	c.series[e.series] = slices.DeleteFunc(c.series[e.series], func(other *entry) bool { return other == e })
	if len(c.series[e.series]) == 0 {
		delete(c.series, e.series)
	}
	e.removed, e.element, e.value, e.load = true, nil, nil, nil // timers still refer to the entry
	c.wake(e)
}

// charge counts more bytes, or fewer, and evicts what exceeds the limit. s is nil if they are not held.
func (c *Cache) charge(s *share, bytes int64) {
	if s != nil {
		s.held, c.held = s.held+bytes, c.held+bytes
	}
	c.stats.Bytes += bytes
	for c.stats.Bytes > c.o.Bytes && c.evictable.Len() > 0 {
		c.remove(c.evictable.Front().Value.(*entry))
	}
}

// release makes a held entry evictable.
func (c *Cache) release(e *entry) {
	if s := e.holder; s != nil {
		s.held, c.held = s.held-e.size, c.held-e.size
		e.holder, e.element = nil, c.evictable.PushBack(e)
	}
}

// getIndex returns a manifest, a page or a footer to a job, and calls parse unless it is cached.
func getIndex[T any](c *Cache, key any, size int64, parse func(Get) (T, error)) (T, error) {
	c.mu.Lock()
	if e := c.find(key, 0); e != nil {
		defer c.mu.Unlock()
		return e.value.(T), nil
	}
	c.mu.Unlock()
	value, err := parse(c.o.Get)
	c.mu.Lock()
	defer c.unlock()
	if err == nil && c.find(key, 0) == nil {
		e := &entry{series: key, content: content{0, 1, size + entryOverhead, value}}
		c.add(e)
		e.element = c.evictable.PushBack(e)
		c.charge(nil, e.size)
	}
	return value, err
}
