package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// rerouteAfter is how long a route's beats must be missing before a beat that came over another node changes the route.
	rerouteAfter = 2 * msg.RelayBeat
	// maxForwarders is the maximum number of nodes over which a beat is sent at the same time.
	maxForwarders = 3
)

// routes holds the links between other nodes, as far as this node knows them, and the routes to the nodes without a
// link to this one. It is a pure state machine: links, beats and the time are passed in, effects are returned.
type routes struct {
	self msg.NodeID
	// linked holds the nodes with a link to this one, routes those that are reached over one of them.
	linked map[msg.NodeID]*neighbour
	routes map[msg.NodeID]*route
	out    effects
}

// neighbour is a node that this one has a link to.
type neighbour struct {
	// linked holds the nodes that the neighbour has links to, as it last reported.
	linked []msg.NodeID
	// informed means that the neighbour has been sent this node's current list of links.
	informed bool
}

// route is the path to a node without a link.
type route struct {
	via      msg.NodeID
	lastBeat time.Time
}

// effects are the actions to carry out: the beats to send first, then the routes to report.
type effects struct {
	beats    []beat
	up, down []msg.NodeID
}

// beat is a message to a node with the list of this node's links. via is that node itself, or the node that forwards
// the beat.
type beat struct{ to, via msg.NodeID }

func newRoutes(self msg.NodeID) *routes {
	return &routes{self: self, linked: map[msg.NodeID]*neighbour{}, routes: map[msg.NodeID]*route{}}
}

// take returns the effects since the last call.
func (r *routes) take() effects {
	out := r.out
	r.out = effects{}
	return out
}

// linkUp handles a new link. A route to that node ends without a report, as the link replaces it.
func (r *routes) linkUp(node msg.NodeID) {
	r.linked[node] = &neighbour{}
	delete(r.routes, node)
	r.sendNeighbours(true)
}

// linkDown handles the loss of a link.
func (r *routes) linkDown(node msg.NodeID) {
	delete(r.linked, node)
	r.sendNeighbours(true)
	r.reroute()
	r.sendBeats(node)
}

// neighboursOf handles the list of links that a neighbour has sent.
func (r *routes) neighboursOf(node msg.NodeID, linked []msg.NodeID) {
	n, ok := r.linked[node]
	if !ok {
		return
	}
	before := n.linked
	n.linked = linked
	r.reroute()
	for _, other := range linked {
		if r.routes[other] == nil && !slices.Contains(before, other) {
			r.sendBeats(other)
		}
	}
}

// beatReceived handles a beat from a node without a link, received over the node via.
func (r *routes) beatReceived(from, via msg.NodeID, now time.Time) {
	if from == r.self || r.linked[from] != nil || r.linked[via] == nil {
		return
	}
	known := r.routes[from]
	switch {
	case known == nil:
		r.routes[from] = &route{via: via, lastBeat: now}
		r.out.up = append(r.out.up, from)
		r.out.beats = append(r.out.beats, beat{from, via}) // the other node may need this beat for its own route
	case known.via == via || now.Sub(known.lastBeat) >= rerouteAfter:
		known.via, known.lastBeat = via, now
	}
}

// tick sends the beats that are due, and drops routes that received none for too long.
func (r *routes) tick(now time.Time) {
	for _, node := range slices.Sorted(maps.Keys(r.routes)) {
		if now.Sub(r.routes[node].lastBeat) >= msg.RelayTimeout {
			r.drop(node)
		}
	}
	r.sendNeighbours(false)
	for _, node := range r.unlinked() {
		r.sendBeats(node)
	}
}

// needsTick reports whether tick has to be called again.
func (r *routes) needsTick() bool {
	for _, n := range r.linked {
		if !n.informed {
			return true
		}
	}
	return len(r.routes) > 0 || len(r.unlinked()) > 0
}

// sendNeighbours sends this node's list of links to all neighbours, or only to those that have missed it.
func (r *routes) sendNeighbours(all bool) {
	for _, node := range slices.Sorted(maps.Keys(r.linked)) {
		if n := r.linked[node]; all || !n.informed {
			n.informed = true
			r.out.beats = append(r.out.beats, beat{node, node})
		}
	}
}

// beatFailed records that a beat to a neighbour could not be sent.
func (r *routes) beatFailed(node msg.NodeID) {
	if n := r.linked[node]; n != nil {
		n.informed = false
	}
}

// neighbours returns the nodes that this one has links to.
func (r *routes) neighbours() []msg.NodeID { return slices.Sorted(maps.Keys(r.linked)) }

// unlinked returns the nodes without a link to this one that a neighbour has a link to.
func (r *routes) unlinked() (nodes []msg.NodeID) {
	for _, n := range r.linked {
		for _, other := range n.linked {
			if other != r.self && r.linked[other] == nil {
				nodes = append(nodes, other)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// forwardersTo returns the neighbours that report a link to a node.
func (r *routes) forwardersTo(to msg.NodeID) (nodes []msg.NodeID) {
	for _, via := range r.neighbours() {
		if slices.Contains(r.linked[via].linked, to) {
			nodes = append(nodes, via)
		}
	}
	return nodes
}

// sendBeats sends a beat to a node without a link, over up to maxForwarders neighbours.
func (r *routes) sendBeats(node msg.NodeID) {
	forwarders := r.forwardersTo(node)
	for _, via := range forwarders[:min(len(forwarders), maxForwarders)] {
		r.out.beats = append(r.out.beats, beat{node, via})
	}
}

// reroute replaces the routes over neighbours that have lost their link to this node or to the other end.
func (r *routes) reroute() {
	for _, node := range slices.Sorted(maps.Keys(r.routes)) {
		forwarders := r.forwardersTo(node)
		switch {
		case len(forwarders) == 0:
			r.drop(node)
		case !slices.Contains(forwarders, r.routes[node].via):
			r.routes[node].via = forwarders[0]
		}
	}
}

// drop removes a route and reports that.
func (r *routes) drop(node msg.NodeID) {
	delete(r.routes, node)
	r.out.down = append(r.out.down, node)
}

// table returns, for each node without a link, the node over which it is reached.
func (r *routes) table() map[msg.NodeID]msg.NodeID {
	t := make(map[msg.NodeID]msg.NodeID, len(r.routes))
	for node, to := range r.routes {
		t[node] = to.via
	}
	return t
}
