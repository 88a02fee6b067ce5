package node

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// The first node of a cluster that has grown from one needs no seeds. If it returns with an empty disk, it founds a second cluster at the
// address that clients know, and only the calls of its former peers reveal that. It then stops serving, and leaves the rest to an operator:
// it may have acknowledged records, and the caller may be a stranger. The process stays, since a supervisor would start it again, and it
// would acknowledge more records before each next call.

// displacedStopTimeout bounds the stop of such a node.
const displacedStopTimeout = 30 * time.Second

// noteForeignCall keeps a node of another cluster that has reported its address, unless one is waiting. They repeat their reports.
func (n *Node) noteForeignCall(from peerlink.Identity) {
	select {
	case n.member.foreignCalls <- from:
	default:
	}
}

// watchForeignCalls is the last step of the start, so that a stop does not overlap it.
func (n *Node) watchForeignCalls(context.Context) error {
	if n.listeners.peer == nil || len(n.member.identity.Load().Founders) > 1 {
		return nil
	}
	n.lifetime.served.Go(func() {
		for running := n.lifetime.running; running.Err() == nil; {
			select {
			case <-running.Done():
			case from := <-n.member.foreignCalls:
				if n.isAlone() && n.network.joining.ExpectsSelfAt(running, from, n.peerAddress()) {
					n.standDown(from)
				}
			}
		}
	})
	return nil
}

func (n *Node) isAlone() bool { return len(n.image.Load().Quorum()) <= 1 }

// standDown stops all but the HTTP listener, whose /readyz has the reason.
func (n *Node) standDown(caller peerlink.Identity) {
	err := fmt.Errorf("node %d has founded a cluster of its own, but node %d of cluster %q expects its member %[1]d at this address, "+
		"%[4]s. If this node is that member, and has lost its disk, stop it, move its data directory aside, and start it with "+
		"--seeds %q. Otherwise restart it with another --peer address. See docs/deploy/clusters.md#two-clusters-instead-of-one",
		n.o.ID, caller.Node, caller.Cluster, endpoint.HostPort(n.peerAddress()), endpoint.HostPort(caller.Peer))
	n.member.displaced.Store(&err)
	n.log.Error().Err(err).Msg("this node stops serving clients")
	ctx, cancel := context.WithTimeout(context.Background(), displacedStopTimeout)
	defer cancel()
	n.stopServing(ctx)
}
