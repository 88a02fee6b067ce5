package brokersim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// adminWithin is the timeout of CreateTopic.
const adminWithin = time.Minute

// ask sends an admin request to the active controller through a random node, as a gateway does. done is called with the
// answer, also if no node could be asked. lost reports whether the node has died, and the request may be lost with it.
func (c *Cluster) ask(m interface {
	msg.Request
	Slot() *msg.Completion
}, done func(error)) (lost func() bool) {
	m.Slot().Done = func(err error) { done(err) }
	n := c.nodes[c.clients.random.IntN(len(c.nodes))]
	if !n.running() {
		done(msg.ErrStopped)
		return func() bool { return true }
	}
	asked := n.inside
	if err := asked.Controller().Post(m); err != nil {
		m.Refuse(err)
	}
	return func() bool { return n.inside != asked }
}

// CreateTopic creates a topic and waits until it exists. It repeats the request as often as necessary.
func (c *Cluster) CreateTopic(name string, partitions, replicas int) {
	c.createTopic(name, partitions, replicas, nil)
}

// createTopic creates a topic with these configs, besides the usual ones.
func (c *Cluster) createTopic(name string, partitions, replicas int, more map[string]string) {
	segment, caching := "1048576", fmt.Sprint(c.knobs.caching)
	overrides := map[string]*string{"segment.bytes": &segment, "write.caching": &caching}
	for config, value := range more {
		overrides[config] = &value
	}
	late := c.Now() + adminWithin
	for made := false; !made && c.broken == nil; {
		q := &msg.CreateTopics{Topics: []*msg.NewTopic{{
			Name: name, Partitions: int32(partitions), ReplicationFactor: int16(replicas),
			Configs: overrides,
		}}}
		answered := false
		var failed error
		lost := c.ask(q, func(err error) { answered, failed = true, errors.Join(err, q.Topics[0].Err) })
		for patience := c.Now() + requestTimeout; !answered && !lost() && c.broken == nil && c.Now() < patience; {
			c.Run(10 * time.Millisecond)
		}
		if made = c.made(name); made {
			return
		}
		if c.Now() >= late-adminWithin/2 {
			for _, n := range c.nodes { // a node may have died after the last fault had ended, and a topic needs as many nodes as replicas
				restartDead(c, Fault{A: int(n.id)})
			}
		}
		if c.Now() >= late {
			c.violated("create topic", "topic %s was not made within %v: %v", name, adminWithin, failed)
		}
		c.Run(100 * time.Millisecond)
	}
}

// made looks for a topic in the nodes' images. Once it exists, its partitions are watched.
func (c *Cluster) made(name string) bool {
	for _, n := range c.nodes {
		t, ok := n.inside.Image().Topic(name)
		if !ok {
			continue
		}
		made := &topic{name: name}
		for p := range t.Partitions {
			made.partitions = append(made.partitions, msg.TopicPartition{Topic: t.ID, Partition: int32(p)})
		}
		if name == msg.OffsetsTopic {
			c.offsets = t.ID
		}
		c.checks.committed.compacted[t.ID] = msg.InternalTopic(name)
		c.watch(made)
		c.trace.line(c.Now(), "topic %s is made, its id is %s", name, t.ID)
		return true
	}
	return false
}

// Move requests once that a partition's replicas move to these nodes. It does not wait for the move.
func (c *Cluster) Move(topic string, partition int, to ...int) {
	q := &msg.AlterAssignments{AllowFactorChange: true, Partitions: []*msg.Reassignment{{Topic: topic, Partition: int32(partition)}}}
	for _, id := range to {
		q.Partitions[0].Replicas = append(q.Partitions[0].Replicas, msg.NodeID(id))
	}
	c.ask(q, func(err error) {
		c.trace.line(c.Now(), "partition %d of %s is to move to %v: %v", partition, topic, to, errors.Join(err, q.Partitions[0].Err))
	})
}

// moveSome moves a random partition of a created topic to random nodes.
func (c *Cluster) moveSome() {
	r := c.clients.random
	if len(c.topics) < 2 {
		return
	}
	t := c.topics[1+r.IntN(len(c.topics)-1)]
	to := r.Perm(len(c.nodes))[:1+r.IntN(min(3, len(c.nodes)))]
	for i := range to {
		to[i]++
	}
	c.Move(t.name, r.IntN(len(t.partitions)), slices.Clone(to)...)
}
