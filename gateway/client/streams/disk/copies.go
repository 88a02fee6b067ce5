package disk

import (
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/troupe/troupe/gateway/client/streams"
)

// A read of Pebble costs several times as much as one of a store in memory, also if its blocks are cached. So a store that fits has a
// complete copy in memory, which serves all its reads, including those of ranges and of absent keys. A cache of single entries could serve
// neither, and would be a mere cost for large state.
//
// The copies take their memory from Pebble's cache. If they outgrow their share, the state is large and needs its blocks cached. The share
// then shrinks for good, and the largest copies are dropped. The share is half of what the write buffers leave, as the garbage
// collector doubles it.

// memoryCopy is a store of streams.InMemory.
type memoryCopy interface {
	streams.Store
	Bytes() int
}

// copies has the stores of a Storage, and bounds the memory of their copies.
type copies struct {
	cache *pebble.Cache

	mu     sync.Mutex // is held during a write to a store, and guards the fields below and store.copyBytes
	stores map[string]*store
	// used is the sum of the stores' copyBytes, and at most limit between writes. release returns it to the cache.
	used, limit int
	release     func()
}

func newCopies(cacheBytes int64) *copies {
	return &copies{cache: pebble.NewCache(cacheBytes), stores: map[string]*store{}, limit: int(cacheBytes / 4), release: func() {}}
}

// reset gives a store an empty copy.
func (c *copies) reset(s *store) {
	empty, _ := streams.InMemory().Open("") // a store in memory can't fail
	s.copy.Store(new(empty.(memoryCopy)))
	c.count(s, 0)
}

// load gives a store a copy of what it has on disk, if that fits and can be read. Otherwise a later read reports the failure.
func (c *copies) load(s *store) {
	c.reset(s)
	err := s.visit(s.appendKey(nil, ""), s.end(), func(e streams.Entry) bool {
		c.update(s, []streams.Entry{e})
		return s.copy.Load() != nil
	})
	if err != nil {
		c.drop(s)
		return
	}
	c.reserve()
}

// update applies entries to a store's copy, if it has one.
func (c *copies) update(s *store, entries []streams.Entry) {
	inMemory := s.copy.Load()
	if inMemory == nil {
		return
	}
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Key) + len(e.Value)
	}
	if bytes <= c.limit { // or the copy is dropped below
		_ = (*inMemory).Write(entries) // a store in memory can't fail
		bytes = (*inMemory).Bytes()
	}
	c.count(s, bytes)
	if c.used > c.limit {
		c.limit = int(c.cache.MaxSize() / 32)
	}
	for c.used > c.limit {
		largest := s
		for _, other := range c.stores {
			if other.copyBytes > largest.copyBytes {
				largest = other
			}
		}
		c.drop(largest)
	}
}

func (c *copies) drop(s *store) {
	s.copy.Store(nil)
	c.count(s, 0)
}

func (c *copies) count(s *store, bytes int) { c.used, s.copyBytes = c.used-s.copyBytes+bytes, bytes }

// reserve takes the memory of the copies from the cache.
func (c *copies) reserve() {
	c.release()
	c.release = c.cache.Reserve(c.used)
}

func (c *copies) close() {
	for _, s := range c.stores {
		c.drop(s)
	}
	c.release()
	c.cache.Unref()
}
