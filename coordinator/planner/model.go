package planner

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// listedWaits is how many obstacles a plan lists for each node.
const listedWaits = 10

// model is the cluster as it will be after the running moves and those that are planned so far.
type model struct {
	Cluster
	nodes      []*node
	byID       map[msg.NodeID]*node
	topics     []*topic
	partitions []*partition
	changed    []*partition
	plan       Plan
	// copies divides Plan.Running by urgency.
	copies [optional + 1]int
	// total is the load of the nodes that have a share.
	total vector
	// lastResort is set once nothing else helps. Then replicas may be copied for the sake of leaders.
	lastResort bool
	// effort counts the candidates that the search has looked at, for each goal.
	effort [len(goals)]int
}

type node struct {
	Node
	index, rack int
	load        vector
	// fraction is the part of the cluster's load that the node should have.
	fraction vector
	// peak is the bytes that it holds if all its new replicas arrive before any old one is deleted.
	peak float64
	// incoming is the size of the replicas that running moves copy to it.
	incoming float64
	// giving means that a copy that can finish takes a replica away from it.
	giving bool
	// held lists its partitions, and those that this plan takes away.
	held  []*partition
	waits int
	// cursor is where the next sample of its partitions begins.
	cursor int64
}

type topic struct {
	Topic
	partitions []*partition
	// total is the load of all replicas, heaviest the most that one has.
	total, heaviest vector
	// loads has the load on each node. Small topics have none: see loadOn.
	loads []vector
	// searched has the goals that were pursued for it since it last changed.
	searched [len(goals)]bool
}

type partition struct {
	// on are the nodes of its replicas, in their order.
	on    []*node
	topic *topic
	Load
	// settled means that it is not moving, and that its replicas are on live nodes. manual is that of stored.
	settled, manual bool
	// copying means that it counts in Plan.Running.
	copying bool
	// required is the opposite of Move.Optional.
	required bool
	number   int32
	left     []msg.NodeID
	stored   *metadata.Partition
	reason   string
}

// smallTopic is the number of partitions up to which a topic's load on a node is added up when it is needed. A table for every topic would
// grow with the product of topics and nodes.
const smallTopic = 16

func newModel(c Cluster) *model {
	m := &model{Cluster: c, byID: map[msg.NodeID]*node{}}
	for i, n := range c.Nodes {
		m.nodes = append(m.nodes, &node{Node: n, index: i, rack: slices.IndexFunc(c.Nodes, func(o Node) bool { return o.Rack == n.Rack })})
		m.byID[n.ID] = m.nodes[i]
	}
	for _, given := range c.Topics {
		t := &topic{Topic: given}
		if len(t.Partitions) > smallTopic {
			t.loads = make([]vector, len(m.nodes))
		}
		for i := range t.Partitions {
			m.addPartition(t, int32(i))
		}
		t.partitions = m.partitions[len(m.partitions)-len(t.Partitions):]
		m.topics = append(m.topics, t)
	}
	return m
}

func (m *model) addPartition(t *topic, number int32) {
	id, stored := msg.TopicPartition{Topic: t.ID, Partition: number}, &t.Partitions[number]
	p := &partition{topic: t, number: number, stored: stored, Load: m.Loads[id], left: m.Left[id], manual: stored.Manual,
		settled: !stored.Moving(), on: make([]*node, 0, len(stored.Members()))}
	for _, r := range stored.Members() {
		n := m.byID[r.Node]
		p.on, n.held = append(p.on, n), append(n.held, p)
		p.settled = p.settled && n.serves(r) && !n.Leaving
		n.peak += p.Size
		if p.joins(r) {
			n.incoming += p.Size
		}
	}
	if stored.Target != nil && m.canFinish(p) {
		m.countCopy(p)
	}
	for _, r := range stored.Replicas {
		if stored.Target != nil && !p.isOn(m.byID[r.Node]) {
			n := m.byID[r.Node]
			n.peak += p.Size
			n.giving = n.giving || p.copying
		}
	}
	p.count(1)
	m.partitions = append(m.partitions, p)
}

// serves reports whether the node is alive and still has the directory of a replica.
func (n *node) serves(r metadata.Replica) bool { return !n.Fenced && n.Directory == r.Directory }

func (n *node) full() bool { return n.Sick&msg.FullDisk != 0 }

// lacksRoomFor reports whether the copy of a partition to the node has stopped for lack of space, though the node need not be full. If
// another of its disks has room, the node moves the copy there.
func (n *node) lacksRoomFor(p *partition) bool {
	return n.Disk.Total > 0 && p.copied() > float64(n.Disk.MaxFree) &&
		slices.Contains(n.NoRoomFor, msg.TopicPartition{Topic: p.topic.ID, Partition: p.number})
}

// usable reports whether the node may get a replica that has to go somewhere, healthy whether it may get any.
func (n *node) usable() bool {
	return !n.Fenced && !n.Stopping && !n.Draining && !n.Leaving && !n.full()
}
func (n *node) healthy() bool { return n.usable() && n.Sick == 0 && !n.Unreported }

// fits reports whether the node's logs stay within a part of their space if it gets a replica.
func (n *node) fits(p *partition, part float64) bool {
	return n.Disk.Total == 0 || n.peak+p.Size <= part*n.Disk.ForLogs() && p.Size <= part*float64(n.Disk.MaxFree)
}

