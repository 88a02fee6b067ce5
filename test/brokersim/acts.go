package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func (c *Cluster) node(id int) *node { return c.nodes[id-1] }

// logFault records the beginning or the end of a fault.
func (c *Cluster) logFault(format string, args ...any) {
	c.trace.line(c.Now(), format, args...)
	if c.observer != nil {
		c.observer.Fault(format, args...)
	}
}

// Kill ends a node's process at once. What it has written stays in the page cache.
func (c *Cluster) Kill(id int) { c.end(id, false) }

// PowerLoss ends a node's process. Writes that were not synced are lost, completely or in part. The other nodes are not
// notified.
func (c *Cluster) PowerLoss(id int) { c.end(id, true) }

func (c *Cluster) end(id int, power bool) {
	n := c.node(id)
	if n.life.dead {
		return
	}
	c.logFault("node %d: %s", id, map[bool]string{false: "killed", true: "loses power"}[power])
	n.end(power)
}

// Restart starts a node's process again. A running process is killed first.
func (c *Cluster) Restart(id int) {
	c.Kill(id)
	n := c.node(id)
	if n.disk.raftID == 0 {
		n.join()
		return
	}
	c.logFault("node %d: started", id)
	n.start()
}

// Pause stops a node's process for a while, as SIGSTOP does. Its connections stay open and its clock goes on.
func (c *Cluster) Pause(id int, d time.Duration) {
	n := c.node(id)
	if !n.running() {
		return
	}
	c.logFault("node %d: pauses for %v", id, d)
	life := n.life
	life.paused = true
	c.clock.AfterFunc(d, func() { c.resume(n, life) })
}

func (c *Cluster) resume(n *node, l *life) {
	if l.paused && !l.dead {
		c.logFault("node %d: goes on", n.id)
		n.resumedAt = c.Now()
		c.checkLeases(n)
		l.resume()
	}
}

// Cut drops everything between two nodes, in both directions.
func (c *Cluster) Cut(a, b int) {
	c.CutOneWay(a, b)
	c.CutOneWay(b, a)
}

// CutOneWay drops everything that one node sends to another.
func (c *Cluster) CutOneWay(from, to int) {
	if from == to {
		return
	}
	c.logFault("node %d can't reach node %d", from, to)
	c.network.cut[way{msg.NodeID(from), msg.NodeID(to)}] = true
}

// Isolate cuts a node off from all other nodes.
func (c *Cluster) Isolate(id int) {
	for _, n := range c.nodes {
		c.Cut(id, int(n.id))
	}
}

// Stall delays everything between two nodes until the given time has passed. Then all of it arrives.
func (c *Cluster) Stall(a, b int, d time.Duration) {
	if p, _ := c.network.pairOf(msg.NodeID(a), msg.NodeID(b)); p != nil {
		c.logFault("the link of nodes %d and %d stalls for %v", a, b, d)
		p.stalled = c.Now() + d
	}
}

// SetRoundTrip sets the distance between two nodes, as the time for a message and its response. It is no fault, and Heal keeps it.
func (c *Cluster) SetRoundTrip(a, b int, d time.Duration) {
	if p, _ := c.network.pairOf(msg.NodeID(a), msg.NodeID(b)); p != nil {
		c.logFault("the round trip between nodes %d and %d takes %v", a, b, d)
		p.roundTrip = d
	}
}

// SetBandwidth limits the bytes per second of entries and files between two nodes, in each direction. 0 means no limit. It is no fault,
// and Heal keeps it.
func (c *Cluster) SetBandwidth(a, b, bytesPerSecond int) {
	if p, _ := c.network.pairOf(msg.NodeID(a), msg.NodeID(b)); p != nil {
		c.logFault("the link of nodes %d and %d carries %d bytes per second", a, b, bytesPerSecond)
		p.bandwidth = bytesPerSecond
	}
}

// Refuse answers everything that one node sends to another with resets, as a firewall that rejects packets does. The
// other node is not notified, and what it sends finds its connection gone.
func (c *Cluster) Refuse(from, to int) {
	c.CutOneWay(from, to)
	if p, side := c.network.pairOf(msg.NodeID(from), msg.NodeID(to)); p != nil {
		c.network.down(p, side, false)
	}
}

