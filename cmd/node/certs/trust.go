package certs

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// checkInterval is the pause between two checks, and the deadline of each request to another node.
const checkInterval = 2 * time.Second

// rejections are the nodes to which new connections fail for their certificates, and the reason for each.
type rejections struct {
	peers   []msg.NodeID
	reasons []string
}

// Trust tries reloaded certificates on each other node, until the two accept each other. Files can be valid by themselves and have a CA
// that the others lack. The zero value has found nothing.
type Trust struct{ found atomic.Pointer[rejections] }

// TrustOptions configure Trust.Watch.
type TrustOptions struct {
	// Store has the certificates for connections between nodes.
	Store *certificates.Store
	Peers func() []peerlink.PeerStatus
	// Handshake sends a request to a node over a new connection.
	Handshake func(context.Context, msg.NodeID) error
	// Sleep waits on the node's clock, or returns an error when ctx ends.
	Sleep func(ctx context.Context, d time.Duration) error
	Log   zerolog.Logger
}

// Faults returns why the node would not start again, or not rejoin the others, with the files of a set. peers are the nodes that reject
// it or that it rejects, unless its files have a fault by themselves. It does not block.
func (t *Trust) Faults(of *Set) (faults []string, peers []msg.NodeID) {
	faults, rejected := of.Faults(), t.found.Load()
	if rejected == nil {
		return faults, nil
	}
	if len(faults) == 0 {
		peers = rejected.peers
	}
	return append(faults, rejected.reasons...), peers
}

// Watch runs until ctx ends.
func (t *Trust) Watch(ctx context.Context, o TrustOptions) {
	try := func(node msg.NodeID) error {
		ctx, cancel := context.WithTimeout(ctx, checkInterval)
		defer cancel()
		return o.Handshake(ctx, node)
	}
	accepted := map[msg.NodeID]uint64{} // the store's Reloads at the last success
	rejected := map[msg.NodeID]string{}
	for o.Sleep(ctx, checkInterval) == nil {
		var found rejections
		reloads := o.Store.Reloads()
		for _, p := range o.Peers() {
			if accepted[p.Node] == reloads {
				continue
			}
			switch err := try(p.Node); {
			case err == nil:
				accepted[p.Node] = reloads
				delete(rejected, p.Node)
			case peerlink.IsRefusal(err):
				if rejected[p.Node] == "" {
					o.Log.Error().Err(err).Int32("peer", p.Node).
						Msg("with the reloaded certificates, new connections to a node fail: put the CAs of both nodes into both CA files")
				}
				rejected[p.Node] = fmt.Sprintf("with the reloaded certificates, new connections to node %d fail: %v", p.Node, err)
			}
			if rejected[p.Node] != "" {
				found.peers, found.reasons = append(found.peers, p.Node), append(found.reasons, rejected[p.Node])
			}
		}
		t.found.Store(&found)
	}
}
