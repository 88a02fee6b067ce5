package node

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
func (n *Node) checkClaim(ctx context.Context) error {
	if state := n.Image().Collector(); state.RestoredFrom == "" || state.Restoring && !n.o.RestoreReadOnly {
		return nil
	}
	claims, err := garbage.ListClaims(ctx, n.objects.bound)
	switch {
	case err != nil:
		return err
	case !claims.HasOwn(n.Image().Collector()):
		return errUnclaimed
	case n.o.RestoreReadOnly && !n.objects.warnedOfClaim:
		n.objects.warnedOfClaim = true
		n.log.Warn().Msg("the store accepts this cluster's writes, which --restore-read-only does not prevent: its claim suspends " +
			"deletion in a running original; after a rehearsal, stop this cluster, and run `troupe storage adopt` on the original")
	}
	return nil
}

func (s *objectStore) isUnclaimed() bool {
	failure := s.failure.Load()
	return failure != nil && errors.Is(*failure, errUnclaimed)
}

// checkDeletion implements http.ObjectStore.CheckDeletion.
func (n *Node) checkDeletion(ctx context.Context) (msg.CollectorState, error) {
	if image := n.Image(); image.Collector().Suspended != "" || image.StorageID() == "" {
		return image.Collector(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	claims, err := garbage.ListClaims(ctx, n.objects.bound)
	if err != nil {
		return msg.CollectorState{}, msg.Errorf(kerr.KafkaStorageError, "looking for the claims of other clusters: %v", err)
	}
	state := n.Image().Collector()
	state.Suspended = cmp.Or(state.Suspended, claims.Suspension(state))
	return state, nil
}
