package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// trustInterval is the pause between two rounds of watchTrust, and the deadline of each request.
const trustInterval = 2 * time.Second

// rejections are the nodes to which new connections fail for their certificates, and the reason for each.
type rejections struct {
	peers   []msg.NodeID
	reasons []string
}

// certificateFaults returns why the node would not start again, or not rejoin the others, with the certificate files that it has now.
// peers are the nodes that reject it or that it rejects, unless its files have a fault by themselves. It does not block.
func (n *Node) certificateFaults() (faults []string, peers []msg.NodeID) {
	for _, store := range n.allCertificates() {
		if fault := store.Fault(); fault != "" && !slices.Contains(faults, fault) { // listeners may share files
			faults = append(faults, fault)
		}
	}
	rejected := n.network.rejections.Load()
	if rejected == nil {
		return faults, nil
	}
	if len(faults) == 0 {
		peers = rejected.peers
	}
	return append(faults, rejected.reasons...), peers
}

// watchTrust tries reloaded certificates on each other node, until the two accept each other. Files can be valid by themselves and
// have a CA that the others lack. The open links would hide that until they break.
func (n *Node) watchTrust(store *certificates.Store) {
	accepted := map[msg.NodeID]uint64{} // the store's Reloads at the last success
	rejected := map[msg.NodeID]string{}
	for n.sleep(n.lifetime.running, trustInterval) == nil {
		var found rejections
		reloads := store.Reloads()
		for _, p := range n.network.links.Peers() {
			if accepted[p.Node] == reloads {
				continue
			}
			switch err := n.tryHandshake(p.Node); {
			case err == nil:
				accepted[p.Node] = reloads
				delete(rejected, p.Node)
			case peerlink.IsRefusal(err):
				if rejected[p.Node] == "" {
					n.log.Error().Err(err).Int32("peer", p.Node).
						Msg("with the reloaded certificates, new connections to a node fail: put the CAs of both nodes into both CA files")
				}
				rejected[p.Node] = fmt.Sprintf("with the reloaded certificates, new connections to node %d fail: %v", p.Node, err)
			}
			if rejected[p.Node] != "" {
				found.peers, found.reasons = append(found.peers, p.Node), append(found.reasons, rejected[p.Node])
			}
		}
		n.network.rejections.Store(&found)
	}
}

// tryHandshake sends a request to a node over a new connection.
func (n *Node) tryHandshake(node msg.NodeID) error {
	at, known := n.network.peers.All()[node]
	if !known {
		return fmt.Errorf("the address of node %d is unknown", node)
	}
	ctx, cancel := context.WithTimeout(n.lifetime.running, trustInterval)
	defer cancel()
	_, err := n.network.joining.Ask(ctx, n.dialAddress(endpoint.HostPort(at)), bootstrap.ClusterRequest)
	return err
}
