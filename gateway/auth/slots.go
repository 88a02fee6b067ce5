package auth

import (
	"context"
	"runtime"
)

// slots limit how many goroutines do something at a time. They are handed out in the order of arrival.
type slots chan struct{}

func newSlots(n int) slots { return make(slots, n) }

// newCPUSlots returns slots for computations that unauthenticated clients can cause. They leave half of the processors to the others.
func newCPUSlots() slots { return newSlots(max(1, runtime.GOMAXPROCS(0)/2)) }

// acquire waits for a slot. Its error is ctx's.
func (s slots) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s slots) release() { <-s }
