package brokersim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// TestPlansAreText holds that a plan that is written and read again is the same plan.
func TestPlansAreText(t *testing.T) {
	for seed := range uint64(50) {
		p := Draw(seed, 0, time.Minute)
		read, err := ParsePlan("# a comment\n\n" + p.String())
		if err != nil {
			t.Fatal(err)
		}
		if read.String() != p.String() || read.knobs != p.knobs {
			t.Errorf("written:\n%s\nread:\n%s", p, read)
		}
	}
}

func TestPlanThatTheLastReleaseHasSavedIsRead(t *testing.T) {
	p, err := ParsePlan("seed 5\nnodes 4\nfor 1m0s\nknobs bandwidth=0 caching=false commit-log=1048576 doors=100 drift=0 " +
		"files=false in-flight=1 partitions=2 pause=20ms producers=2 quiesce=false " +
		"racks=0 records=2 round-trip=0s skew=1m0s sync-lag=40ms throughput=64\n")
	if err != nil || p.knobs.producers != 2 {
		t.Errorf("got %v and %v, want a plan with 2 producers", p, err)
	}
}

// A kind that few seeds have would seldom meet the others.
func TestSeedsDrawEveryKindOfFault(t *testing.T) {
	const seeds, least = 2000, 20
	have := map[string]int{}
	for seed := range uint64(seeds) {
		p := Draw(seed, 0, time.Minute)
		for _, k := range allFaults() {
			if slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == k.kind }) {
				have[k.kind]++
			}
		}
	}
	for _, k := range allFaults() {
		if have[k.kind] < least {
			t.Errorf("%s: got %d of %d seeds with it, want at least %d", k.kind, have[k.kind], seeds, least)
		}
	}
}

func TestInvalidPlansAreRefused(t *testing.T) {
	for _, tt := range []struct{ text, says string }{
		{"seed", "one word behind"},
		{"seed x", "invalid syntax"},
		{"nodes 0", "1 to 100"},
		{"sed 3", "begins with"},
		{"work dreaming", "which there is not"},
		{"knobs colour=red", "colour"},
		{"knobs drift=red", "drift"},
		{"at 3s", "a fault is"},
		{"at soon kill 1", "invalid duration"},
		{"at 3s sing 1", `no fault "sing"`},
		{"at 3s kill", "needs 1 nodes"},
		{"at 3s kill 4", "from 1 to 3"},
		{"at 3s cut 1", "needs 2 nodes"},
		{"at 3s cut 1 2 3", "two nodes at most"},
		{"at 3s kill 1 for x", "invalid duration"},
	} {
		if _, err := ParsePlan(tt.text); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%q: %v, want an error that says %q", tt.text, err, tt.says)
		}
	}
}

// TestSeedsDiffer holds that seeds differ in kind, and do not cost a run its own way.
func TestSeedsDiffer(t *testing.T) {
	long.Test(t)
	sums := map[uint64]bool{}
	for seed := uint64(1); seed <= 4; seed++ {
		for range 2 {
			o, err := Play(Draw(seed, 3, 5*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			sums[o.Trace.Sum] = true
		}
	}
	if len(sums) != 4 {
		t.Errorf("four seeds went %d different ways", len(sums))
	}
}
