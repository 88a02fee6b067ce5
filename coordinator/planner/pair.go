package planner

import (
	"cmp"
	"slices"
)

const (
	// copyOverhead is what moving an empty replica costs, in bytes.
	copyOverhead = 1 << 20
	// overshoot limits a step to this multiple of the amount that makes two nodes even. At 2 they would only trade places, and any noise
	// would reverse the step.
	overshoot = 1.5
	// shiftChoices is how many candidates are compared for steps in one direction, exchangeChoices how many of each direction are combined.
	shiftChoices, exchangeChoices = 512, 64
	// stride is a prime above any number of partitions. Steps of this length visit a whole list, and mix its topics.
	stride = 2654435761
)

// pair looks for steps that take load from one node to another.
type pair struct {
	*search
	from, to, helped *node
	// A step shifts from least to most of the goal's dimension, and at best want.
	least, want, most float64
}

// shift is a replica or a leadership that could go to the other node of a pair. The zero value is none.
type shift struct {
	*partition
	copies bool
	amount vector
	worth  float64
}

func (s *shift) cost() float64 {
	if s.copies {
		return s.copied() + copyOverhead
	}
	return 1
}

// uneven reports whether the nodes differ enough for another step, and sets the bounds of that step.
func (p *pair) uneven() bool {
	from, to := p.measure(p.from), p.measure(p.to)
	gap, share := from.ratio()-to.ratio(), min(from.share, to.share)
	even := gap * from.share * to.share / (from.share + to.share)
	p.most = overshoot * even
	p.want = min(even, max(min(from.load-from.share, to.share-to.load), tolerance*share))
	// Crumbs are not worth moving, unless the load consists of them.
	p.least = max(rounding, min(share/100, p.total[p.d]/p.total[replicas]/2))
	if p.d.isCount() && !p.Thorough && !p.begun && from.load-to.load <= max(2, 2*tolerance*share) {
		return false // new topics cause such differences all the time
	}
	return gap > tolerance/2 && 2*even > negligible[p.d] && p.measure(p.helped).penalty(0) > 0
}

// shiftOf returns what a partition can shift between two nodes.
func (p *pair) shiftOf(part *partition, from, to *node) (s shift, ok bool) {
	if !part.settled || part.manual || !part.isOn(from) {
		return s, false
	}
	leader := part.leader()
	if part.isOn(to) {
		amount := vector{leaders: 1, traffic: part.weight(true)[traffic] - part.In}
		return shift{partition: part, amount: amount}, leader == from && part.rank(to) == part.rank(from)
	}
	if p.d == leaders && !p.mayCopyToLead(part, to) || len(part.on) < part.topic.Factor || !part.canCopy(from, to) ||
		slices.Contains(part.left, to.ID) {
		return s, false
	}
	// Pinning must not hand the new replica the leadership of a third node.
	order := cmp.Or(part.rank(to)-part.rank(leader), slices.Index(part.on, from)-slices.Index(part.on, leader))
	return shift{partition: part, copies: true, amount: part.weight(leader == from)}, leader == from || order > 0
}

// mayCopyToLead helps a node whose few replicas take up its share of bytes or traffic, so that no later goal gives it more to lead. The
// partition must be so small that the node has room for its share of such leaders.
func (p *pair) mayCopyToLead(part *partition, to *node) bool {
	if !p.lastResort || p.topic != nil || !p.hasSlot() {
		return false
	}
	count := p.gauge(to, nil, replicas)
	return count.load < count.low && part.Size*p.measure(to).share <= p.gauge(to, nil, bytes).share/2
}

// candidates returns a sample of the shifts from one node to another for which keep holds, of one topic unless that is nil.
func (p *pair) candidates(from, to *node, t *topic, limit int, keep func(shift) bool) (all []*shift) {
	among := from.held
	if t != nil && len(t.partitions) < len(among) {
		among = t.partitions
	}
	for i := 0; i < len(among) && len(all) < limit; i++ {
		p.effort[p.goal]++
		from.cursor = (from.cursor + stride) % int64(len(among))
		part := among[from.cursor]
		if s, ok := p.shiftOf(part, from, to); ok && (t == nil || part.topic == t) && keep(s) {
			all = append(all, new(s))
		}
	}
	return all
}

