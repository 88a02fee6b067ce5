// Package franz makes the franz-go clients of tests whose nodes may die at any moment.
package franz

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// NewClient is kgo.NewClient for a client that also retries the first request of a connection. By default, franz-go takes a
// connection that closes then for a missing SASL configuration, and fails the request and the records that wait for it.
func NewClient(opts ...kgo.Opt) (*kgo.Client, error) { return kgo.NewClient(retrying(opts)...) }

// NewGroupTransactSession is kgo.NewGroupTransactSession with a client like NewClient's.
func NewGroupTransactSession(opts ...kgo.Opt) (*kgo.GroupTransactSession, error) {
	return kgo.NewGroupTransactSession(retrying(opts)...)
}

// retrying also limits retries only by time. With a short backoff, franz-go's 20 retries are over before an election is.
func retrying(opts []kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.AlwaysRetryEOF(), kgo.RequestRetries(math.MaxInt32)}, opts...)
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute

// Poll waits for at most limit records, or for any number if limit is 0. If none arrives, it fails the test, which would otherwise
// wait until its whole package times out.
func Poll(t testing.TB, cl *kgo.Client, limit int) kgo.Fetches {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	fetches := cl.PollRecords(ctx, limit)
	for fetches.NumRecords() == 0 && errors.Is(fetches.Err0(), kerr.NotCoordinator) { // the member joins again by itself
		fetches = cl.PollRecords(ctx, limit)
	}
	if errors.Is(fetches.Err0(), context.DeadlineExceeded) {
		t.Fatalf("polling: got nothing for %s, want another record", hangAfter)
	}
	return fetches
}
