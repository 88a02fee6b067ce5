package schemaclient

import (
	"container/list"
	"context"
	"sync"
)

// cacheEntries is the capacity of a Cache, and that of Confluent's clients.
const cacheEntries = 1000

// Cache keeps the values that were used last. Its zero value is empty, and it is safe for concurrent use.
type Cache[K comparable, V any] struct {
	mu      sync.Mutex
	byKey   map[K]*list.Element
	used    list.List // of entry, the latest first
	loading map[K]chan struct{}
}

type entry[K comparable, V any] struct {
	key   K
	value V
}

// Get returns the value of a key, and calls load if it is missing. Calls for the same key wait for that. Errors are neither kept nor
// shared, since they may stem from the caller's context.
func (c *Cache[K, V]) Get(ctx context.Context, key K, load func() (V, error)) (value V, err error) {
	c.mu.Lock()
	for c.loading[key] != nil {
		done := c.loading[key]
		c.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
			return value, ctx.Err()
		}
		c.mu.Lock()
	}
	if at := c.byKey[key]; at != nil {
		c.used.MoveToFront(at)
		c.mu.Unlock()
		return at.Value.(entry[K, V]).value, nil
	}
	if c.byKey == nil {
		c.byKey, c.loading = map[K]*list.Element{}, map[K]chan struct{}{}
	}
	c.loading[key] = make(chan struct{})
	c.mu.Unlock()
	defer c.endLoading(key)
	if value, err = load(); err == nil {
		c.put(key, value)
	}
	return value, err
}

func (c *Cache[K, V]) endLoading(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.loading[key])
	delete(c.loading, key)
}

func (c *Cache[K, V]) put(key K, value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey[key] = c.used.PushFront(entry[K, V]{key, value})
	if c.used.Len() > cacheEntries {
		delete(c.byKey, c.used.Remove(c.used.Back()).(entry[K, V]).key)
	}
}