// Break breaks the connection between two nodes, which then connect again. The cause lies between the nodes and
// notifies both, so Break has no effect where a link is cut.
func (c *Cluster) Break(a, b int) {
	if p, side := c.network.pairOf(msg.NodeID(a), msg.NodeID(b)); p != nil && !c.network.cuts(p) {
		c.network.down(p, side, false)
	}
}

// SlowDisk delays each sync of a node's disk by the given time. 0 ends the delay.
func (c *Cluster) SlowDisk(id int, by time.Duration) {
	c.logFault("node %d: syncs take %v longer", id, by)
	c.node(id).disk.slow = by
}

// HangDisk makes all syncs of a node's disk hang until a power loss, which then loses everything that was not synced.
// So nothing that the node sends meanwhile may depend on these syncs.
func (c *Cluster) HangDisk(id int) {
	c.logFault("node %d: the disk hangs", id)
	c.node(id).disk.hangs = true
}

// unhang ends HangDisk, if the disk still hangs.
func (c *Cluster) unhang(id int) {
	if d := c.node(id).disk; d.hangs {
		c.PowerLoss(id)
		d.hangs = false // also if there was no process that could lose anything
		c.Restart(id)
	}
}

// FillDisk leaves a node's disk no space for producers, or ends that.
func (c *Cluster) FillDisk(id int, full bool) {
	c.logFault("node %d: the disk is full: %v", id, full)
	c.node(id).disk.full = full
}

// FailWrites makes all writes to a node's logs fail, or ends that.
func (c *Cluster) FailWrites(id int, fail bool) {
	c.logFault("node %d: writes fail: %v", id, fail)
	c.node(id).disk.failing = fail
}

// FailSync makes a node's next sync fail, which ends its process. What was not synced is lost, completely or in part.
func (c *Cluster) FailSync(id int) {
	n := c.node(id)
	n.disk.treacherous = !n.life.dead
}

// JumpClock sets a node's time of day forward, or back if by is negative.
func (c *Cluster) JumpClock(id int, by time.Duration) {
	c.logFault("node %d: the time of day jumps by %v", id, by)
	c.node(id).jumped += by
}

// Flap breaks the link between two nodes again and again, for the given time.
func (c *Cluster) Flap(a, b int, d time.Duration) {
	c.logFault("the link of nodes %d and %d flaps for %v", a, b, d)
	c.flap(a, b, c.Now()+d)
}

func (c *Cluster) flap(a, b int, until time.Duration) {
	if c.healed || c.Now() >= until {
		return
	}
	c.Break(a, b)
	c.network.after(10*time.Millisecond+time.Duration(c.network.random.ExpFloat64()*float64(300*time.Millisecond)),
		func() { c.flap(a, b, until) })
}

// LongTail delays one frame in a hundred by up to several seconds.
func (c *Cluster) LongTail(on bool) {
	c.logFault("a few frames take very long: %v", on)
	c.network.heavy = on
}

// Weather sets how many frames in a thousand are lost, and the mean of the random part of delays.
func (c *Cluster) Weather(loss int, tail time.Duration) {
	c.logFault("links lose %d of a thousand frames, and take %v longer", loss, tail)
	c.network.loss, c.network.tail = loss, tail
}

// Heal ends all faults: cuts, stalls, slow disks, pauses, wrong clocks. It starts the nodes that are down.
func (c *Cluster) Heal() {
	clear(c.network.cut)
	clear(c.network.dropsUntil)
	c.synchronizeClocks()
	c.Weather(0, 300*time.Microsecond)
	c.network.heavy = false
	for _, p := range c.network.pairs {
		p.stalled, p.impairments = 0, impairments{}
	}
	for _, n := range c.nodes {
		c.resume(n, n.life)
		n.disk.readOnly, n.starvedUntil = false, 0
		c.unhang(int(n.id))
		n.disk.slow, n.disk.full, n.disk.failing, n.disk.treacherous = 0, false, false, false
		if n.life.dead {
			c.Restart(int(n.id))
		}
	}
}
