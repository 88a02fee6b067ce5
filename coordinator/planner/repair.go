package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe/troupe/coordinator/metadata"
)

const releaseAdvice = "an operator has placed it; release it with `troupe cluster move --release`"

// urgency is why a partition is copied. A copy never waits for less urgent ones, which may take hours.
type urgency int

const (
	degraded urgency = iota // a replica is lost
	required                // a node is being decommissioned, or the topic grows
	optional
)

func (m *model) urgencyOf(p *partition) urgency {
	u := optional
	for _, r := range p.stored.Replicas {
		switch n := m.byID[r.Node]; {
		case n.Dead || n.Directory != r.Directory || n.Fenced && n.Leaving:
			return degraded
		case n.Leaving || len(p.stored.Replicas) < p.topic.Factor:
			u = required
		}
	}
	return u
}

// hasSlotFor reports whether a partition may be copied for a repair.
func (m *model) hasSlotFor(p *partition) bool {
	rivals := 0
	for _, count := range m.copies[:m.urgencyOf(p)+1] {
		rivals += count
	}
	return p.copying || rivals < m.MaxMoves
}

// hasQuorum reports whether a partition's raft group can change its members. Most replicas must be alive. A group of two can also change
// if one replica is alive and the other lost its disk: the survivor continues alone once the lost replica has a replacement
// (partitions/replica/pair.go).
func (m *model) hasQuorum(p *partition) bool {
	alive, lost, all := 0, 0, len(p.stored.Replicas)
	for _, r := range p.stored.Replicas {
		if n := m.byID[r.Node]; n.serves(r) {
			alive++
		} else if !n.Fenced {
			lost++
		}
	}
	return 2*alive > all || alive == 1 && lost == 1 && all == 2
}

// canFinish reports whether a running move can finish.
func (m *model) canFinish(p *partition) bool {
	return m.hasQuorum(p) && !slices.ContainsFunc(p.stored.Target, func(r metadata.Replica) bool {
		n := m.byID[r.Node]
		return p.joins(r) && (!n.serves(r) || n.full() || n.lacksRoomFor(p))
	})
}

// replaceReplicas moves replicas away from nodes where they can't stay, and explains the moves that are stuck.
func (m *model) replaceReplicas(u urgency) {
	for _, p := range m.partitions {
		switch {
		case p.settled || min(m.urgencyOf(p), required) != u:
		case !m.hasQuorum(p):
			m.waitForQuorum(p)
		default:
			for _, r := range p.stored.Members() {
				m.replaceReplica(p, r)
			}
		}
	}
}

func (m *model) waitForQuorum(p *partition) {
	var missing []int32
	var concerned *node
	for _, r := range p.stored.Replicas {
		n := m.byID[r.Node]
		if !n.serves(r) {
			missing = append(missing, n.ID)
		}
		if n.Leaving || concerned == nil && (n.Dead || n.Directory != r.Directory || n.Fenced && p.stored.Moving()) {
			concerned = n
		}
	}
	switch {
	case concerned == nil:
	case len(missing) == len(p.stored.Replicas):
		m.wait(concerned, p, "it has no live replica to copy; start the nodes %v with their data, or delete the topic, or see "+
			"`troupe partition recover --help`", missing)
	default:
		m.wait(concerned, p, "it has no majority; start the nodes %v with their data, or see `troupe partition recover`", missing)
	}
}

func (m *model) replaceReplica(p *partition, r metadata.Replica) {
	n := m.byID[r.Node]
	switch {
	case n.Leaving:
		m.evict(p, n, "is being decommissioned")
	case n.WrittenOff() && m.leavesDeadNode(p): // or that decommission would wait for this node
		m.evict(p, n, "was left behind by a forced recovery")
	case !n.Fenced && n.Directory != r.Directory:
		to := n
		if !p.manual && n.Disk.Total > 0 && n.load[bytes] > repairLimit*n.Disk.ForLogs() {
			to = cmp.Or(m.pickForRepair(p, n), n) // the new disk is smaller
		}
		m.require(p, n, to, fmt.Sprintf("repair: node %d has lost its disk", n.ID))
	case n.Dead && p.manual:
		m.wait(n, p, "its replica on the dead node %d is not re-created: %s", n.ID, releaseAdvice)
	case n.Dead:
		m.evict(p, n, "is dead")
	case !p.joins(r):
	case n.Away && !p.manual:
		m.evict(p, n, "went down during a move")
	case n.Fenced:
		m.wait(n, p, "it is moving to node %d, which is down", n.ID)
	case (n.full() || n.lacksRoomFor(p)) && !p.manual && !p.storedOn(n):
		m.evict(p, n, "ran out of space during a move")
	case n.full():
		m.wait(n, p, "it is moving to node %d, whose disk is full", n.ID)
	case n.lacksRoomFor(p):
		m.wait(n, p, "it is moving to node %d, which has no room for %s; free space there, or move it elsewhere", n.ID,
			bytes.format(p.copied()))
	}
}

// leavesDeadNode reports whether a partition has a member on a node that is down and being decommissioned.
func (m *model) leavesDeadNode(p *partition) bool {
	return slices.ContainsFunc(p.stored.Members(), func(r metadata.Replica) bool { return m.byID[r.Node].Leaving && m.byID[r.Node].Fenced })
}