// net is what a step shifts of a topic, or of all if t is nil.
func net(forth, back *shift, t *topic, d dimension) (amount float64) {
	if t == nil || forth.topic == t {
		amount = forth.amount[d]
	}
	if back.partition != nil && (t == nil || back.topic == t) {
		amount -= back.amount[d]
	}
	return amount
}

// harms reports whether a step makes one of some goals worse.
func (p *pair) harms(forth, back *shift, some []goal) bool {
	worse := func(t *topic, d dimension) bool {
		amount := net(forth, back, t, d)
		return amount != 0 && (t == nil || t.matters()) && harm(p.gauge(p.from, t, d), p.gauge(p.to, t, d), amount) > 0
	}
	return slices.ContainsFunc(some, func(g goal) bool {
		if !g.perTopic {
			return worse(nil, g.dimension)
		}
		return worse(forth.topic, g.dimension) || back.partition != nil && worse(back.topic, g.dimension)
	})
}

// improves reports whether a step serves the goal, and harms no earlier one.
func (p *pair) improves(forth, back *shift) bool {
	amount := net(forth, back, p.topic, p.d)
	return amount >= p.least && amount <= p.most && !p.harms(forth, back, goals[:p.goal+1]) &&
		harm(p.measure(p.from), p.measure(p.to), amount) < 0
}

// worth is the use of a step for each byte that it copies. What goes beyond want may have to be made up for.
func (p *pair) worth(amount, cost float64) float64 {
	return min(amount, p.want*p.want/amount) / cost
}

// shiftSome makes the best steps in one direction. It stops after a part of the tolerance, to give other partners their turn.
func (p *pair) shiftSome() bool {
	none := &shift{}
	inBounds := func(s shift) bool { return s.amount[p.d] >= p.least && s.amount[p.d] <= p.most }
	all := p.candidates(p.from, p.to, p.topic, shiftChoices, inBounds)
	for _, s := range all {
		s.worth = p.worth(s.amount[p.d], s.cost())
	}
	slices.SortFunc(all, func(a, b *shift) int { return cmp.Compare(b.worth, a.worth) })
	shifted, enough := 0.0, tolerance/2*p.measure(p.helped).share
	for _, choosy := range []bool{true, false} {
		for _, candidate := range all {
			s, ok := p.shiftOf(candidate.partition, p.from, p.to) // an earlier step may have used up the space
			if !ok || !p.improves(&s, none) || choosy && !p.savesLaterSteps(&s) {
				continue
			}
			p.take(&s, p.from, p.to, p.explain(p.helped))
			shifted += s.amount[p.d]
			if shifted >= enough || !p.mayContinue() || !p.uneven() {
				return true
			}
		}
	}
	return shifted > 0
}

// savesLaterSteps reports whether a shift harms no later goal, and spreads its topic.
func (p *pair) savesLaterSteps(s *shift) bool {
	d := leaders
	if s.copies {
		d = replicas
	}
	return s.topic.loadOn(p.from, d) > s.topic.loadOn(p.to, d) && !p.harms(s, &shift{}, goals[p.goal+1:])
}

// exchange makes the best step that shifts something in each direction. That helps where each replica is too large, or where an earlier
// goal leaves no room.
func (p *pair) exchange() bool {
	if p.topic == nil && p.d.isCount() {
		return false
	}
	forths := p.candidates(p.from, p.to, p.topic, exchangeChoices, func(s shift) bool { return s.amount[p.d] >= p.least })
	if len(forths) == 0 {
		return false
	}
	backs := p.candidates(p.to, p.from, nil, exchangeChoices, func(shift) bool { return true })
	p.effort[p.goal] += len(forths) * len(backs) / 4 // they are at hand
	var forth, back *shift
	best := 0.0
	for _, f := range forths {
		for _, b := range backs {
			amount := net(f, b, p.topic, p.d)
			if amount < tolerance*f.amount[p.d] {
				continue // they are about the same
			}
			if worth := p.worth(amount, f.cost()+b.cost()); worth > best && p.improves(f, b) {
				forth, back, best = f, b, worth
			}
		}
	}
	if forth == nil {
		return false
	}
	reason := p.explain(p.helped)
	p.take(forth, p.from, p.to, reason)
	p.take(back, p.to, p.from, reason+" (in exchange)")
	return true
}

func (p *pair) take(s *shift, from, to *node, reason string) {
	p.change(s.partition, from, to, reason)
	p.begun, p.Thorough = true, p.Thorough || s.copies
}
