package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// inSync checks the ISR of partitions with rare records, whose leaders have no ticks: an undisturbed replica stays in it however
// long nothing was written, and one that lacks a committed record leaves it after replica.lag.time.max.ms.
type inSync struct {
	cluster *Cluster
	lags    map[replicaOf]lag
}

// lag is since when a replica in the ISR has lacked the record at an offset.
type lag struct {
	offset int64
	since  time.Duration
}

const leavesISRWithin = 32 * time.Second

// saw checks a leader's new view.
func (k *inSync) saw(leader *node, id msg.TopicPartition, before msg.View, s *msg.State) {
	c := k.cluster
	if before == nil || s.Role != msg.Leader || len(before.State().InSync) <= len(s.InSync) || len(c.suffered) > 0 {
		return
	}
	if t := c.topicNamed(trickleTopic); t != nil && slices.Contains(t.partitions, id) {
		c.violated("in sync", "without any fault, node %d has shrunk the ISR of partition %s to %v", leader.id, id, s.InSync)
	}
}

// look checks now, and then at regular intervals.
func (k *inSync) look() {
	c := k.cluster
	c.clock.AfterFunc(lookEvery, k.look)
	t := c.topicNamed(trickleTopic)
	for i := 0; t != nil && i < len(t.partitions); i++ {
		leader := c.Leader(t.name, i)
		if leader == 0 {
			continue
		}
		s := c.state(c.node(leader), t.name, i)
		for _, n := range c.nodes {
			at, end := replicaOf{n.id, t.partitions[i]}, c.LogEnd(int(n.id), t.name, i)
			old, lagged := k.lags[at]
			switch {
			case end >= s.HighWatermark || !slices.Contains(s.InSync, n.id) || end < 0 || c.state(n, t.name, i).Err != nil:
				delete(k.lags, at)
			case !lagged || old.offset != end:
				k.lags[at] = lag{end, c.Now()}
			case c.Now()-old.since > leavesISRWithin:
				c.violated("in sync", "node %d has lacked offset %d of partition %s for %v, and is in its ISR", n.id, end, at.id,
					c.Now()-old.since)
			}
		}
	}
}
