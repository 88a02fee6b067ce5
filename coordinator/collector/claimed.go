package collector

import (
	"context"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/objects"
)

// Claims are the keys of the claims in a store. Compare them with a state that was read after the listing.
type Claims []string

// ListClaims returns the claims of all clusters.
func ListClaims(ctx context.Context, store objects.Store) (all Claims, err error) {
	err = store.List(ctx, claimsPrefix, func(claim objects.Info) error {
		all = append(all, claim.Key)
		return nil
	})
	return all, err
}

// HasOwn reports whether one is of the cluster with this state, so that no other cluster deletes objects.
func (all Claims) HasOwn(state msg.CollectorState) bool {
	return slices.ContainsFunc(state.Claims, func(token string) bool { return slices.Contains(all, claimsPrefix+token) })
}

// Suspension returns the reason for which the collector will suspend deletion when it sees these claims, or "".
func (all Claims) Suspension(state msg.CollectorState) string {
	foreign := slices.DeleteFunc(slices.Clone(all), func(key string) bool { return indexOfClaim(state.Claims, key) >= 0 })
	if len(foreign) == 0 || state.Adopting {
		return ""
	}
	return describeForeign(foreign)
}
