package health

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// CheckReplicas returns an error unless all replicas that the metadata assigns to this node are in sync, or exempt. The replicas that
// run here are no measure: after the loss of a disk, the controller re-creates only a few at a time.
func (c *Checker) CheckReplicas(exempt func(msg.TopicPartition, *metadata.Partition) bool) error {
	o, behind, such := c.Observe(), 0, ""
	for _, t := range o.Image.Topics() {
		for i := range t.Partitions {
			id, p := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}, &t.Partitions[i]
			if o.Awaits(id, p) && (exempt == nil || !exempt(id, p)) {
				behind, such = behind+1, fmt.Sprintf("%s:%d", t.Name, i)
			}
		}
	}
	if behind > 0 {
		return fmt.Errorf("%d replicas on this node are not in sync yet, such as that of %s", behind, such)
	}
	if o.LostVote(c.Node.ID) {
		return fmt.Errorf("the replica of the metadata log on node %d is not in sync yet", c.Node.ID)
	}
	return nil
}

// CheckLinksReported returns an error while a relayed link could go unnoticed, as right after a start. Call it before judging the links.
func (c *Checker) CheckLinksReported() error {
	for _, other := range c.Image().Nodes() {
		if c.Relay != nil && c.Relay.Unreported(other.ID) { // a simulation has no relay of its own
			return fmt.Errorf("node %d has not reported its links yet", other.ID)
		}
	}
	return nil
}

// IsLeaderless reports whether neither this node's replica of a partition nor the announcements name a leader that is alive.
func (c *Checker) IsLeaderless(id msg.TopicPartition) bool {
	if p, here := c.Host.Partition(id); here && p.View().State().Leader != msg.NoNode {
		return false
	}
	l, _ := c.Announcer.Table.Get(id)
	return !c.Image().Alive(l.Leader)
}

// BlockingFault returns nil if there is none. It names no topic, since it does not know who asks.
func (c *Checker) BlockingFault() *clusterhealth.Fault {
	for _, f := range c.Observe().Compare().Faults(func(string) bool { return false }) {
		if f.BlocksRestart {
			return &f
		}
	}
	return nil
}
