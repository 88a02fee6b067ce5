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
