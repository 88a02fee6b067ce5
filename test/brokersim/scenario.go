package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// This file has what only the scenarios of test/sim need of a cluster. They also use its faults and queries, Host, and its machines.

// Observer learns what happens in the cluster of a scenario.
type Observer interface {
	// Fault is called when a fault begins or ends.
	Fault(format string, args ...any)
	// Committed is called with each batch of the offsets topic once it is committed.
	Committed(record.Batch)
}

// SeedOf returns the seed that options select.
func SeedOf(opts []Option) uint64 { return configure(opts).seed }

// NewForScenario is like New, for a cluster that serves NATS. The caller ends it with Stop, and calls Release once all guests have ended.
func NewForScenario(t TB, observer func(*Cluster) Observer, opts []Option) *Cluster {
	c, err := open(append(slices.Clone(opts), func(o *options) {
		k := drawKnobs(o.seed, Stream(o.seed, streamCluster))
		k.files = o.compaction
		if o.clocksAgree {
			k.skew = 0
		}
		o.knobs = &k
	})...)
	if err != nil {
		t.Fatal(err)
	}
	c.t, c.observer = t, observer(c)
	c.ServeNATS()
	return c
}

// survivableFaults are the kinds of faults after which a cluster recovers within seconds.
var survivableFaults = []string{"kill", "power", "pause", "isolate", "cut", "slow"}

// nodeFaultInterval is the mean time between two faults of FailNodes.
const nodeFaultInterval = 4 * time.Second

// FailNodes schedules survivable faults for the given time from now on, which it draws from a seed.
func (c *Cluster) FailNodes(seed uint64, during time.Duration) {
	c.Suffer(drawOf(survivableFaults, Stream(seed, streamFaults), len(c.nodes), c.Now(), c.Now()+during, nodeFaultInterval))
}

// NodeCount returns the number of nodes.
func (c *Cluster) NodeCount() int { return len(c.nodes) }

// Watches reports whether a topic was created with CreateTopic, or is an internal one that the checkers observe.
func (c *Cluster) Watches(topic string) bool { return c.topicNamed(topic) != nil }

// TopicID returns the id of a topic, or the zero id if no node knows it.
func (c *Cluster) TopicID(name string) (id msg.TopicID) {
	for _, n := range c.nodes {
		if t, ok := n.inside.Image().Topic(name); ok {
			id = t.ID
		}
	}
	return id
}

// TopicName returns the name of a topic, or its id if no node knows it.
func (c *Cluster) TopicName(id msg.TopicID) string {
	for _, n := range c.nodes {
		if t, ok := n.inside.Image().TopicByID(id); ok {
			return t.Name
		}
	}
	return id.String()
}

// LastEvents returns the end of the trace, to explain a broken promise.
func (c *Cluster) LastEvents() string { return c.Trace().Last(shownLines) }

// NamedMachine returns a machine whose clients the nodes see at this address. disturb, unless it is nil, sees each NATS message that they
// publish. It may change the message, or return the response in its place.
func (c *Cluster) NamedMachine(name string, disturb func(*NATSMessage) *NATSMessage) *Machine {
	m := c.Machine()
	m.address, m.disturbNATS = address(name), disturb
	return m
}

// Wake has Host look at its condition again. It may be called from any goroutine.
func (c *Cluster) Wake() { c.guests.poke() }

// AwaitIdle waits until all guests wait.
func (c *Cluster) AwaitIdle() { c.guests.awaitIdle() }

// IdleAt returns a number that changes as long as virtual time passes. It may be called from outside of the bubble.
func (c *Cluster) IdleAt() int64 { return c.guests.idleAt.Load() }

// Abandon keeps a cluster whose time has stood still from going on beside later simulations. It may be called from outside of the bubble.
func (c *Cluster) Abandon() { c.guests.abandoned.Store(true) }
