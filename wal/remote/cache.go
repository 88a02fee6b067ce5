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
	// pauseTime is the longest pause that is expected between a consumer's fetches. It is Kafka's default of max.poll.interval.ms.
	pauseTime = 5 * time.Minute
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
//	queued ──▶ loading ──▶ loaded ── first read, or holdTime ──▶ evictable, in the order of chooseVictim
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
	// consumed has those of the evictable blocks that were read to their end. Both lists begin with the least recently used entry.
	consumed      list.List
	consumedBytes int64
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
	// consumed is its element in Cache.consumed, or nil. usedAt is when it last moved to the back of Cache.evictable.
	consumed *list.Element
	usedAt   time.Time
	// missedAt is when a reader last found it not loaded, or zero. window is the read-ahead that has reached it, in blocks.
	missedAt time.Time
	window   int
	// download is the size of a block in the store, and 0 for other entries.
	download int64
	// requeued means that a reader has returned for it after its load was dropped.
	requeued bool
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
		found.usedAt = c.o.Now()
		c.evictable.MoveToBack(found.element)
		if found.consumed != nil {
			c.consumed.MoveToBack(found.consumed)
		}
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

// addEvictable adds an entry that needs no load.
func (c *Cache) addEvictable(series any, loaded content) {
	e := &entry{series: series, content: loaded, usedAt: c.o.Now()}
	c.add(e)
	e.element = c.evictable.PushBack(e)
	c.charge(nil, e.size)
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
	if e.consumed != nil {
		c.consumed.Remove(e.consumed)
		c.consumedBytes -= e.size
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
		c.remove(c.chooseVictim())
	}
}

// chooseVictim returns the least recently used entry, or the least recently used of the consumed blocks if these take most of the
// evictable memory. Otherwise a fast replay would evict what was loaded for a slower consumer, each time before that consumer returns.
func (c *Cache) chooseVictim() *entry {
	oldest := c.evictable.Front().Value.(*entry)
	if 2*c.consumedBytes > c.stats.Bytes-c.held && c.o.Now().Sub(oldest.usedAt) < pauseTime {
		return c.consumed.Front().Value.(*entry)
	}
	return oldest
}

// markConsumed notes that a block was read to its end, unless it has been evicted since.
func (c *Cache) markConsumed(e *entry) {
	if e.element != nil && e.consumed == nil {
		e.consumed, c.consumedBytes = c.consumed.PushBack(e), c.consumedBytes+e.size
	}
}

// release makes a held entry evictable.
func (c *Cache) release(e *entry) {
	if s := e.holder; s != nil {
		s.held, c.held = s.held-e.size, c.held-e.size
		e.holder, e.element, e.usedAt = nil, c.evictable.PushBack(e), c.o.Now()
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
		c.addEvictable(key, content{0, 1, size + entryOverhead, value})
	}
	return value, err
}
