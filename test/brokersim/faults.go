package brokersim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Fault is a single fault that lasts for a while. A list of them describes everything that happens to a cluster from
// outside.
type Fault struct {
	At   time.Duration
	Kind string
	// A and B are nodes. They are 0 if the kind needs none, or only A.
	A, B int
	For  time.Duration
}

// String formats the fault as in the text of a plan.
func (f Fault) String() string {
	s := fmt.Sprint(f.At, " ", f.Kind)
	for _, n := range []int{f.A, f.B} {
		if n != 0 {
			s += fmt.Sprint(" ", n)
		}
	}
	if f.For > 0 {
		s += fmt.Sprint(" for ", f.For)
	}
	return s
}

// faultKind is a kind of fault: how many nodes it affects, how it begins, and how it ends (nil if it ends by itself).
type faultKind struct {
	kind       string
	nodes      int
	begin, end func(*Cluster, Fault)
}

func allFaults() []faultKind { return slices.Concat(clusterFaults(), groupFaults, bucketFaults) }

// clusterFaults are the kinds that need neither a group nor a bucket.
func clusterFaults() []faultKind {
	return slices.Concat(faults, sickFaults, rotFaults, replicationFaults, networkFaults, productionFaults, overloadFaults, drainFaults)
}

// kindOf finds a kind by its name. The name of the result is "" if there is none.
func kindOf(kind string) (found faultKind) {
	for _, k := range allFaults() {
		if k.kind == kind {
			found = k
		}
	}
	return found
}

// faults are the common kinds that affect nodes.
var faults = []faultKind{
	{"kill", 1, func(c *Cluster, f Fault) { c.Kill(f.A) }, restartDead},
	{"power", 1, func(c *Cluster, f Fault) { c.PowerLoss(f.A) }, restartDead},
	{"blackout", 0, func(c *Cluster, _ Fault) {
		for _, n := range c.nodes {
			c.PowerLoss(int(n.id))
		}
	}, func(c *Cluster, _ Fault) {
		for _, n := range c.nodes {
			restartDead(c, Fault{A: int(n.id)})
		}
	}},
	{"pause", 1, func(c *Cluster, f Fault) { c.Pause(f.A, f.For) }, nil},
	{"cut", 2, func(c *Cluster, f Fault) { c.Cut(f.A, f.B) }, mend},
	{"mute", 2, func(c *Cluster, f Fault) { c.CutOneWay(f.A, f.B) }, mend},
	{"isolate", 1, func(c *Cluster, f Fault) { c.Isolate(f.A) }, func(c *Cluster, f Fault) {
		for _, n := range c.nodes {
			mend(c, Fault{A: f.A, B: int(n.id)})
		}
	}},
	{"stall", 2, func(c *Cluster, f Fault) { c.Stall(f.A, f.B, f.For) }, nil},
	{"refuse", 2, func(c *Cluster, f Fault) { c.Refuse(f.A, f.B) }, mend},
	{"break", 2, func(c *Cluster, f Fault) { c.Break(f.A, f.B) }, nil},
	{"move", 0, func(c *Cluster, _ Fault) { c.moveSome() }, nil},
	{"slow", 1, func(c *Cluster, f Fault) { c.SlowDisk(f.A, f.For/20) }, func(c *Cluster, f Fault) { c.SlowDisk(f.A, 0) }},
	{"hang", 1, func(c *Cluster, f Fault) { c.HangDisk(f.A) }, func(c *Cluster, f Fault) { c.unhang(f.A) }},
	{"full", 1, func(c *Cluster, f Fault) { c.FillDisk(f.A, true) }, func(c *Cluster, f Fault) { c.FillDisk(f.A, false) }},
	{"write-error", 1, func(c *Cluster, f Fault) { c.FailWrites(f.A, true) }, func(c *Cluster, f Fault) { c.FailWrites(f.A, false) }},
	{"sync-error", 1, func(c *Cluster, f Fault) { c.FailSync(f.A) }, restartDead},
	{"wipe", 1, func(c *Cluster, f Fault) { c.harm(f, bearable{least: 3}, func() { c.Wipe(f.A) }) }, nil},
	{"rot", 1, func(c *Cluster, f Fault) { c.harm(f, bearable{least: 2}, func() { c.Rot(f.A) }) }, nil},
	{"old-disk", 1, (*Cluster).age, nil},
	{"clock", 1, func(c *Cluster, f Fault) { c.JumpClock(f.A, jump(f)) }, nil},
	{"flap", 2, func(c *Cluster, f Fault) { c.Flap(f.A, f.B, f.For) }, nil},
	{"long-tail", 0, func(c *Cluster, _ Fault) { c.LongTail(true) }, func(c *Cluster, _ Fault) { c.LongTail(false) }},
	{"storm", 0, func(c *Cluster, f Fault) { c.Weather(20, 20*time.Millisecond) },
		func(c *Cluster, f Fault) { c.Weather(0, 300*time.Microsecond) }},
}

