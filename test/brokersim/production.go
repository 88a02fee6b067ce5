package brokersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	streamVisits = 1 << 25
	// expiringTopic keeps its records for seconds, so it ends up empty.
	expiringTopic = "expiring"
)

// productionWorks are topics whose partitions are idle most of the time.
var productionWorks = []work{
	sparseWork(1), sparseWork(2), sparseWork(3), sparseWork(4), sparseWork(5),
	{expiringTopic, 25, "", func(c *Cluster) {
		c.createTopic(expiringTopic, 2, min(1+int(c.o.seed%3), len(c.nodes)), map[string]string{"retention.ms": "3000"})
		c.visit(expiringTopic)
	}},
}

// sparseWork is a topic with that replication factor, or with a replica on every node if there are fewer.
func sparseWork(factor int) work {
	name, minISR := fmt.Sprint("rf", factor), max(1, factor-1)
	return work{name, 25, "", func(c *Cluster) {
		c.createTopic(name, 4+2*c.knobs.partitions, min(factor, len(c.nodes)), map[string]string{"min.insync.replicas": fmt.Sprint(minISR)})
		t := c.topicNamed(name)
		if t == nil {
			return
		}
		t.minISR, t.expendable = minISR, true
		if factor < 3 {
			c.ProduceEvery(name, 2, 2*time.Second) // their sequences have to outlast the closing of logs
		}
		c.visit(name)
	}}
}

// visit starts a client that now and then writes to or searches a random partition of a topic.
func (c *Cluster) visit(name string) {
	t := c.topicNamed(name)
	c.script("visitor of "+name, c.Stream(streamVisits+uint64(len(c.topics))), func(s *script) {
		for ; t != nil && !c.healed; s.pause(1500 * time.Millisecond) {
			if id := t.partitions[s.random.IntN(len(t.partitions))]; s.oneIn(3) {
				s.replay(name, id)
			} else {
				s.probe(id)
			}
		}
	})
}

// productionFaults are aimed at idle partitions, busy machines and small replication factors.
var productionFaults = []faultKind{
	{"lull", 0, func(c *Cluster, _ Fault) { c.clients.hold() }, func(c *Cluster, _ Fault) {
		if !c.healed {
			c.clients.release()
		}
	}},
	{"heal", 0, func(c *Cluster, _ Fault) { c.Heal() }, nil},
	{"starve", 1, func(c *Cluster, f Fault) {
		c.logFault("%v", f)
		c.node(f.A).starvedUntil = c.Now() + f.For
	}, nil},
	{"read-only", 1, func(c *Cluster, f Fault) { c.setReadOnly(f.A, true) }, func(c *Cluster, f Fault) {
		c.setReadOnly(f.A, false)
		restartDead(c, f)
	}},
	{"no-open", 1, func(c *Cluster, f Fault) {
		c.logFault("node %d: logs can't be opened for %v", f.A, f.For)
		c.node(f.A).disk.opensFrom = c.Now() + f.For
	}, nil},
	{"lose-disk", 1, func(c *Cluster, f Fault) { c.harm(f, bearable{least: 3, sacrifices: true}, func() { c.loseDisk(f.A) }) }, nil},
}

func (c *Cluster) setReadOnly(id int, on bool) {
	c.logFault("node %d: the disk is read-only: %v", id, on)
	d := c.node(id).disk
	d.readOnly, d.failing = on, on
}

// loseDisk wipes a disk, and notes the partitions that lose their majority with it.
func (c *Cluster) loseDisk(id int) {
	for _, t := range c.topics {
		for _, p := range t.partitions {
			if on := c.placed(p); len(on) < 3 && slices.Contains(on, c.node(id)) {
				c.sacrificed = append(c.sacrificed, p)
				c.sometimes(majorityLost)
			}
		}
	}
	c.Wipe(id)
}

// lostMajority reports whether a partition has lost its majority's disks, and has not replaced them.
func (c *Cluster) lostMajority(id msg.TopicPartition) bool {
	return slices.Contains(c.sacrificed, id) && slices.ContainsFunc(c.assignment(id).Replicas, c.isLost)
}
