package brokersim

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// A plan in which a cluster loses its majority for good is reduced to the faults that take the majority away.
func TestShrink(t *testing.T) {
	long.Test(t)
	kinds := faults
	t.Cleanup(func() { faults = kinds })
	// A planted bug: a cut, while node 2 is down, breaks a promise.
	faults = append([]faultKind{{"bug", 2, func(c *Cluster, f Fault) {
		if c.node(2).life.dead {
			c.violated("planted", "node 2 was down when nodes %d and %d met a bug", f.A, f.B)
		}
	}, nil}}, faults...)

	p := newPlan(3, 5, 30*time.Second)
	p.Works = []string{"orders", "tail", groupWork}
	p.Faults = append(drawOf(survivableFaults, Stream(3, streamFaults), 5, 0, 10*time.Second, 2*time.Second),
		Fault{10 * time.Second, "kill", 2, 0, 3 * time.Second}, Fault{11 * time.Second, "bug", 1, 3, 0},
		Fault{12 * time.Second, "pause", 1, 0, time.Second})
	small, o, err := Shrink(p, 60, nil)
	if err != nil {
		t.Fatal(err)
	}
	if o.Broken == nil || o.Broken.Checker != "planted" || len(small.Faults) != 2 || len(small.Works) != 0 || small.Nodes != 3 ||
		small.For > 15*time.Second || small.knobs != plain {
		t.Errorf("%v\nis left of\n%v", small, p)
	}
	if _, _, err := Shrink(&Plan{Seed: 1, Nodes: 1, For: time.Second, knobs: plain}, 5, nil); err == nil {
		t.Error("a plan that breaks nothing was shrunk")
	}
}
