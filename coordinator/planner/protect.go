package planner

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// These are parts of the space that a node has for logs. Moves fill it up to fillLimit, and repairs up to repairLimit. Above shedLimit it
// gives replicas away. The gap keeps a node from giving away what it has just got.
const (
	fillLimit   = 0.80
	shedLimit   = 0.85
	repairLimit = 0.95
)

// spreadOverRacks moves replicas to racks that have at least two fewer of their partition. Nodes without a rack are left out, so that
// nothing moves only because the first nodes have been restarted with one.
func (m *model) spreadOverRacks() {
	for _, p := range m.partitions {
		for p.settled && m.spreadOnce(p) {
		}
	}
}

func (m *model) spreadOnce(p *partition) bool {
	var from *node
	most := 2
	for _, n := range p.on { // of equals the last, which does not lead
		count := p.inRack(n, nil)
		if n.Rack != "" && (count > most || count == most && (from == nil || n.load[replicas] >= from.load[replicas])) {
			from, most = n, count
		}
	}
	better := func(n *node) bool { return n.Rack != "" && !n.Leaving && p.inRack(n, nil) <= most-2 && !p.isOn(n) }
	if from == nil || !m.hasSlot() && !p.copying || !slices.ContainsFunc(m.nodes, better) {
		return false
	}
	crowded := fmt.Sprintf("%d of its %d replicas are in rack %.40q", most, len(p.on), from.Rack)
	if p.manual {
		m.wait(from, p, "%s: %s", crowded, releaseAdvice)
		return false
	}
	to := m.pick(p, from, func(n *node) bool { return better(n) && n.healthy() && n.fits(p, fillLimit) })
	if to == nil {
		m.wait(from, p, "%s, and the racks with fewer have no healthy node with room for %s", crowded, bytes.format(p.Size))
		return false
	}
	return m.require(p, from, to, "racks: "+crowded)
}

// canCopy reports whether a replica may move to a node that has none, without harm to racks, free space and pinned leaders.
func (p *partition) canCopy(from, to *node) bool {
	return p.inRack(to, from) <= p.inRack(from, from) && to.fits(p, fillLimit) && (p.leader() != from || p.rank(to) <= p.rank(from))
}

// freeSpace moves replicas off disks that are nearly full.
func (m *model) freeSpace() {
	for _, n := range m.nodes {
		switch {
		case n.Disk.Total == 0 || n.Fenced || n.Leaving || n.Unreported:
		case !n.full() && n.overLimit() <= shedLimit*n.incoming:
			// A copy that is arriving takes space before it counts as a log, so the node's space seems smaller than it is.
		case n.overLimit() > 0:
			m.shed(n)
		case n.full() && len(n.NoRoomFor) > 0:
			m.relieveOneDisk(n)
		}
	}
}

// overLimit counts no more than the node has reported. While it starts, logs that it has not opened yet look like other files.
func (n *node) overLimit() float64 {
	return min(n.load[bytes], float64(n.Disk.Logs)) - shedLimit*n.Disk.ForLogs()
}

// hasSlotToShed grants each node one move beyond MaxMoves. The other moves may take hours, in which its disk would fill up.
func (m *model) hasSlotToShed(n *node) bool { return m.hasSlot() || !n.giving }

func (m *model) shed(n *node) {
	state := fmt.Sprintf("node %d has %s of logs, and space for %s", n.ID, bytes.format(n.load[bytes]),
		bytes.format(n.Disk.ForLogs()))
	movable := slices.DeleteFunc(slices.Clone(n.held), func(p *partition) bool { return !m.canShed(p, n) })
	want := n.load[bytes] - fillLimit*n.Disk.ForLogs()
	slices.SortStableFunc(movable, func(a, b *partition) int {
		// A partition with a replica down comes last, since its move waits if the replica on the full disk has fallen behind.
		return cmp.Or(cmp.Compare(unless(a.settled), unless(b.settled)), cmp.Compare(math.Abs(a.Size-want), math.Abs(b.Size-want)))
	})
	for _, p := range movable {
		if n.overLimit() <= 0 || !m.hasSlotToShed(n) {
			return
		}
		m.moveForSpace(p, n, state)
	}
	if n.overLimit() > 0 {
		m.waitForSpace(n, state)
	}
}

// relieveOneDisk helps a node that has room as a whole, but a full disk whose replicas fit on none of its other disks. The plan does not
// know the size of that disk, so one replica moves at a time.
func (m *model) relieveOneDisk(n *node) {
	staying := map[msg.TopicPartition]*partition{}
	for _, p := range n.held {
		if p.isOn(n) {
			staying[msg.TopicPartition{Topic: p.topic.ID, Partition: p.number}] = p
		}
	}
	leaves := func(id msg.TopicPartition) bool { return staying[id] == nil }
	if !m.hasSlotToShed(n) || slices.ContainsFunc(n.NoRoomFor, leaves) {
		return
	}
	state := fmt.Sprintf("a disk of node %d is full, its other disks can't relieve it", n.ID)
	for _, id := range n.NoRoomFor {
		if m.canShed(staying[id], n) && m.moveForSpace(staying[id], n, state) {
			return
		}
	}
	m.waitForSpace(n, state)
}

// moveForSpace moves a replica off a node, and reports whether another node could take it.
func (m *model) moveForSpace(p *partition, from *node, state string) bool {
	to := m.pick(p, from, func(to *node) bool { return p.isOn(from) && to.healthy() && p.canCopy(from, to) })
	if to == nil {
		return false
	}
	m.change(p, from, to, "free space: "+state)
	p.required = true
	return true
}

func (m *model) waitForSpace(n *node, state string) {
	where := ""
	if n.Rack != "" { // the other racks may have their replica of each partition already
		where = fmt.Sprintf(" to rack %.40q", n.Rack)
	}
	m.wait(n, nil, "%s, and no more of its replicas can move; add a node%s, lower retention, or release placed partitions", state, where)
}

// canShed reports whether a replica may leave a node to free space there. Unlike balancing, that does not wait for replicas that are
// down: without them, a full disk stops the partition. It does wait for a repair in the same plan, which would otherwise take effect only
// after both copies.
func (m *model) canShed(p *partition, n *node) bool {
	free := p.settled || !p.stored.Moving() && !p.copying
	return free && !p.manual && p.Size >= n.leastShedSize() && p.storedOn(n) && m.hasQuorum(p)
}

// leastShedSize returns the size from which a replica is worth moving for its space. Small ones are if the node's load consists of them.
func (n *node) leastShedSize() float64 {
	if n.load[bytes] <= negligible[bytes] {
		return copyOverhead
	}
	return min(copyOverhead, n.load[bytes]/n.load[replicas]/2)
}
