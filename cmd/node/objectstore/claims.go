package objectstore

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	garbage "github.com/troupe/troupe/coordinator/collector"
)

var errUnclaimed = errors.New("the restored cluster has no claim in the store, so a running original may delete objects that it needs")

// checkClaim returns errUnclaimed while nothing protects the objects of a restored cluster. A restore that waits for its claim reports
// that itself.
func (a *Access) checkClaim(ctx context.Context) error {
	if state := a.o.Image().Collector(); state.RestoredFrom == "" || state.Restoring && !a.o.RestoreReadOnly {
		return nil
	}
	claims, err := garbage.ListClaims(ctx, a.Bound)
	switch {
	case err != nil:
		return err
	case !claims.HasOwn(a.o.Image().Collector()):
		return errUnclaimed
	}
	return nil
}

// IsUnclaimed reports whether the last check has found no claim of this cluster, which was restored.
func (a *Access) IsUnclaimed() bool {
	failure := a.failure.Load()
	return failure != nil && errors.Is(*failure, errUnclaimed)
}

// CheckDeletion returns the collector's state, with the reason if the claims in the store suspend deletion.
func (a *Access) CheckDeletion(ctx context.Context) (msg.CollectorState, error) {
	if image := a.o.Image(); image.Collector().Suspended != "" || image.StorageID() == "" {
		return image.Collector(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	claims, err := garbage.ListClaims(ctx, a.Bound)
	if err != nil {
		return msg.CollectorState{}, msg.Errorf(kerr.KafkaStorageError, "looking for the claims of other clusters: %v", err)
	}
	state := a.o.Image().Collector()
	state.Suspended = cmp.Or(state.Suspended, claims.Suspension(state))
	return state, nil
}
