package brokersim

import (
	"flag"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

var (
	tieredFrom  = flag.Uint64("tiered.from", 0, "the first seed with tiered topics")
	tieredCount = flag.Int("tiered.seeds", 0, "how many seeds with tiered topics")
)

func TestTieredRecordsStayReadableAndGarbageGoes(t *testing.T) {
	long.Test(t)
	seeds, reached := *tieredCount, map[string]int{}
	if seeds == 0 {
		seeds = 4
	}
	for n := range uint64(seeds) {
		p := Draw(*tieredFrom+n, 0, 12*time.Second, tieredTopic, "history")
		o := playTiered(t, p)
		if o.Broken != nil {
			t.Errorf("%v\n\n%v\n%s", o.Broken, p, o.Trace.Last(shownLines))
		} else if n%50 == 0 {
			if err := o.Same(playTiered(t, p)); err != nil {
				t.Errorf("seed %d: %v", p.Seed, err)
			}
		}
		for mark, count := range o.Marks {
			reached[mark] += count
		}
	}
	for _, mark := range marks[readRemotely:] {
		t.Logf("%d times: %s", reached[mark], mark)
	}
	if reached[readRemotely.String()] == 0 || reached[garbageDeleted.String()] == 0 {
		t.Errorf("got %v, want reads from the bucket and deleted garbage", reached)
	}
}

func playTiered(t *testing.T, p *Plan) *Outcome {
	t.Helper()
	o, err := Play(p)
	if err != nil {
		t.Fatal(err)
	}
	return o
}
