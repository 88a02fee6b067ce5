package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	streamBursts = 1 << 27

	burstInterval = 3 * time.Second
	// longestBurst is more than an election timeout.
	longestBurst = 1500 * time.Millisecond
)

// overloadFaults have actors lag behind the pings of their nodes.
var overloadFaults = []faultKind{
	{"overload", 1, (*Cluster).overloadOthers, nil},
	{"bursts", 0, (*Cluster).overloadAll, nil},
}

// overloadAll is a batch job. In each burst, every node's actors wait for a processor, and the entries that it sends wait in their lane.
func (c *Cluster) overloadAll(f Fault) {
	c.logFault("%v", f)
	c.burstsUntil = c.Now() + f.For
	random := c.Stream(streamBursts)
	drawEnd := func() time.Duration {
		return min(c.Now()+time.Duration(random.Int64N(int64(longestBurst))), c.burstsUntil)
	}
	for after := time.Duration(0); after < f.For; after += burstInterval {
		c.clock.AfterFunc(after, func() {
			for _, n := range c.nodes {
				if n.running() {
					n.inside.Monitor().NoteOverload()
					n.life.runsAt = max(n.life.runsAt, drawEnd())
				}
			}
			for _, p := range c.network.pairs {
				for side := range p.ends {
					p.ends[side].drained = max(p.ends[side].drained, drawEnd())
				}
			}
		})
	}
}

// overloadOthers holds writes back for overloadLag at a time, until the fault ends.
func (c *Cluster) overloadOthers(f Fault) {
	const overloadLag = 3 * time.Second
	c.logFault("all nodes but %d are overloaded for %v", f.A, f.For)
	for after := time.Duration(0); after < f.For; after += overloadLag + msg.Tick {
		c.clock.AfterFunc(after, func() {
			for _, n := range c.nodes {
				if int(n.id) != f.A && n.running() {
					n.life.do(func() { n.inside.Monitor().NoteOverload() })
					n.disk.blockWrites(min(overloadLag, f.For-after))
				}
			}
		})
	}
}
