package brokersim

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal"
)

// checks holds the checkers and what they have observed. Each view that a partition publishes is checked right after
// the step that published it.
type checks struct {
	oneLeader    oneLeader
	oneServes    oneServes
	logsMatch    logsMatch
	committed    committed
	watermark    watermark
	acknowledged acknowledged
	refused      refused
	images       images
	reads        reads
	resume       resume
	terms        terms
	votes        votes
	available    available
	inSync       inSync
	named        named
	names        names
	producerIDs  producerIDs
	// seen are the views that were checked last, by node.
	seen map[msg.NodeID]map[msg.TopicPartition]msg.View
}

func newChecks(c *Cluster) checks {
	k := checks{
		oneLeader: oneLeader{c, map[led]msg.NodeID{}},
		oneServes: oneServes{cluster: c},
		logsMatch: logsMatch{c, map[entryAt]uint32{}},
		committed: committed{cluster: c, compacted: map[msg.TopicID]bool{}, logs: map[msg.TopicPartition]*agreed{},
			at: map[replicaOf]*cursor{}},
		watermark: watermark{c, map[replicaOf]int64{}, map[msg.TopicPartition]watermarkOf{}},
		seen:      map[msg.NodeID]map[msg.TopicPartition]msg.View{},
	}
	k.acknowledged = acknowledged{cluster: c}
	k.refused = refused{c, map[int64]error{}}
	k.images = images{c, map[int64]uint64{}, map[msg.NodeID]*metadata.Image{}}
	k.reads.cluster = c
	k.resume = resume{c, map[msg.TopicPartition]int64{}}
	k.terms.cluster = c
	k.votes = votes{c, map[msg.TopicPartition][]shownAt{}, map[replicaOf]endAt{}}
	k.available = available{c, map[*node]undisturbed{}, map[*pair]undisturbed{}, map[msg.TopicPartition]time.Duration{}}
	k.named = named{c, map[replicaOf]time.Duration{}}
	k.inSync = inSync{c, map[replicaOf]lag{}}
	k.names.cluster = c
	k.producerIDs = producerIDs{c, map[int64]bool{}}
	for _, n := range c.nodes {
		k.seen[n.id] = map[msg.TopicPartition]msg.View{}
	}
	return k
}

// replicaOf identifies a node's replica of a partition.
type replicaOf struct {
	node msg.NodeID
	id   msg.TopicPartition
}

// shows records that a replica has published a view. By the end of the step, the replica may have been closed, reopened
// or replaced.
func (n *node) shows(id msg.TopicPartition) {
	n.shown = append(n.shown, id)
	if n.inside == nil {
		return
	}
	if p, here := n.partition(id); !here || p.View().State().Err != nil {
		n.cluster.checks.reopened(replicaOf{n.id, id})
	}
}

// look checks everything that a node's process has published since the last call.
func (c *Cluster) look(n *node) {
	c.checks.images.saw(n)
	for _, id := range n.shown {
		if c.bucket != nil {
			c.bucket.check.saw(n, id)
		}
		if c.watched[id] {
			c.lookAt(n, id)
		}
	}
	n.shown = n.shown[:0]
}

// lookAt checks what a node's replica of a partition has published since the last call. Views of a dead process are
// ignored, because nothing can read them.
func (c *Cluster) lookAt(n *node, id msg.TopicPartition) {
	p, here := n.partition(id)
	if !here || n.life.dead {
		return
	}
	if v, before := p.View(), c.checks.seen[n.id][id]; v != before {
		c.markView(n, before, v.State())
		c.checks.terms.saw(n, id, before, v)
		c.checks.inSync.saw(n, id, before, v.State())
		c.checks.seen[n.id][id] = v
		if err := v.State().Err; err != nil && (before == nil || before.State().Err == nil || before.State().Err.Error() != err.Error()) {
			c.trace.line(c.Now(), "node %d: %v", n.id, err)
		}
		c.published(n, id, v)
	}
}

// checkLeases checks the views of a process that may serve again without publishing one: a pong has renewed its leases, or it
// continues after a pause, and a client reads them before it learns what has happened meanwhile.
func (c *Cluster) checkLeases(n *node) {
	for _, id := range c.checks.oneServes.contested {
		if p, here := n.partition(id); here {
			c.checks.oneServes.saw(n, id, p.View().State())
		}
	}
}

