package brokersim

import (
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestRunsReachAllStatesOfCommitLog(t *testing.T) {
	long.Test(t)
	for name, text := range map[string]string{
		"lone store": "nodes 1\nfor 5s\nknobs files=false commit-log=65536 sync-lag=40ms\nwork lone-store",
		"cluster": `for 9s
knobs files=true commit-log=65536 sync-lag=40ms partitions=4 producers=5 pause=20ms
work orders
at 4s blackout for 200ms
at 7s sync-error 1 for 300ms
at 7.5s sync-error 2 for 300ms
at 8s sync-error 3 for 300ms`,
	} {
		t.Run(name, func(t *testing.T) {
			p, err := ParsePlan(text)
			if err != nil {
				t.Fatal(err)
			}
			missing := map[string]bool{}
			for _, m := range []Sometimes{replayed, checkpointed, commitLogFull, directWriteTorn, writeBackLost} {
				missing[m.String()] = true
			}
			for ; p.Seed <= 10 && len(missing) > 0; p.Seed++ {
				for mark := range playTwice(t, p).Marks {
					delete(missing, mark)
				}
			}
			if len(missing) > 0 {
				t.Errorf("marks that were not reached: got %v, want none", missing)
			}
		})
	}
}

// playTwice fails the test unless both runs are equal and break no promise.
func playTwice(t *testing.T, p *Plan) *Outcome {
	t.Helper()
	var runs [2]*Outcome
	for i := range runs {
		o, err := Play(p)
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken != nil {
			t.Fatalf("%v\n%s", o.Broken, o.Trace.Last(60))
		}
		runs[i] = o
	}
	if err := runs[0].Same(runs[1]); err != nil {
		t.Errorf("seed %d: %v", p.Seed, err)
	}
	return runs[0]
}
