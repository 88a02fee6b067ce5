package brokersim

import "slices"

// groupWork is the work of a plan that has a group, whose members can be affected by faults.
const groupWork = "readers"

// groupFaults are the faults that affect members of groups. A is the member's place.
var groupFaults = []faultKind{
	{"member-kill", 1, atMember((*Group).Kill), atMember((*Group).restartDead)},
	{"member-leave", 1, atMember((*Group).Leave), atMember((*Group).restartDead)},
	{"member-pause", 1, func(c *Cluster, f Fault) { c.pauseMember(f) }, nil},
	{"member-zombie", 1, func(c *Cluster, f Fault) { c.pauseMember(f) }, atMember((*Group).Restart)},
	{"member-join", 0, func(c *Cluster, _ Fault) { c.eachGroup(func(g *Group) { g.Join() }) }, func(c *Cluster, _ Fault) {
		c.eachGroup(func(g *Group) { g.Leave(len(g.places)) })
	}},
	{"member-change", 1, atMember((*Group).Leave), atMember((*Group).changeProtocol)},
	{"member-restart", 0, func(c *Cluster, _ Fault) {
		c.eachGroup(func(g *Group) {
			for p := range g.places {
				g.Restart(p + 1)
			}
		})
	}, nil},
}

func (c *Cluster) eachGroup(f func(*Group)) {
	for _, g := range c.groups {
		f(g)
	}
}

// atMember applies f to the member of each group at the place that a fault names.
func atMember(f func(*Group, int)) func(*Cluster, Fault) {
	return func(c *Cluster, at Fault) {
		c.eachGroup(func(g *Group) {
			if at.A <= len(g.places) {
				f(g, at.A)
			}
		})
	}
}

// pauseMember pauses a member, often for longer than its session timeout.
func (c *Cluster) pauseMember(f Fault) {
	atMember(func(g *Group, place int) { g.Pause(place, 4*f.For) })(c, f)
}

func (g *Group) restartDead(place int) {
	if g.places[place-1].life.dead {
		g.Restart(place)
	}
}

// changeProtocol replaces a member by one that uses another protocol, if the group has several.
func (g *Group) changeProtocol(place int) {
	m := g.places[place-1]
	at := slices.Index(g.o.speak, m.speaks)
	g.restart(place, g.o.speak[(at+1)%len(g.o.speak)])
}
