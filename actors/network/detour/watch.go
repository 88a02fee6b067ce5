package detour

import (
	"context"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// probeTimeout leaves room for a slow name lookup.
const probeTimeout = 30 * time.Second

// Route is a route that should exist.
type Route struct {
	Node msg.NodeID
	// Address is that of the node's route listener.
	Address string
}

// Bus is the part of *bus.Bus that shows the state of routes.
type Bus interface {
	Heard(node msg.NodeID) bool
	ProbeRoute(ctx context.Context, node msg.NodeID, address string) bool
}

type faults struct{ bypassed, missing []msg.NodeID }

// Faults returns the nodes whose route listeners this node bypasses, and those to which it has lacked a route for some time. They are
// in the order of Options.Wanted. It does not block.
func (d *Detours) Faults() (bypassed, missing []msg.NodeID) {
	f := d.faults.Load()
	return f.bypassed, f.missing
}

// Watch compares the routes that should exist with those that do, from now until the node stops.
func (d *Detours) Watch(b Bus) {
	d.o.Clock.AfterFunc(clock.Period(d.o.Clock, checkInterval), func() {
		if !d.o.Stopping() {
			d.checkRoutes(b)
			d.Watch(b)
		}
	})
}

func (d *Detours) checkRoutes(b Bus) {
	wanted, patience := d.o.Wanted(), d.o.Patience()
	heard := map[msg.NodeID]bool{}
	for _, r := range wanted {
		heard[r.Node] = b.Heard(r.Node) // it may wait for a busy server, and new links wait for mu
	}
	var now faults
	d.mu.Lock()
	for node, s := range d.routes {
		if _, isWanted := heard[node]; !isWanted {
			s.resetUnheard()
		}
	}
	for _, r := range wanted {
		s := d.route(r.Node)
		detour, probe := s.check(heard[r.Node], patience)
		if detour && r.Node > d.o.Self {
			_, relayed := d.o.Relay.Via(r.Node)
			s.bypassed = s.bypassed || !relayed && d.HadPlainLink(r.Node)
			d.openDetour(r.Node)
		}
		if probe {
			d.o.Go(func() { d.probe(b, r, s) })
		}
		switch {
		case s.missing(patience):
			now.missing = append(now.missing, r.Node)
		case s.bypassed:
			now.bypassed = append(now.bypassed, r.Node)
		}
	}
	d.mu.Unlock()
	d.logNewFaults(wanted, d.faults.Swap(&now), &now)
}

// route returns the state of the route to a node. The caller holds mu.
func (d *Detours) route(node msg.NodeID) *routeState {
	if d.routes[node] == nil {
		d.routes[node] = &routeState{}
	}
	return d.routes[node]
}

func (d *Detours) logNewFaults(wanted []Route, before, now *faults) {
	for _, r := range wanted {
		switch {
		case slices.Contains(now.bypassed, r.Node) && !slices.Contains(before.bypassed, r.Node):
			d.o.Log.Warn().Int32("peer", r.Node).Str("address", r.Address).Msg("can't reach the NATS route listener of a node, so the " +
				"route uses its peer listener; check the firewall, the name servers and that node's --nats-routes-advertise")
		case slices.Contains(now.missing, r.Node) && !slices.Contains(before.missing, r.Node):
			d.o.Log.Warn().Int32("peer", r.Node).Str("address", r.Address).Msg("there is no NATS route to a node, so NATS clients of " +
				"this node can't reach the partitions that it leads; check the firewall and the name servers")
		}
	}
}

// probe ends a bypass if the node's route listener responds again.
func (d *Detours) probe(b Bus, r Route, s *routeState) {
	ctx, cancel := context.WithTimeout(d.o.Running, probeTimeout)
	defer cancel()
	responds := b.ProbeRoute(ctx, r.Node, r.Address)
	d.mu.Lock()
	ended := s.probed(responds) && d.table.remove(r.Node)
	d.mu.Unlock()
	if ended {
		d.o.Changed()
		d.o.Log.Info().Int32("peer", r.Node).Msg("the NATS route listener of a node responds again")
	}
}
