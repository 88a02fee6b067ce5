package redrive

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/fetch"
)

// A request to a coordinator or a leader is sent up to maxAttempts times, retryDelay apart, which outlasts a failover.
const maxAttempts, retryDelay = 30, 250 * time.Millisecond

// retry repeats an attempt while its error is temporary, and returns the last one.
func (t *step) retry(ctx context.Context, temporary func(error) bool, attempt func() error) error {
	for n := 1; ; n++ {
		err := attempt()
		if !temporary(err) || t.onlyCounts || n == maxAttempts || !clock.Sleep(ctx, t.broker.Admin().Clock, retryDelay) {
			return err
		}
	}
}

// isFailover reports whether a request has failed because a leader or a coordinator changes.
func isFailover(err error) bool {
	return fetch.IsLeaderChange(err) || errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) ||
		errors.Is(err, kerr.CoordinatorLoadInProgress)
}
