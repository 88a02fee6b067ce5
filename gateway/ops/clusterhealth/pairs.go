package clusterhealth

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// pair is a fault between two nodes, as the first one reports it.
type pair struct {
	cause    Cause
	from, to msg.NodeID
}

// addPairs gives each fault to the end that has it with more nodes, since that one differs from the majority. A tie goes to the end that
// reports it.
func (j *Judgement) addPairs(all []pair) {
	peers := map[subject][]msg.NodeID{}
	for _, p := range all {
		from, to := subject{p.cause, p.from}, subject{p.cause, p.to}
		peers[from], peers[to] = withNode(peers[from], p.to), withNode(peers[to], p.from)
	}
	for _, p := range all {
		if len(peers[subject{p.cause, p.to}]) > len(peers[subject{p.cause, p.from}]) {
			p.from, p.to = p.to, p.from
		}
		e := j.entry(p.cause, p.from)
		e.peers = withNode(e.peers, p.to)
	}
}

// withNode adds a node to a sorted set.
func withNode(set []msg.NodeID, node msg.NodeID) []msg.NodeID {
	if at, has := slices.BinarySearch(set, node); !has {
		return slices.Insert(set, at, node)
	}
	return set
}
