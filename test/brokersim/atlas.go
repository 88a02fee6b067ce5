package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// The fault atlas limits damage to what a cluster can repair, because the checkers require that no acknowledged record
// is lost. A disk is damaged only while each partition with a replica on it has at least two other replicas, and after
// all earlier damage was repaired. So there is always a majority that remembers. For a flipped bit one other replica is
// enough, because the damaged replica knows what it lacks.
//
// A disk that is set back to an older copy is worse than a lost one, as its replicas keep voting until a leader
// notices. So the other replicas must also have everything that these had. Otherwise the replica that has forgotten
// entries could elect a leader that never had them.

// harmAgain is the interval at which a fault checks whether the cluster can bear it.
const harmAgain = 500 * time.Millisecond

// bearable says when the cluster can bear damage to a disk.
type bearable struct {
	// least is the number of replicas that the partitions on it must have.
	least int
	// sacrifices exempts expendable topics from that.
	sacrifices bool
}

// harm ends a node's process and damages its disk as soon as the cluster can bear it, and starts the node again when
// the fault ends.
func (c *Cluster) harm(f Fault, b bearable, how func()) {
	c.whole(f.A, b, func() bool {
		how()
		c.clock.AfterFunc(f.For, func() { restartDead(c, f) })
		return true
	})
}

// age copies a node's disk, lets the node run for the duration of the fault, and then sets the disk back to the copy as
// soon as the cluster can bear it.
func (c *Cluster) age(f Fault) {
	c.whole(f.A, bearable{least: 3}, func() bool {
		was := c.CopyDisk(f.A)
		c.clock.AfterFunc(f.For, func() {
			c.whole(f.A, bearable{least: 3}, func() bool {
				if !c.othersHave(c.node(f.A)) {
					return false
				}
				c.PutBack(f.A, was)
				c.Restart(f.A)
				return true
			})
		})
		return true
	})
}

// whole calls then as soon as the cluster could do without a node's disk, and again later if then returns false.
func (c *Cluster) whole(id int, b bearable, then func() bool) {
	if c.healed || c.broken != nil {
		return
	}
	n := c.node(id)
	again := func() { c.clock.AfterFunc(harmAgain, func() { c.whole(id, b, then) }) }
	if !c.bears(n, b) {
		again()
		return
	}
	q := &msg.DescribePartition{}
	q.Done = func(err error) {
		// This does not run in the current step, which may be one of the node itself.
		c.clock.AfterFunc(0, func() {
			if !c.healed && (err != nil || !c.quorumBears(n, b.least, q.Members) || !c.bears(n, b) || !then()) {
				again()
			}
		})
	}
	leader := c.node(max(1, c.Leader(msg.MetadataTopic, 0)))
	if log, here := leader.partition(metadataLog.partitions[0]); !here || !leader.running() || log.Post(q) != nil {
		again()
	}
}

// bears reports whether the partitions can do without a node's disk, according to the image of every node: some of them
// may not know yet what a raft group has already done.
func (c *Cluster) bears(without *node, b bearable) bool {
	if c.mended(); len(c.rotten) > 0 || c.placesFewReplicas {
		return false
	}
	for _, n := range c.nodes {
		if !n.running() || n.inside.Image().ClusterID() == "" || !c.imageBears(n.inside.Image(), without, b) {
			return false
		}
	}
	return true
}

// mended removes damage from the list whose files no longer exist, or were overwritten there.
func (c *Cluster) mended() {
	c.rotten = slices.DeleteFunc(c.rotten, func(r rot) bool {
		if r.lasts() && !r.overwritten() {
			return false
		}
		c.sometimes(repaired)
		return true
	})
}

func (c *Cluster) imageBears(i *metadata.Image, without *node, b bearable) bool {
	for _, t := range i.Topics() {
		least := b.least
		if own := c.topicNamed(t.Name); b.sacrifices && own != nil && own.expendable {
			least = 0
		}
		for number, p := range t.Partitions {
			lacks := func(r metadata.Replica) bool { return c.isLost(r) || c.lacks(r, t.ID, number) }
			if p.Moving() || slices.ContainsFunc(p.Replicas, lacks) {
				return false
			}
			if len(p.Replicas) < least && slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return r.Node == without.id }) {
				return false
			}
		}
	}
	return true
}

// isLost reports whether a replica was on a disk that is lost.
func (c *Cluster) isLost(r metadata.Replica) bool {
	return c.node(int(r.Node)).disk.directory != r.Directory
}

// lacks reports whether a replica still lacks entries that it lost when its disk was set back to an older copy.
func (c *Cluster) lacks(r metadata.Replica, id msg.TopicID, partition int) bool {
	name := msg.TopicPartition{Topic: id, Partition: int32(partition)}.String()
	return !c.node(int(r.Node)).disk.hasAgain(name)
}

// hasAgain reports whether a log has everything that it had when the disk was set back to an older copy.
func (d *disk) hasAgain(name string) bool {
	had, forgot := d.had[name]
	if !forgot {
		return true
	}
	l, here := d.log(name)
	return here && l.synced().covers(had)
}

// othersHave reports whether everything in a node's logs is also on the disks of all other replicas.
func (c *Cluster) othersHave(n *node) bool {
	has := n.disk.reaches()
	lacks := func(id msg.TopicPartition) func(*node) bool {
		return func(other *node) bool {
			l, here := other.disk.log(id.String())
			return other != n && !(here && l.synced().covers(has[id.String()]))
		}
	}
	if slices.ContainsFunc(c.nodes, lacks(metadataLog.partitions[0])) {
		return false
	}
	for _, t := range n.inside.Image().Topics() {
		for number := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(number)}
			if on := c.placed(id); slices.Contains(on, n) && slices.ContainsFunc(on, lacks(id)) {
				return false
			}
		}
	}
	return true
}

// quorumBears is like bears, but for the metadata log, whose raft group may not have the members yet that the image
// shows.
func (c *Cluster) quorumBears(without *node, least int, group []msg.Member) bool {
	voters, votes := 0, false
	for _, m := range group {
		d := c.node(int(m.Node)).disk
		if m.RaftID != d.raftID || !d.hasAgain(metadataLog.partitions[0].String()) {
			return false
		}
		if !m.Learner {
			voters++
			votes = votes || m.Node == without.id
		}
	}
	return voters >= least || !votes && voters > 0
}
