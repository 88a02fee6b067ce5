package clock

import (
	"context"
	"time"
)

// Sleep waits until d has passed or the context has ended, and reports whether the context has lasted. It blocks, so it is not for actors.
func Sleep(ctx context.Context, c Clock, d time.Duration) bool {
	if d > 0 {
		due := make(chan struct{})
		defer c.AfterFunc(d, func() { close(due) }).Stop()
		select {
		case <-due:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// Backoff returns the pause before a retry: first after no earlier retry, twice as long after each, and at most longest.
func Backoff(first, longest time.Duration, retries int) time.Duration {
	if first > longest>>retries {
		return longest
	}
	return first << retries
}
