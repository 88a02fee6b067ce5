package client

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// failoverCodes are the errors of a partition or a group whose leader or coordinator changes.
var failoverCodes = []*kerr.Error{kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable, kerr.FencedLeaderEpoch,
	kerr.UnknownLeaderEpoch, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator}

// isFailover includes requests without a response, as metadata names a dead node for a while.
func isFailover(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return slices.Contains(failoverCodes, code)
	}
	return err != nil && !errors.Is(err, kgo.ErrClientClosed) && !errors.Is(err, ErrClosed)
}

// awaitFailover repeats a lookup while its leader or coordinator is missing or can't be reached, for which franz-go does not
// wait. At ctx's deadline it returns the failover's error, which names the cause.
func awaitFailover[T any](ctx context.Context, a *kafkaAdmin, lookUp func() (T, error)) (T, error) {
	found, err := lookUp()
	for isFailover(err) && ctx.Err() == nil {
		a.franz.ForceMetadataRefresh()
		if a.cfg.sleep(ctx, metadataMinAge) != nil {
			break
		}
		failover := err
		if found, err = lookUp(); err != nil && ctx.Err() != nil {
			err = failover
		}
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		err = ctx.Err()
	}
	return found, err
}