func (p *partition) isOn(n *node) bool { return slices.Contains(p.on, n) }

// joins reports whether a member is still being copied.
func (p *partition) joins(r metadata.Replica) bool {
	return p.stored.Target != nil && !slices.Contains(p.stored.Replicas, r)
}

// storedOn reports whether a node has a complete replica now.
func (p *partition) storedOn(n *node) bool {
	return slices.ContainsFunc(p.stored.Replicas, func(r metadata.Replica) bool { return r.Node == n.ID && r.Directory == n.Directory })
}

// inRack counts the replicas in the rack of n, without the one on except.
func (p *partition) inRack(n, except *node) (count int) {
	for _, o := range p.on {
		if o != except && o.rack == n.rack {
			count++
		}
	}
	return count
}

func (p *partition) rank(n *node) int { return p.topic.LeaderRacks.Rank(n.Rack) }

// leader returns the preferred leader, as metadata.Image.LeaderOrder does.
func (p *partition) leader() *node {
	if len(p.topic.LeaderRacks) == 0 {
		return p.on[0]
	}
	return slices.MinFunc(p.on, func(a, b *node) int { return p.rank(a) - p.rank(b) })
}

// weight is the load of one replica. Each receives what is produced, and the leader sends it to followers and consumers.
func (p *partition) weight(leads bool) vector {
	if leads {
		return vector{leaders: 1, bytes: p.Size, traffic: p.In*float64(len(p.on)) + p.Out, replicas: 1}
	}
	return vector{bytes: p.Size, traffic: p.In, replicas: 1}
}

// count adds the partition to the loads, or with a sign of -1 takes it out.
func (p *partition) count(sign float64) {
	t, leader := p.topic, p.leader()
	for _, n := range p.on {
		for d, w := range p.weight(n == leader) {
			n.load[d] += sign * w
			t.total[d] += sign * w
			t.heaviest[d] = max(t.heaviest[d], w)
			if t.loads != nil {
				t.loads[n.index][d] += sign * w
			}
		}
	}
}

func (t *topic) loadOn(n *node, d dimension) (load float64) {
	if t.loads != nil {
		return t.loads[n.index][d]
	}
	for _, p := range t.partitions {
		if p.isOn(n) {
			load += p.weight(p.leader() == n)[d]
		}
	}
	return load
}

// hasSlot reports whether another partition may be copied. Repairs ask hasSlotFor, and moves for free space hasSlotToShed.
func (m *model) hasSlot() bool { return m.plan.Running < m.MaxMoves }

func (m *model) countCopy(p *partition) {
	if !p.copying {
		p.copying = true
		m.plan.Running++
		m.copies[m.urgencyOf(p)]++
	}
}

// change moves a replica between two nodes. Without from it adds one, and if both have one, these change places.
func (m *model) change(p *partition, from, to *node, reason string) {
	if p.reason == "" {
		m.changed = append(m.changed, p)
	}
	at, other := slices.Index(p.on, from), slices.Index(p.on, to)
	if p.reason == "" || other < 0 && !p.copying {
		p.reason = reason // a copy needs its explanation more than a change of the order does
	}
	clear(p.topic.searched[:])
	p.count(-1)
	switch {
	case from == nil:
		p.on = append(p.on, to)
	case other >= 0:
		p.on[at], p.on[other] = to, from
	default:
		p.on[at], from.giving = to, true
	}
	p.count(1)
	if other < 0 {
		m.countCopy(p)
		to.held = append(to.held, p)
		to.peak += p.Size
	}
}

// remove takes a replica away without a replacement. It copies nothing, but counts like any other move.
func (m *model) remove(p *partition, from *node, reason string) {
	if p.reason == "" {
		m.changed, p.reason = append(m.changed, p), reason
	}
	clear(p.topic.searched[:])
	p.count(-1)
	p.on = slices.DeleteFunc(p.on, func(n *node) bool { return n == from })
	p.count(1)
	m.countCopy(p)
	p.settled, p.required = false, true
}

// wait notes an obstacle that concerns a node. p is nil if it is not about one partition.
func (m *model) wait(n *node, p *partition, format string, args ...any) {
	m.plan.Waiting++
	n.waits++
	if n.waits > listedWaits {
		return
	}
	o := msg.Obstacle{Node: n.ID, Partition: -1, Reason: fmt.Sprintf(format, args...)}
	if p != nil {
		o.Topic, o.Partition = p.topic.Name, p.number
	}
	m.plan.Waits = append(m.plan.Waits, o)
}

func (m *model) finish() Plan {
	for _, p := range m.changed {
		move := Move{msg.PlannedMove{Topic: p.topic.Name, Partition: p.number, Reason: p.reason}, !p.required}
		for _, r := range p.stored.Members() {
			move.From = append(move.From, r.Node)
		}
		for _, n := range p.on {
			move.To = append(move.To, n.ID)
			if !p.storedOn(n) {
				move.Bytes += int64(p.copied())
			}
		}
		if p.required || !slices.Equal(move.From, move.To) {
			m.plan.Moves = append(m.plan.Moves, move)
		}
	}
	m.plan.Thorough = m.Thorough && !m.Paused && (len(m.plan.Moves) > 0 || m.plan.Running > 0)
	return m.plan
}
