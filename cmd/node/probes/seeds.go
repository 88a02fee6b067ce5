package probes

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/coordinator/metadata"
)

// seedInterval is the interval at which a member asks the seeds that are no members which cluster they belong to.
const seedInterval = time.Minute

// Seeds looks for seeds that run a cluster of their own. Each cluster is healthy by itself, so nothing else would notice. Set its fields
// before Watch.
type Seeds struct {
	// Addresses are those of all seeds.
	Addresses []string
	// Cluster is the id of the node's own cluster.
	Cluster string
	Image   func() *metadata.Image
	// Ask describes those of the seeds that belong to another cluster.
	Ask func(ctx context.Context, seeds []string) []string
	// Sleep waits on the node's clock, or returns an error when ctx ends.
	Sleep func(ctx context.Context, d time.Duration) error
	Log   zerolog.Logger

	foreign atomic.Pointer[[]string]
}

// Watch runs until ctx ends.
func (s *Seeds) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		s.Check(ctx)
		_ = s.Sleep(ctx, seedInterval) // it fails only when ctx ends
	}
}

// Check updates the result of Foreign, and logs each change.
func (s *Seeds) Check(ctx context.Context) {
	seeds := slices.Clone(s.Addresses)
	for _, member := range s.Image().Nodes() { // also one that is down: a stranger at its address is no fault of the seeds
		seeds = slices.DeleteFunc(seeds, func(seed string) bool { return seed == endpoint.HostPort(member.Peer) })
	}
	foreign, previous := s.Ask(ctx, seeds), s.Foreign()
	if ctx.Err() != nil || slices.Equal(foreign, previous) {
		return
	}
	s.foreign.Store(&foreign)
	if len(foreign) == 0 {
		s.Log.Info().Msg("no seed belongs to another cluster any more")
		return
	}
	s.Log.Warn().Strs("seeds", foreign).Str("ours", s.Cluster).
		Msg("a seed runs a cluster of its own: see docs/deploy/clusters.md#two-clusters-instead-of-one")
}

// Foreign describes the seeds that belonged to another cluster at the last check.
func (s *Seeds) Foreign() []string {
	if found := s.foreign.Load(); found != nil {
		return *found
	}
	return nil
}
