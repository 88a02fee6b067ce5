package planner

import (
	"cmp"
	"fmt"
	"slices"
)

// maxEffort limits the candidates that one plan looks at for one goal. It bounds the time for a huge cluster whose goals can't be met.
const maxEffort = 4_000_000

// balance pursues the goals in their order, and repeats that, since a later one may open a way for an earlier one: a new node can lead only
// once it has replicas.
func (m *model) balance() {
	m.setShares()
	var healthy []*node
	for _, n := range m.nodes {
		if n.healthy() {
			healthy = append(healthy, n)
		} else if n.Unreported && !n.Fenced {
			m.wait(n, nil, "node %d has not reported its load, and is left out of balancing", n.ID)
		}
	}
	for again := len(healthy) > 1; again; {
		again = false
		for i, g := range goals {
			scopes := []*topic{nil}
			if g.perTopic {
				scopes = m.topics
			}
			for _, t := range scopes {
				s := search{model: m, goal: i, d: g.dimension, topic: t}
				again = s.needed() && s.run(healthy) || again
			}
		}
		if !again && !m.lastResort {
			m.lastResort = true
			again = (&search{model: m, d: leaders}).run(healthy)
		}
	}
}

// search pursues one goal, for one topic or, if that is nil, for the cluster.
type search struct {
	*model
	goal  int
	d     dimension
	topic *topic
	// failed has the attempts that found nothing.
	failed map[attempt]bool
	// begun is set by the first step.
	begun bool
}

type attempt struct {
	from, to *node
	exchange bool
}

func (s *search) measure(n *node) gauge { return s.gauge(n, s.topic, s.d) }

// needed is a quick test that rules out most topics.
func (s *search) needed() bool {
	if s.topic == nil {
		return s.total[s.d] > rounding
	}
	searched := s.topic.searched[s.goal]
	s.topic.searched[s.goal] = true
	return !searched && s.mayContinue() && s.topic.matters() && slices.ContainsFunc(s.topic.partitions, func(p *partition) bool {
		return slices.ContainsFunc(p.on, func(n *node) bool { return n.healthy() && s.measure(n).penalty(0) > 0 })
	})
}

func (s *search) mayContinue() bool {
	return s.effort[s.goal] < maxEffort && (s.d == leaders || s.hasSlot())
}

// run helps the node that is worst off, until none can be helped. It reports whether it has changed anything.
func (s *search) run(healthy []*node) bool {
	s.failed = map[attempt]bool{}
	stuck, gauges := make([]bool, len(s.nodes)), make([]gauge, len(s.nodes))
	for s.mayContinue() {
		s.effort[s.goal] += len(healthy)
		var worst *node
		most := 0.0
		for _, n := range healthy {
			gauges[n.index] = s.measure(n)
			if penalty := gauges[n.index].penalty(0); penalty > most && !stuck[n.index] {
				worst, most = n, penalty
			}
		}
		if worst == nil {
			break
		}
		gives, partners := gauges[worst.index].ratio() > 1, slices.Clone(healthy)
		slices.SortStableFunc(partners, func(a, b *node) int {
			if !gives {
				a, b = b, a
			}
			return cmp.Compare(gauges[a.index].ratio(), gauges[b.index].ratio())
		})
		stuck[worst.index] = !s.help(worst, gives, partners)
	}
	return s.begun
}

// help shifts load between a node and the first partner with which that works.
func (s *search) help(n *node, gives bool, partners []*node) bool {
	for _, exchange := range []bool{false, true} {
		for _, partner := range partners {
			a := attempt{n, partner, exchange}
			if !gives {
				a.from, a.to = partner, n
			}
			if s.failed[a] || !s.mayContinue() {
				continue
			}
			p := pair{search: s, from: a.from, to: a.to, helped: n}
			if !p.uneven() {
				continue
			}
			if !exchange && p.shiftSome() || exchange && p.exchange() {
				return true
			}
			s.failed[a] = true
		}
	}
	return false
}

// explain is the reason for a move that helps a node.
func (s *search) explain(n *node) string {
	g, of := s.measure(n), ""
	if s.topic != nil {
		of = " of " + s.topic.Name
	}
	return fmt.Sprintf("%s%s: node %d has %s, and its share is %s", s.d, of, n.ID, s.d.format(g.load), s.d.format(g.share))
}
