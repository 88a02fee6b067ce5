package remote

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe/troupe/wal/objects"
)

const (
	// A load makes loadAttempts, with a growing multiple of retryDelay between them. Readers then get its error for failureTime.
	// This is for what the store has not retried itself, such as bytes that fail their checksum.
	loadAttempts = 3
	retryDelay   = 100 * time.Millisecond
	failureTime  = time.Second
	// queuedLoads bounds a principal's loads that wait for memory. One that nobody has wanted for abandonTime is dropped, but
	// only once: a consumer that pauses between its fetches would otherwise lose every turn.
	queuedLoads = 1024
	abandonTime = time.Second
	// flightSeconds is how long a rate limit may take for the blocks in flight.
	flightSeconds = 2
)

// Waiter is a reader that waits for a load. Its methods must not block, nor use the cache.
type Waiter interface {
	Wake()
	Expired() bool
}

// Miss means that a read has to be repeated later.
type Miss struct {
	// Failure is why the last load has failed, or nil while one is under way.
	Failure error

	cache *Cache
	entry *entry // nil if the queue was full
}

// Notify wakes w when the load has ended, or when a failed one may be repeated.
func (m *Miss) Notify(w Waiter) {
	c, e := m.cache, m.entry
	c.mu.Lock()
	defer c.unlock()
	switch {
	case e == nil:
		c.o.After(retryDelay, w.Wake)
	case e.removed || e.value != nil || e.failure != nil && m.Failure == nil:
		c.deferred = append(c.deferred, w.Wake)
	default:
		if len(e.waiters) == cap(e.waiters) {
			e.waiters = slices.DeleteFunc(e.waiters, Waiter.Expired)
		}
		e.waiters = append(e.waiters, w)
	}
}

func (c *Cache) wake(e *entry) {
	for _, w := range e.waiters {
		c.deferred = append(c.deferred, w.Wake)
	}
	e.waiters = nil
}

// share is a principal's part of the cache: at most half of what the others don't hold.
type share struct {
	principal string
	held      int64
	queue     []*entry
}

func (c *Cache) shareOf(principal string) *share {
	for _, s := range c.shares {
		if s.principal == principal {
			return s
		}
	}
	s := &share{principal: principal}
	c.shares = append(c.shares, s)
	return s
}

func (c *Cache) limitOf(s *share) int64 { return (c.o.Bytes - c.held + s.held) / 2 }

// loadSize is what an entry holds while it is loaded. The minimum covers a job's buffers, and bounds the number of requests.
func (e *entry) loadSize() int64 { return max(e.size, blockSize) }

// droppedSeries has an entry without a value for each load of a series that was dropped from its queue.
type droppedSeries struct{ series any }

// enqueue has a new entry loaded for a reader that needs it now.
func (c *Cache) enqueue(principal string, e *entry) *Miss {
	s := c.shareOf(principal)
	if len(s.queue) >= queuedLoads {
		return &Miss{cache: c}
	}
	if dropped := c.find(droppedSeries{e.series}, e.from); dropped != nil {
		c.remove(dropped)
		e.requeued = true
	}
	c.add(e)
	s.queue = append(s.queue, e)
	c.stats.Queued++
	return c.use(e)
}

// use returns nil if the entry's value can be read.
func (c *Cache) use(e *entry) *Miss {
	if e.value == nil {
		e.missedAt = c.o.Now()
		return &Miss{e.failure, c, e}
	}
	c.release(e)
	return nil
}

// isSaturated reports whether further blocks would only wait for the rate limit. That serves requests in their order, so searches,
// uploads and all other readers would wait behind them.
func (c *Cache) isSaturated() bool {
	if c.o.Rate == nil || c.loading <= blockSize {
		return false
	}
	rate := c.o.Rate()
	return rate > 0 && c.loading/flightSeconds >= rate
}

// prefetch loads a new entry, if that leaves a quarter of the share to readers that wait.
func (c *Cache) prefetch(principal string, e *entry) bool {
	s := c.shareOf(principal)
	if len(s.queue) > 0 || s.held+e.loadSize() > c.limitOf(s)*3/4 || e.download > 0 && c.isSaturated() {
		return false
	}
	c.add(e)
	c.start(s, e)
	return true
}

// dequeue returns the next load of a share if it may start, or nil. Those that the rate limit holds back are overtaken.
func (c *Cache) dequeue(s *share) *entry {
	saturated := len(s.queue) > 0 && c.isSaturated()
	i := slices.IndexFunc(s.queue, func(e *entry) bool { return !saturated || e.download == 0 })
	if i < 0 {
		return nil
	}
	e := s.queue[i]
	if s.held+e.loadSize() > c.limitOf(s) && (s.held > 0 || c.held >= c.o.Bytes) {
		return nil
	}
	s.queue = slices.Delete(s.queue, i, i+1)
	c.stats.Queued--
	return e
}

func (c *Cache) startQueued() {
	var served []*share
	c.shares = slices.DeleteFunc(c.shares, func(s *share) bool {
		before := s.held
		for e := c.dequeue(s); e != nil; e = c.dequeue(s) {
			e.waiters = slices.DeleteFunc(e.waiters, Waiter.Expired)
			if len(e.waiters) == 0 && !e.requeued && c.o.Now().Sub(e.missedAt) > abandonTime {
				c.remove(e)
				c.addEvictable(droppedSeries{e.series}, content{from: e.from, to: e.to, size: entryOverhead})
			} else {
				c.start(s, e)
			}
		}
		if s.held > before {
			served = append(served, s)
		}
		return s.held > before || s.held == 0 && len(s.queue) == 0
	})
	c.shares = append(c.shares, served...) // principals take turns
}

func (c *Cache) start(s *share, e *entry) {
	e.holder, e.size, c.loading = s, e.loadSize(), c.loading+e.download
	c.charge(s, e.size)
	c.attempt(e, 1)
}

func (c *Cache) attempt(e *entry, number int) {
	load := e.load
	job := func() {
		loaded, err := load()
		c.mu.Lock()
		defer c.unlock()
		switch {
		case err == nil:
			c.finish(e, loaded)
			c.after(holdTime, func() { c.release(e) })
		case number < loadAttempts && !errors.Is(err, objects.ErrUnavailable):
			c.after(time.Duration(number)*retryDelay, func() { c.attempt(e, number+1) })
		default:
			c.fail(e, err)
		}
	}
	c.deferred = append(c.deferred, func() { c.o.Go(job) })
}

func (c *Cache) finish(e *entry, loaded content) {
	loaded.size += entryOverhead
	c.charge(e.holder, loaded.size-e.size)
	e.content, e.load, c.loading = loaded, nil, c.loading-e.download
	c.wake(e)
}

func (c *Cache) fail(e *entry, err error) {
	e.failure = err
	c.finish(e, content{from: e.from, to: e.to})
	c.release(e)
	c.after(failureTime, func() { c.remove(e) })
	c.stats.Failures++
	if IsLost(err) {
		c.stats.Corrupt++
		c.forgetObjectOf(e)
	}
	c.deferred = append(c.deferred, func() { c.o.Failed(err) })
}

// IsLost reports whether an error means that an object is corrupt or missing, and not that the store is unavailable.
func IsLost(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, objects.ErrNotFound) || errors.Is(err, objects.ErrShort)
}
