package node

import (
	"context"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/network/endpoint"
)

// seedInterval is the interval at which a member asks the seeds that are no members which cluster they belong to.
const seedInterval = time.Minute

// watchSeeds looks for seeds that run a cluster of their own. Each cluster is healthy by itself, so nothing else would notice.
func (n *Node) watchSeeds(context.Context) error {
	if len(n.o.Seeds) == 0 {
		return nil
	}
	n.lifetime.served.Go(func() {
		for ctx := n.lifetime.running; ctx.Err() == nil; {
			n.checkSeeds(ctx)
			_ = n.sleep(ctx, seedInterval) // it fails only when ctx ends
		}
	})
	return nil
}

// checkSeeds updates network.foreignSeeds, and logs each change.
func (n *Node) checkSeeds(ctx context.Context) {
	seeds := n.seeds()
	for _, member := range n.image.Load().Nodes() { // also one that is down: a stranger at its address is no fault of the seeds
		seeds = slices.DeleteFunc(seeds, func(seed string) bool { return seed == endpoint.HostPort(member.Peer) })
	}
	foreign, previous := n.network.joining.ForeignSeeds(ctx, seeds), n.foreignSeeds()
	if ctx.Err() != nil || slices.Equal(foreign, previous) {
		return
	}
	n.network.foreignSeeds.Store(&foreign)
	if len(foreign) == 0 {
		n.log.Info().Msg("no seed belongs to another cluster any more")
		return
	}
	n.log.Warn().Strs("seeds", foreign).Str("ours", n.ClusterID()).
		Msg("a seed runs a cluster of its own: see docs/deploy/clusters.md#two-clusters-instead-of-one")
}

// foreignSeeds describes the seeds that belonged to another cluster at the last check.
func (n *Node) foreignSeeds() []string {
	if found := n.network.foreignSeeds.Load(); found != nil {
		return *found
	}
	return nil
}