// mustDoWithout reports whether a partition gives up its replica on a node without a replacement: a recovery has continued without
// it, and the cluster has no other node.
func (m *model) mustDoWithout(p *partition, n *node) bool {
	return n.WrittenOff() && (n.Abandoned || !p.storedOn(n)) && len(p.on) > 1 &&
		!slices.ContainsFunc(m.nodes, func(o *node) bool { return o.Stays() && !p.isOn(o) })
}

func (m *model) evict(p *partition, from *node, why string) {
	if !m.hasSlotFor(p) {
		return
	}
	if to := m.pickForRepair(p, from); to != nil {
		m.require(p, from, to, fmt.Sprintf("repair: node %d %s", from.ID, why))
		return
	}
	if m.mustDoWithout(p, from) {
		m.remove(p, from, fmt.Sprintf("repair: node %d %s, and there is no other node", from.ID, why))
		return
	}
	m.wait(from, p, "node %d %s, and no other node in service can take a replica of %s; add a node or free space", from.ID, why,
		bytes.format(p.Size))
}

// require plans a move that is not optional, and reports whether it could start.
func (m *model) require(p *partition, from, to *node, reason string) bool {
	if !m.hasSlotFor(p) {
		return false
	}
	m.change(p, from, to, reason)
	m.countCopy(p)
	p.required = true
	return true
}

// addReplicas adds replicas to partitions that were created when there were too few nodes, or whose replication factor was raised. It adds
// all or none, since two replicas are less available than one.
func (m *model) addReplicas() {
	usable := slices.DeleteFunc(slices.Clone(m.nodes), func(n *node) bool { return !n.usable() })
	for _, p := range m.partitions {
		want := p.topic.Factor
		if p.topic.WantedFactor > 0 && len(p.on) < want && len(usable) < want {
			m.wait(p.on[0], p, "it should have %d replicas, and %d nodes are in service; add nodes, or lower its replication factor "+
				"with `troupe topic alter`", want, len(usable))
		}
		if len(p.on) >= want || len(usable) < want || !m.hasSlotFor(p) || p.stored.Moving() || p.copying || !m.hasQuorum(p) {
			continue
		}
		free := slices.DeleteFunc(slices.Clone(usable), func(n *node) bool { return p.isOn(n) || !n.fits(p, repairLimit) })
		if len(p.on)+len(free) < want {
			m.wait(p.on[0], p, "it should have %d replicas, and too few nodes have room for %s", want, bytes.format(p.Size))
			continue
		}
		p.settled, m.Thorough = false, true // all leaders are on the old nodes
		for range want - len(p.on) {
			m.require(p, nil, m.pickForRepair(p, nil), fmt.Sprintf("repair: the topic grows to %d replicas", want))
		}
	}
}

// removeReplicas removes replicas from partitions whose replication factor was lowered. That also ends a growth that is stuck.
func (m *model) removeReplicas() {
	for _, p := range m.partitions {
		want := int(p.topic.WantedFactor)
		for want > 0 && len(p.on) > want && m.hasSlotFor(p) && m.hasQuorum(p) {
			least := slices.MinFunc(p.on, func(a, b *node) int { return slices.Compare(p.worth(a), p.worth(b)) })
			m.remove(p, least, fmt.Sprintf("repair: the topic shrinks to %d replicas", want))
		}
	}
}

// worth ranks the replica on a node by the reasons to keep it, the strongest first.
func (p *partition) worth(n *node) []float64 {
	return []float64{-unless(!n.Fenced && !n.Stopping && !n.Leaving), -unless(p.storedOn(n)), -unless(n.Sick == 0),
		-unless(n == p.leader()), -float64(p.inRack(n, n)), -n.load[replicas]}
}

func (m *model) pickForRepair(p *partition, from *node) *node {
	return m.pick(p, from, func(n *node) bool { return n.usable() && (p.storedOn(n) || n.fits(p, repairLimit)) })
}

// pick returns the best of the allowed nodes for the replica on from, or for another one if from is nil. It returns nil if there is none.
func (m *model) pick(p *partition, from *node, allowed func(*node) bool) (best *node) {
	pinned := len(p.topic.LeaderRacks)
	for _, n := range p.on {
		if n != from {
			pinned = min(pinned, p.rank(n))
		}
	}
	var least [8]float64
	for _, n := range m.nodes {
		if p.isOn(n) || !allowed(n) {
			continue
		}
		use := 0.0
		if p.Size >= copyOverhead {
			use = (n.load[bytes] + p.Size) / float64(max(1, n.Disk.Total))
		}
		cost := [...]float64{unless(n.Sick == 0), float64(p.inRack(n, from)), float64(min(p.rank(n), pinned)), unless(p.storedOn(n)),
			unless(!n.Unreported), unless(n.fits(p, fillLimit)), use, n.load[replicas]}
		if best == nil || slices.Compare(cost[:], least[:]) < 0 {
			best, least = n, cost
		}
	}
	return best
}

// unless is the cost of lacking a quality.
func unless(has bool) float64 {
	if has {
		return 0
	}
	return 1
}
