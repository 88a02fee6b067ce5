package clock

import (
	"testing"
	"time"
)

func TestShiftMovesOnlyTheTimeOfDay(t *testing.T) {
	if err := CheckShift(); err != nil {
		t.Fatal(err)
	}
	now := System().Now()
	for _, seconds := range []int64{0, 30 * 86400, -50 * 365 * 86400} {
		for _, from := range []time.Time{now, now.Round(0)} {
			if got := Shift(from, seconds).UnixNano() - now.UnixNano(); got != seconds*1e9 {
				t.Errorf("%v: got a shift of %d ns, want %d s", from, got, seconds)
			}
		}
		if got := Shift(now, seconds); !got.Equal(now) {
			t.Errorf("got %v, want the monotonic reading of %v", got, now)
		}
	}
}

func TestShiftThatCannotKeepTheMonotonicReadingChangesNothing(t *testing.T) {
	now := System().Now()
	if got := Shift(now, 200*365*86400); got.String() != now.String() {
		t.Errorf("got %v, want %v", got, now)
	}
}
