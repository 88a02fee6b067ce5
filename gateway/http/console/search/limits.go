package search

import (
	"context"
	"net/netip"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxSearches limits how many searches one principal runs at the same time. All principals share twice as many.
	maxSearches = 64
	// maxOwnSearches limits those from one address, so that others with the same principal can search, too.
	maxOwnSearches = 16
	// maxReading limits how many batches are fetched and looked at for one principal at the same time. All principals share twice as many.
	maxReading = 8
	// maxLanes is that limit for one search.
	maxLanes = 4
)

// Limits is what searches share. Those that wait get their turn in order.
type Limits struct {
	memory, searches, reading *budget.Budget

	mu  sync.Mutex
	own map[searcher]int
}

// searcher is a principal at an address.
type searcher struct {
	principal auth.Principal
	address   netip.Addr
}

// NewLimits returns the Limits for a node. Nil memory has no limit.
func NewLimits(memory *budget.Budget) *Limits {
	return &Limits{memory: memory, searches: budget.New(2 * maxSearches), reading: budget.New(2 * maxReading), own: map[searcher]int{}}
}

// begin reports whether a client may search now. Then end must be called after the search.
func (l *Limits) begin(client auth.Client) (end func(), ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	who, slot := searcher{client.Principal, client.Address}, l.searches.For(client.Principal)
	if l.own[who] == maxOwnSearches || !slot.TryGrow(1) {
		return nil, false
	}
	l.own[who]++
	return func() {
		slot.Release()
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.own[who]--; l.own[who] == 0 {
			delete(l.own, who)
		}
	}, true
}

// turn waits until one of a search's lanes may read.
func (l *Limits) turn(ctx context.Context, of auth.Principal, own *semaphore.Weighted) (done func(), err error) {
	if err := own.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	slot := l.reading.For(of)
	if !slot.Grow(ctx.Done(), 1) {
		own.Release(1)
		return nil, ctx.Err()
	}
	return func() { slot.Release(); own.Release(1) }, nil
}

// reserveRoom returns how many bytes of records each of n lanes may hold, and reserves twice that, as each may exceed it by a record.
// It leaves at least as much for the client's other requests. It never waits: the lanes wait for memory while the search holds this.
func reserveRoom(kept *budget.Reservation, n int) int {
	for room := min(max(heldBytes/max(n, 1), minHeld), maxHeld); room > scarceHeld; room /= 2 {
		if need := 2 * room * n; kept.TryGrow(2 * need) {
			kept.Shrink(need)
			return room
		}
	}
	return scarceHeld
}
