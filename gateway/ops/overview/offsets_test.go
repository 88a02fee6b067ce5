package overview

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestPositionsOutsideOfTheLogResolveToTheNearestOffset(t *testing.T) {
	listed := func(offset int64) kadm.ListedOffsets { return kadm.ListedOffsets{"t": {0: {Offset: offset}}} }
	for _, c := range []struct {
		at          Position
		timed, want int64
	}{
		{Position{}, 10, 10}, {Position{End: true}, 10, 20},
		{Position{Offset: new(int64(5))}, 10, 10}, {Position{Offset: new(int64(15))}, 10, 15}, {Position{Offset: new(int64(25))}, 10, 20},
		{Position{Time: new(time.UnixMilli(1))}, 12, 12}, {Position{Time: new(time.UnixMilli(1))}, -1, 20},
		{Position{Time: new(time.UnixMilli(1))}, 21, 20},
	} {
		ranges := Ranges{c.at, listed(10), listed(20), listed(c.timed), nil}
		if got, exists, err := ranges.Of("t", 0); !exists || err != nil || got != (Range{10, c.want, 20}) {
			t.Errorf("%+v with %d by time: got %+v, %v and %v, want offset %d", c.at, c.timed, got, exists, err, c.want)
		}
	}
}
