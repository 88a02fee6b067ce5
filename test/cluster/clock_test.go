package cluster

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

func TestShiftedClockMeasuresDurationsCorrectly(t *testing.T) {
	for _, by := range []time.Duration{0, 5 * time.Hour, -7 * time.Hour} {
		before := time.Now()
		wrong := ahead{clock.System(), int64(by.Seconds())}.Now()
		after := time.Now()
		if day := wrong.Round(0).Add(-by); day.Before(before.Round(0)) || day.After(after.Round(0)) {
			t.Errorf("%s ahead: got the time of day %s without the shift, want one from %s to %s", by, day, before, after)
		}
		if wrong.Before(before) || wrong.After(after) {
			t.Errorf("%s ahead: got the monotonic time of %s, want one from %s to %s", by, wrong, before, after)
		}
	}
}
