package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
)

const (
	// addressReportInterval is the interval at which a node reports its address to the nodes that it has no link to.
	addressReportInterval = 500 * time.Millisecond
	// seedRounds is the number of such intervals after which the seeds get the report, too.
	seedRounds = 4
)

// reportAddress reports this node's address to all nodes that it has no link to, as they may have an old address or none, and
// schedules the next round. It tries every address at which such a node may be, and the response tells which is right.
//
// An isolated node reports to all nodes, as its own replica may be the reason (stale_replica.go). The first round includes the seeds in
// any case, to find out whether they belong to another cluster.
func (n *Node) reportAddress(round int) {
	if n.lifetime.stopping.Load() {
		return
	}
	linked := map[msg.NodeID]bool{}
	for _, p := range n.network.links.Peers() {
		linked[p.Node] = p.Up
	}
	isolated := n.isolated()
	asksAll := isolated && !n.leadsMajority()
	if !asksAll && n.startup.isUpToDate() {
		// Another node may have suggested a removed one. A linked node may have joined a moment ago.
		n.network.peers.Retain(func(node msg.NodeID) bool { return linked[node] || hasNode(n.image.Load(), node) })
	}
	var addresses []string
	searches := false
	for node, candidates := range n.network.peers.Candidates() {
		switch {
		case !linked[node]:
			searches = true
			for _, at := range candidates {
				addresses = append(addresses, endpoint.HostPort(at))
			}
		case asksAll:
			addresses = append(addresses, endpoint.HostPort(candidates[0]))
		}
	}
	if round == 0 || len(linked) == 0 || searches && round%seedRounds == 0 {
		addresses = slices.Concat(addresses, n.seeds(), n.discovered())
	}
	slices.Sort(addresses)
	for _, address := range slices.Compact(addresses) {
		n.lifetime.served.Go(func() { n.reportAddressTo(address, isolated) })
	}
	n.o.Clock.AfterFunc(clock.Period(n.o.Clock, addressReportInterval), func() { n.reportAddress(round + 1) })
}

// reportAddressTo reports to each IP address of a name, since the first may be this node's own.
func (n *Node) reportAddressTo(address string, isolated bool) {
	ctx, cancel := context.WithTimeout(n.lifetime.running, joining.SeedTimeout)
	defer cancel()
	resolved, _ := n.resolve(ctx, address) // the next round tries again
	var reports sync.WaitGroup
	for _, at := range resolved {
		reports.Go(func() { n.sendAddressReport(ctx, address, at, isolated) })
	}
	reports.Wait()
}

// sendAddressReport sends one report to at, which address leads to, and acts on what the response says about this node.
func (n *Node) sendAddressReport(ctx context.Context, address, at string, isolated bool) {
	answer, err := n.network.joining.Ask(ctx, at, bootstrap.AddressReport)
	if err != nil {
		return
	}
	switch n.member.identity.Load().Standing(answer, isolated) {
	case bootstrap.Decommissioned:
		n.handleRemoval()
	case bootstrap.Replaced:
		n.rejoin(at)
	case bootstrap.LeftBehind:
		n.adoptRaftID(answer.RaftID)
	case bootstrap.Foreign:
		n.logStranger(address, answer.Cluster)
	}
}

// hasNode reports whether a node is registered in an image, or has joined and is about to register.
func hasNode(i *metadata.Image, node msg.NodeID) bool {
	_, registered := i.Node(node)
	_, joined := i.QuorumOf(node)
	return registered || joined
}
