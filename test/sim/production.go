package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// ProductionSeeds is the first of a million seeds that run the broker as it ships: with real files, the bus, and idle partitions that are
// closed. They have three to seven nodes and replication factors from 1 to 5, and check convergence and progress.
const ProductionSeeds = 8_000_000_000

const (
	productionSeedsEnd = ProductionSeeds + 1_000_000
	streamVisits       = 1 << 25
	// expiringTopic keeps its records for seconds, so it ends up empty.
	expiringTopic = "expiring"
)

// productionWorks are topics whose partitions are idle most of the time.
var productionWorks = []work{
	sparseWork(1), sparseWork(2), sparseWork(3), sparseWork(4), sparseWork(5),
	{expiringTopic, 50, false, func(c *Cluster) {
		c.createTopic(expiringTopic, 2, min(1+int(c.o.seed%3), len(c.nodes)), map[string]string{"retention.ms": "3000"})
		c.visit(expiringTopic)
	}},
}

// sparseWork is a topic with that replication factor, or with a replica on every node if there are fewer.
func sparseWork(factor int) work {
	name, minISR := fmt.Sprint("rf", factor), max(1, factor-1)
	return work{name, 60, false, func(c *Cluster) {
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
	c.script("visitor of "+name, c.stream(streamVisits+uint64(len(c.topics))), func(s *script) {
		for ; t != nil && !c.healed; s.pause(1500 * time.Millisecond) {
			if id := t.partitions[s.random.IntN(len(t.partitions))]; s.oneIn(3) {
				s.replay(name, id)
			} else {
				s.probe(id)
			}
		}
	})
}

// productionFaults are the other kinds that only ProductionSeeds draw, besides networkFaults.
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

// lastingKinds are the faults of one node or link beside which a seed checks progress.
var lastingKinds = []string{
	"kill", "power", "pause", "isolate", "cut", "mute", "refuse", "flap", "flap-node", "lag", "lag-link", "drop-large", "drop-large-node",
	"drop-entries", "bus-cut", "bus-isolate", "read-only", "full", "hang", "freeze",
	"lag", "flap-node", "drop-large-node", // twice as often, as raft alone does not replace such leaders
}

// drawProduction draws the knobs, works and faults of one of ProductionSeeds.
func (p *Plan) drawProduction(r *rand.Rand) {
	k := &p.knobs
	k.files, k.bus, k.liveness, k.skew = true, true, true, 0
	k.commitLog = max(k.commitLog, wal.MinCommitLogBytes)
	k.idleAfter = time.Duration(1+r.IntN(4)) * time.Second
	k.stepDelay = []time.Duration{0, 10, 60}[r.IntN(3)] * time.Millisecond
	k.throughput = []int{1, 4, 64, 64}[r.IntN(4)]
	k.producers, k.pause = 1+r.IntN(2), 10*k.pause
	// One of the busy works is enough, as other seeds combine them, and they cost the most.
	p.Works = []string{"orders"}
	if busy := []string{"tail", groupWork, "churn", "table", "transfers", tieredTopic}; r.IntN(3) > 0 {
		p.Works = append(p.Works, busy[r.IntN(len(busy))])
	}
	for _, w := range productionWorks {
		if r.IntN(100) < w.share {
			p.Works = append(p.Works, w.name)
		}
	}
	p.drawProductionFaults(r)
}

// drawProductionFaults gives half of the seeds a fault that lasts to the end. The others have none, since the writes that check progress
// would wake the groups that earlier faults have left stuck.
func (p *Plan) drawProductionFaults(r *rand.Rand) {
	kinds := drawKinds(r, slices.Contains(p.Works, groupWork))
	for _, k := range slices.Concat(networkFaults, replicationFaults, productionFaults) {
		if r.IntN(2) == 0 {
			kinds = append(kinds, k.kind)
		}
	}
	kinds = append(kinds, "transfer", "move")
	if slices.Contains(p.Works, tieredTopic) {
		kinds = append(kinds, "bucket-down", "bucket-cut")
	}
	part := func(percent int) time.Duration { return (p.For * time.Duration(percent) / 100).Round(time.Millisecond) }
	until := p.For
	if hasBursts(p.Seed) {
		p.Faults = append(p.Faults, Fault{At: part(10), Kind: "bursts", For: part(90)})
	}
	if r.IntN(2) == 0 || hasBursts(p.Seed) {
		until = part(50)
		f := drawFault(lastingKinds, r, p.Nodes, part(50+r.IntN(6)))
		f.For = p.For - f.At
		p.Faults = append(p.Faults, Fault{At: until, Kind: "heal"}, f)
	}
	p.Faults = append(p.Faults, drawOf(kinds, r, p.Nodes, part(5), until, time.Duration(2+r.IntN(3))*time.Second)...)
	for _, from := range []int{10, 55} {
		p.Faults = append(p.Faults, Fault{At: part(from + r.IntN(20)), Kind: "lull", For: 2*p.knobs.idleAfter + part(15)})
	}
	slices.SortStableFunc(p.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}
