package relay

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Unlinked reports whether a node is known to have no link to another one. Only the links of this node and its neighbours are known.
func (r *Relay) Unlinked(from, to msg.NodeID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if from == r.o.Self {
		return r.routes.linked[to] == nil
	}
	n := r.routes.linked[from]
	return n != nil && len(n.linked) > 0 && !slices.Contains(n.linked, to)
}

// Unreported reports whether a node is a neighbour whose list of links has yet to arrive. Until then, Unlinked and Indirect know nothing
// of its links.
func (r *Relay) Unreported(node msg.NodeID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.routes.linked[node]
	return n != nil && len(n.linked) == 0 // the list has at least this node
}

// Indirect returns the nodes that have a link to a neighbour but none to this node. They run, whether or not a route is found yet.
func (r *Relay) Indirect() []msg.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.routes.unlinked()
}
