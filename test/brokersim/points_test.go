package brokersim

import (
	"flag"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

var (
	pointsFrom  = flag.Uint64("points.from", 0, "the first seed with restore points")
	pointsCount = flag.Int("points.seeds", 0, "how many seeds with restore points")
)

func TestRestorePointsAreWholeAndConsistentUntilTheyExpire(t *testing.T) {
	long.Test(t)
	seeds, reached := *pointsCount, map[string]int{}
	if seeds == 0 {
		seeds = 2
	}
	for n := range uint64(seeds) {
		p := Draw(*pointsFrom+n, 3, 8*time.Second, tieredTopic, pointsWork, "chain", "table")
		o := playTiered(t, p)
		if o.Broken != nil {
			t.Errorf("%v\n\n%v\n%s", o.Broken, p, o.Trace.Last(shownLines))
		} else if n%50 == 1 {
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
	if reached[pointExpired.String()] == 0 || reached[garbageDeleted.String()] == 0 {
		t.Errorf("got %v, want expired points and deleted garbage", reached)
	}
}