// jump returns how far a fault sets a clock, up to an hour: forward if the fault lasts for an even number of
// milliseconds, otherwise back.
func jump(f Fault) time.Duration {
	by := min(time.Minute+100*f.For, time.Hour)
	if f.For.Milliseconds()%2 != 0 {
		return -by
	}
	return by
}

func restartDead(c *Cluster, f Fault) {
	if c.node(f.A).life.dead {
		c.Restart(f.A)
	}
}

func mend(c *Cluster, f Fault) {
	c.logFault("nodes %d and %d reach each other", f.A, f.B)
	for _, w := range []way{{c.node(f.A).id, c.node(f.B).id}, {c.node(f.B).id, c.node(f.A).id}} {
		delete(c.network.cut, w)
	}
}

// Plan draws faults for a period from the cluster's seed: one per interval every on average, of half of the common kinds. It is for
// tests with their own clients.
func (c *Cluster) Plan(during, every time.Duration) []Fault {
	r := c.Stream(streamFaults)
	half := func(string) bool { return r.IntN(2) == 0 }
	kinds := namesOf(faults, half)
	if len(c.groups) > 0 {
		kinds = append(kinds, namesOf(groupFaults, half)...)
	}
	if len(kinds) == 0 {
		kinds = []string{"kill"}
	}
	return drawOf(kinds, r, len(c.nodes), c.Now(), c.Now()+during, every)
}

// Suffer schedules faults, which happen during Run.
func (c *Cluster) Suffer(plan []Fault) {
	for _, f := range plan {
		kind := kindOf(f.Kind)
		c.clock.AfterFunc(f.At-c.Now(), func() {
			if c.healed || c.broken != nil {
				return
			}
			c.suffered[f.Kind]++
			kind.begin(c, f)
			c.checkProgress(f)
			if kind.end != nil {
				c.clock.AfterFunc(f.For, func() { kind.end(c, f) })
			}
		})
	}
}

// drawOf draws faults of these kinds: one per interval every on average.
func drawOf(kinds []string, r *rand.Rand, nodes int, from, to, every time.Duration) (drawn []Fault) {
	for at := from; ; {
		at += time.Duration(r.ExpFloat64() * float64(every))
		if at >= to {
			return drawn
		}
		drawn = append(drawn, drawFault(kinds, r, nodes, at))
	}
}

func drawFault(kinds []string, r *rand.Rand, nodes int, at time.Duration) Fault {
	a := r.IntN(nodes)
	b := (a + 1 + r.IntN(max(1, nodes-1))) % nodes
	length := 50*time.Millisecond + time.Duration(r.ExpFloat64()*float64(2*time.Second))
	f := Fault{At: at.Round(time.Millisecond), Kind: kinds[r.IntN(len(kinds))], For: length.Round(time.Millisecond)}
	if k := kindOf(f.Kind); k.nodes > 0 {
		f.A = a + 1
		if k.nodes > 1 {
			f.B = b + 1
		}
	}
	return f
}
