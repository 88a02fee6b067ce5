package sim

import (
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

// Cluster is the simulated cluster of a scenario, for faults of particular nodes and for queries. Scenario.Cluster provides it. Nodes are
// numbered from 1.
type Cluster struct{ inside *brokersim.Cluster }

// Fault is a fault for Cluster.Suffer, such as Fault{At: c.Now(), Kind: "kill", A: 1, For: time.Second}.
type Fault struct {
	// At is when it begins, on the scale of Cluster.Now.
	At time.Duration
	// Kind is a name from the plans that troupe sim plan prints, such as kill, power, pause, isolate, cut or slow.
	Kind string
	// A and B are nodes. They are 0 if the kind needs none, or only A.
	A, B int
	// For is how long it lasts.
	For time.Duration
}

// Suffer schedules faults, and returns at once.
func (c *Cluster) Suffer(plan []Fault) {
	for _, f := range plan {
		c.inside.Suffer([]brokersim.Fault{brokersim.Fault(f)})
	}
}

// Now returns how long the cluster has been running.
func (c *Cluster) Now() time.Duration { return c.inside.Now() }

// CreateTopic creates a topic and waits until it exists. It repeats the request as often as necessary.
func (c *Cluster) CreateTopic(name string, partitions, replicas int) {
	c.inside.CreateTopic(name, partitions, replicas)
}

// Move requests once that a partition's replicas move to these nodes. It does not wait for the move.
func (c *Cluster) Move(topic string, partition int, to ...int) {
	c.inside.Move(topic, partition, to...)
}

// Leader returns the node that leads a partition and may answer for it now, or 0 if there is none.
func (c *Cluster) Leader(topic string, partition int) int { return c.inside.Leader(topic, partition) }

// LeaderEpoch returns the leader epoch of a partition, or -1 if it has no Leader. Every attempt to elect one begins a new epoch.
func (c *Cluster) LeaderEpoch(topic string, partition int) int {
	return c.inside.LeaderEpoch(topic, partition)
}

// LogEnd returns the offset after the last record of a node's replica, or -1 if it has no replica.
func (c *Cluster) LogEnd(id int, topic string, partition int) int64 {
	return c.inside.LogEnd(id, topic, partition)
}

// Kill ends a node's process at once. What it has written stays in the page cache.
func (c *Cluster) Kill(id int) { c.inside.Kill(id) }

// PowerLoss ends a node's process. Writes that were not synced are lost, completely or in part. The other nodes are not
// notified.
func (c *Cluster) PowerLoss(id int) { c.inside.PowerLoss(id) }

// Restart starts a node's process again. A running process is killed first.
func (c *Cluster) Restart(id int) { c.inside.Restart(id) }

// Pause stops a node's process for a while, as SIGSTOP does. Its connections stay open and its clock goes on.
func (c *Cluster) Pause(id int, d time.Duration) { c.inside.Pause(id, d) }

// Wipe ends a node's process and replaces its disk by an empty one. The node returns with new replicas of everything.
func (c *Cluster) Wipe(id int) { c.inside.Wipe(id) }

// JumpClock sets a node's time of day forward, or back if by is negative.
func (c *Cluster) JumpClock(id int, by time.Duration) { c.inside.JumpClock(id, by) }

// Cut drops everything between two nodes, in both directions.
func (c *Cluster) Cut(a, b int) { c.inside.Cut(a, b) }

// CutOneWay drops everything that one node sends to another.
func (c *Cluster) CutOneWay(from, to int) { c.inside.CutOneWay(from, to) }

// Isolate cuts a node off from all other nodes.
func (c *Cluster) Isolate(id int) { c.inside.Isolate(id) }

// Stall delays everything between two nodes until the given time has passed. Then all of it arrives.
func (c *Cluster) Stall(a, b int, d time.Duration) { c.inside.Stall(a, b, d) }

// Refuse answers everything that one node sends to another with resets, as a firewall that rejects packets does. The
// other node is not notified, and what it sends finds its connection gone.
func (c *Cluster) Refuse(from, to int) { c.inside.Refuse(from, to) }

// Break breaks the connection between two nodes, which then connect again. The cause lies between the nodes and
// notifies both, so Break has no effect where a link is cut.
func (c *Cluster) Break(a, b int) { c.inside.Break(a, b) }

// Flap breaks the link between two nodes again and again, for the given time.
func (c *Cluster) Flap(a, b int, d time.Duration) { c.inside.Flap(a, b, d) }

// LongTail delays one frame in a hundred by up to several seconds.
func (c *Cluster) LongTail(on bool) { c.inside.LongTail(on) }

// Weather sets how many frames in a thousand are lost, and the mean of the random part of delays.
func (c *Cluster) Weather(loss int, tail time.Duration) { c.inside.Weather(loss, tail) }

// SetRoundTrip sets the distance between two nodes, as the time for a message and its response. It is no fault, and Heal keeps it.
func (c *Cluster) SetRoundTrip(a, b int, d time.Duration) { c.inside.SetRoundTrip(a, b, d) }

// SetBandwidth limits the bytes per second of entries and files between two nodes, in each direction. 0 means no limit. It is no fault,
// and Heal keeps it.
func (c *Cluster) SetBandwidth(a, b, bytesPerSecond int) { c.inside.SetBandwidth(a, b, bytesPerSecond) }

// SlowDisk delays each sync of a node's disk by the given time. 0 ends the delay.
func (c *Cluster) SlowDisk(id int, by time.Duration) { c.inside.SlowDisk(id, by) }

// HangDisk makes all syncs of a node's disk hang until a power loss, which then loses everything that was not synced.
// So nothing that the node sends meanwhile may depend on these syncs.
func (c *Cluster) HangDisk(id int) { c.inside.HangDisk(id) }

// FillDisk leaves a node's disk no space for producers, or ends that.
func (c *Cluster) FillDisk(id int, full bool) { c.inside.FillDisk(id, full) }

// FailWrites makes all writes to a node's logs fail, or ends that.
func (c *Cluster) FailWrites(id int, fail bool) { c.inside.FailWrites(id, fail) }

// FailSync makes a node's next sync fail, which ends its process. What was not synced is lost, completely or in part.
func (c *Cluster) FailSync(id int) { c.inside.FailSync(id) }

// Heal ends all faults: cuts, stalls, slow disks, pauses, wrong clocks. It starts the nodes that are down.
func (c *Cluster) Heal() { c.inside.Heal() }
