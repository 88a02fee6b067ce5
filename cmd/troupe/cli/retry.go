package cli

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
)

const RetryBackoff = 250 * time.Millisecond

// Retried repeats a read while it fails because of a failover, and starts no attempt after limit. franz-go gives up at a refused
// connection, although the dead node stays in the metadata until it is fenced. If ctx ends an attempt, the one before is returned.
func Retried[T any](ctx context.Context, limit time.Duration, read func() (T, error)) (T, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	result, err := read()
	for IsFailover(err) {
		if !clock.Sleep(limited, clock.System(), RetryBackoff) {
			return result, err
		}
		next, nextErr := read()
		if nextErr != nil && ctx.Err() != nil {
			break
		}
		result, err = next, nextErr
	}
	return result, err
}

// IsFailover reports whether a request went to a node that is down, or that is not the leader or coordinator now.
func IsFailover(err error) bool {
	if parts, ok := errors.AsType[*kadm.ShardErrors](err); ok {
		return slices.ContainsFunc(parts.Errs, func(part kadm.ShardError) bool {
			_, responded := errors.AsType[*kerr.Error](part.Err)
			return !responded || IsFailover(part.Err)
		})
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return slices.Contains([]*kerr.Error{kerr.NotLeaderForPartition, kerr.NotCoordinator, kerr.CoordinatorNotAvailable,
			kerr.CoordinatorLoadInProgress}, code)
	}
	_, network := errors.AsType[*net.OpError](err)
	return network || err != nil && kgo.IsRetryableBrokerErr(err)
}
