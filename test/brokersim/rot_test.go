package brokersim_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

var rotSeeds = flag.Int("sim.rot", 1, "how many seeds corrupt old segments")

// A bit flips in every log of a node, including a compacted one and the metadata's.
func TestCorruptOldSegmentsHeal(t *testing.T) {
	long.Test(t)
	for name, faults := range map[string]string{
		"alone":                  "at 6s rot-old %[1]d",
		"beside a replacement":   "at 6s rot-wipe %[1]d %[2]d for 1s",
		"with a power loss, too": "at 6s rot-wipe %[1]d %[2]d for 1s\nat 6.05s power %[1]d for 1s",
	} {
		for seed := 1; seed <= *rotSeeds; seed++ {
			t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
				p, err := brokersim.ParsePlan(fmt.Sprintf("seed %d\nnodes 3\nfor 25s\n", seed) +
					"knobs files=true skew=0s partitions=3 producers=2 pause=200ms\nwork orders\nwork table\n" +
					fmt.Sprintf(faults, 1+(seed+2)%3, 1+seed%3))
				if err != nil {
					t.Fatal(err)
				}
				o, err := brokersim.Play(p)
				if err != nil {
					t.Fatal(err)
				}
				if o.Broken != nil {
					t.Fatalf("%v\n%s", o.Broken, o.Trace.Last(60))
				}
				got, want := o.Marks["a damaged file was fetched anew"], o.Marks["a bit flipped in what was synced"]
				if got != want || want < 5 {
					t.Errorf("got %d of %d bits repaired, want all of at least 5", got, want)
				}
			})
		}
	}
}
