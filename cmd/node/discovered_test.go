package node

import (
	"context"
	"sync"
	"testing"

	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
)

func TestNodesFindTheirClusterAtDiscoveredAddresses(t *testing.T) {
	t.Parallel()
	addresses := ports.Free(t, 6)
	old, current, outdatedSeed := addresses[:2], addresses[2:5], addresses[5:]
	dirs := []string{scratch.Dir(t), scratch.Dir(t), scratch.Dir(t)}
	run := func(peers []string, change func(*Options)) {
		ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
		defer cancel()
		var starts sync.WaitGroup
		nodes := make([]*Node, len(peers))
		for i, peer := range peers {
			o := options(t, dirs[i])
			o.ID, o.Peer, o.Routes = int32(i+1), peer, "127.0.0.1:0"
			change(&o)
			starts.Go(func() {
				var err error
				if nodes[i], err = Start(ctx, o); err != nil {
					t.Errorf("node %d: got %v, want it to start", o.ID, err)
				}
			})
		}
		starts.Wait()
		for _, n := range nodes {
			if n != nil {
				starts.Go(func() { stop(t, n) })
			}
		}
		starts.Wait()
	}
	run(old, func(o *Options) { o.Seeds = old })
	run(current, func(o *Options) { o.Seeds, o.Discovered = outdatedSeed, func() []string { return current } }) // the third is empty
}