// watch starts checking a topic's partitions.
func (c *Cluster) watch(t *topic) {
	c.topics = append(c.topics, t)
	for _, id := range t.partitions {
		c.watched[id] = true
		for _, n := range c.nodes {
			c.lookAt(n, id)
		}
	}
}

func (c *Cluster) published(n *node, id msg.TopicPartition, v msg.View) {
	s := v.State()
	c.trace.event(c.Now(), 'v', int64(n.id), int64(id.Partition), int64(s.Role), int64(s.Leader), int64(s.Epoch), s.HighWatermark, s.LogEnd)
	at := replicaOf{n.id, id}
	if s.Err != nil {
		c.sometimes(reopened)
		c.checkQuarantine(n, s.Err)
		c.checks.reopened(at)
		return
	}
	c.checks.oneLeader.saw(n, id, s)
	c.checks.oneServes.countLeaders(id)
	c.checks.oneServes.saw(n, id, s)
	c.checks.votes.saw(at, s)
	c.checks.watermark.saw(at, s)
	c.checks.resume.saw(id, s)
	c.checks.committed.saw(at, v)
	if c.txns != nil {
		c.txns.stable(at, s)
	}
}

// wrote is called with every entry that is written to a log.
func (c *Cluster) wrote(log string, index uint64, f wal.Frame) {
	c.checks.logsMatch.wrote(log, index, f)
}

// forget drops what is known about a process that has ended.
func (c *Cluster) forget(n *node) {
	clear(c.checks.seen[n.id])
	c.checks.images.reopened(n)
	for _, t := range c.topics {
		for _, id := range t.partitions {
			c.checks.reopened(replicaOf{n.id, id})
			c.checks.votes.left(replicaOf{n.id, id})
		}
	}
}

// reopened forgets how far a replica has committed, because it must learn that again.
func (k *checks) reopened(at replicaOf) {
	k.watermark.reopened(at)
	k.committed.reopened(at)
}

// Violation describes a promise that was broken.
type Violation struct {
	Seed    uint64
	Checker string
	What    string
}

func (v *Violation) Error() string { return fmt.Sprintf("seed %d: %s: %s", v.Seed, v.Checker, v.What) }

// violated records a violation and ends the run.
func (c *Cluster) violated(checker, format string, args ...any) {
	if c.broken == nil {
		c.broken = &Violation{c.o.seed, checker, fmt.Sprintf(format, args...)}
		c.trace.line(c.Now(), "BROKEN %s: %s", checker, fmt.Sprintf(format, args...))
	}
}

// Broken returns the first violation, or nil.
func (c *Cluster) Broken() error {
	if c.broken == nil {
		return nil
	}
	return c.broken
}

// shownLines is how many lines of the trace a failure shows.
const shownLines = 60

// Check ends all faults and all work, waits until the cluster has recovered, and fails the test if a promise was
// broken.
func (c *Cluster) Check() {
	c.t.Helper()
	if err := c.Verify(); err != nil {
		c.t.Fatalf("%v\n\nthe last of what happened:\n%s\n\nit goes the same way again, and says all of it with brokersim.Verbose(): "+
			"go test -run '^%s$'", err, c.Trace().Last(shownLines), c.t.Name())
	}
}

// Verify is like Check, but returns the violation, for callers without a test.
func (c *Cluster) Verify() error {
	c.clients.quiet, c.healed = true, true
	c.Heal()
	if c.knobs.liveness {
		c.converges()
	} else if c.clients.held {
		c.clients.release()
	}
	for _, g := range c.groups {
		g.heal()
	}
	c.heals()
	if c.bucket != nil {
		c.verifyTiered()
	}
	for _, g := range c.groups {
		g.audit()
	}
	if c.broken == nil {
		c.checks.acknowledged.all()
		c.checks.reads.all()
		c.checks.names.all()
		for _, t := range c.tables {
			t.verify()
		}
	}
	if c.broken == nil && c.txns != nil {
		c.txns.all()
	}
	return c.Broken()
}
