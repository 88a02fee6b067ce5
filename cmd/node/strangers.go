package node

import (
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
)

// logStranger logs that a node of another cluster responds at an address. In containers, a stopped member's address soon goes to
// somebody else, and then the seeds are right.
func (n *Node) logStranger(address, cluster string) {
	text := "the node at this address belongs to another cluster; take it out of --seeds, unless a stopped member had that address"
	if n.hadMemberAt(address) || !slices.Contains(n.o.Seeds, address) {
		text = "a node of another cluster has the last known address of a member, and is ignored: start that member, which reports " +
			"its new address, and give each cluster a network of its own; if it is that member, wiped, see " +
			"docs/deploy/clusters.md#two-clusters-instead-of-one"
	}
	n.limited.Line(zerolog.ErrorLevel, text, address, "").
		Str("address", address).Str("theirs", cluster).Str("ours", n.member.identity.Load().Cluster).Send()
}

func (n *Node) hadMemberAt(address string) bool {
	for _, candidates := range n.network.peers.Candidates() {
		if slices.ContainsFunc(candidates, func(at msg.Endpoint) bool { return endpoint.HostPort(at) == address }) {
			return true
		}
	}
	return false
}
