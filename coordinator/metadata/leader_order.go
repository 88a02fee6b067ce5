package metadata

import (
	"slices"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// LeaderOrder returns replicas in the order in which they should lead: by the rank of their racks, and then as they are listed. The first
// is the preferred leader. The caller must not change the result.
func (i *Image) LeaderOrder(replicas []Replica, racks configs.Racks) []Replica {
	if len(racks) == 0 {
		return replicas
	}
	return slices.SortedStableFunc(slices.Values(replicas), func(a, b Replica) int {
		return i.RackRank(a.Node, racks) - i.RackRank(b.Node, racks)
	})
}

// RackRank returns the rank of a node's rack. An unknown node comes last.
func (i *Image) RackRank(id msg.NodeID, racks configs.Racks) int {
	if n, ok := i.Node(id); ok {
		return racks.Rank(n.Rack)
	}
	return len(racks)
}
