package controller

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/configs"
)

// layout is the distribution of replicas over the nodes, as it will be once the current moves are finished.
type layout struct {
	image *metadata.Image
	// receivers are the nodes that may be given replicas, ordered by id: alive, not draining and not leaving.
	receivers []*metadata.Node
	// replicas counts the replicas on each node, preferred the partitions for which the node is the preferred leader.
	replicas, preferred map[msg.NodeID]int
	bytes               map[msg.NodeID]int64
	// moving is the number of current moves that can finish.
	moving int
	// nextRaftID is the raft id for the next new replica.
	nextRaftID uint64
}

func newLayout(image *metadata.Image, loads *leases) *layout {
	l := &layout{
		image: image, replicas: map[msg.NodeID]int{}, preferred: map[msg.NodeID]int{}, bytes: map[msg.NodeID]int64{},
		nextRaftID: image.NextRaftID(),
	}
	for _, n := range image.Nodes() {
		l.bytes[n.ID] = loads.load(n.ID).DiskBytes
		if !n.Fenced && !n.Draining && !n.Leaving {
			l.receivers = append(l.receivers, n)
		}
	}
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			l.count(p.Members(), 1)
			if p.Target != nil && l.canFinishMove(p) {
				l.moving++
			}
		}
	}
	return l
}

// count adds by to the counts for each of a partition's replicas.
func (l *layout) count(members []metadata.Replica, by int) {
	for _, r := range members {
		l.replicas[r.Node] += by
	}
	l.preferred[members[0].Node] += by
}

// node returns the node of a replica. It always exists, see Image.
func (l *layout) node(r metadata.Replica) *metadata.Node {
	n, _ := l.image.Node(r.Node)
	return n
}

// isAlive reports whether a replica's node is alive and still has the replica's directory.
func (l *layout) isAlive(r metadata.Replica) bool {
	n := l.node(r)
	return !n.Fenced && n.Directory == r.Directory
}

// canChangeMembers reports whether a partition's raft group can change its members. Most replicas must be alive. A
// group of two can also change if one replica is alive and the other lost its disk: the survivor continues alone once
// the lost replica has a replacement (partitions/replica/pair.go).
func (l *layout) canChangeMembers(p *metadata.Partition) bool {
	alive, lost := 0, 0
	for _, r := range p.Replicas {
		if l.isAlive(r) {
			alive++
		} else if !l.node(r).Fenced {
			lost++
		}
	}
	return 2*alive > len(p.Replicas) || alive == 1 && lost == 1 && len(p.Replicas) == 2
}

// canFinishMove reports whether a move can finish: the group can change its members, and the nodes of new replicas are
// alive.
func (l *layout) canFinishMove(p *metadata.Partition) bool {
	for _, r := range p.Target {
		if !l.isAlive(r) && !slices.Contains(p.Replicas, r) {
			return false
		}
	}
	return l.canChangeMembers(p)
}

// pickNode finds the best node for another replica next to those in beside: in the rack with the fewest of them, then
// in a better one for pinned leaders than they are, then the node with the fewest replicas, then the fewest bytes. It
// returns false if there is none.
func (l *layout) pickNode(beside []metadata.Replica, racks configs.Racks) (*metadata.Node, bool) {
	perRack, has := map[string]int{}, bestRank(l.image, beside, racks)
	for _, r := range beside {
		perRack[l.node(r).Rack]++
	}
	var best *metadata.Node
	for _, n := range l.receivers {
		if slices.ContainsFunc(beside, func(r metadata.Replica) bool { return r.Node == n.ID }) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(perRack[n.Rack], perRack[best.Rack]),
			cmp.Compare(min(racks.Rank(n.Rack), has), min(racks.Rank(best.Rack), has)),
			cmp.Compare(l.replicas[n.ID], l.replicas[best.ID]), cmp.Compare(l.bytes[n.ID], l.bytes[best.ID])) < 0 {
			best = n
		}
	}
	return best, best != nil
}

// replicaOf returns a partition's replica on a node. That is the existing or planned one, or a new one with a new raft
// id.
func (l *layout) replicaOf(p *metadata.Partition, n *metadata.Node) metadata.Replica {
	if r, ok := placedOn(p, n.ID, n.Directory); ok {
		return r
	}
	id := l.nextRaftID
	l.nextRaftID++
	return metadata.Replica{Node: n.ID, Directory: n.Directory, RaftID: id}
}

// countRacks is the number of racks that the replicas are in.
func (l *layout) countRacks(replicas []metadata.Replica) int {
	seen := map[string]bool{}
	for _, r := range replicas {
		seen[l.node(r).Rack] = true
	}
	return len(seen)
}
