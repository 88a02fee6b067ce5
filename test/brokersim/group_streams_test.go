package brokersim

import (
	"flag"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

var threadSeeds = flag.Int("sim.threads", 4, "how many seeds have a streams group")

func TestTasksAreActiveOnceAndStreamsGroupsSettle(t *testing.T) {
	long.Test(t)
	for seed := range uint64(*threadSeeds) {
		p := newPlan(seed, 3, 30*time.Second)
		p.Works = []string{"orders", streamsWork}
		p.knobs.partitions, p.knobs.producers, p.knobs.pause = 3+int(seed%6), 1, 200*time.Millisecond
		kinds := []string{"kill", "power", "cut"}
		for _, k := range groupFaults {
			kinds = append(kinds, k.kind)
		}
		p.Aim(1500*time.Millisecond, kinds...)
		o, err := Play(p)
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken != nil {
			t.Errorf("got %v, want no broken promise; save this plan for `troupe sim replay FILE --trace`:\n%s", o.Broken, p)
		}
	}
}
