package brokersim

import (
	"flag"
	"fmt"
	"testing"
	"time"
)

var regionSeeds = flag.Uint64("sim.regions", 2, "how many seeds lose regions")

// drawRegionLosses returns a plan in which one region after the other is lost as a whole, and returns. Odd seeds have transactions.
func drawRegionLosses(seed uint64) *Plan {
	r := Stream(seed, streamFaults)
	p := newPlan(seed, []int{3, 3, 6}[r.IntN(3)], 30*time.Second)
	p.knobs.roundTrip, p.knobs.racks = []time.Duration{30, 100, 150}[r.IntN(3)]*time.Millisecond, 3
	p.Works = [][]string{{"orders", groupWork}, {"transfers", "chain", "late-messages", resumeWork}}[seed%2]
	for at := time.Duration(0); ; {
		region, kind := r.IntN(3), []string{"kill", "power", "cut"}[r.IntN(3)]
		lasts := time.Duration(500+r.IntN(8000)) * time.Millisecond
		if at += time.Duration(1000+r.IntN(4000)) * time.Millisecond; at >= p.For {
			return p
		}
		for a := region; a < p.Nodes; a += 3 {
			if kind != "cut" {
				p.Faults = append(p.Faults, Fault{At: at, Kind: kind, A: a + 1, For: lasts})
				continue
			}
			for b := range p.Nodes {
				if b%3 != region {
					p.Faults = append(p.Faults, Fault{At: at, Kind: kind, A: a + 1, B: b + 1, For: lasts})
				}
			}
		}
		at += lasts
	}
}

func TestLostRegionsBreakNoPromise(t *testing.T) {
	for seed := range *regionSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := drawRegionLosses(seed)
			o, err := Play(p)
			if err != nil {
				t.Fatal(err)
			}
			if o.Broken != nil {
				t.Errorf("got %v, want no broken promise; save this plan for `troupe sim replay FILE --trace`:\n%s", o.Broken, p)
			}
		})
	}
}
