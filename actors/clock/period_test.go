package clock

import (
	"testing"
	"time"
)

func TestPeriodsEndTogetherAndNeverLate(t *testing.T) {
	for _, interval := range []time.Duration{100 * time.Millisecond, 250 * time.Millisecond, time.Second} {
		for late := time.Duration(0); late < time.Second; late += 7 * time.Millisecond {
			c := NewVirtual(time.Unix(100, 0).Add(late))
			got := Period(c, interval)
			if ends := c.Now().Add(got); got > interval || got <= interval-grid || !ends.Equal(ends.Truncate(grid)) {
				t.Fatalf("%v, %v after a full second: got %v, want the longest delay up to the interval that ends at a multiple of %v",
					interval, late, got, grid)
			}
		}
	}
}

func TestShortAndOddPeriodsAreNotShortened(t *testing.T) {
	c := NewVirtual(time.Unix(100, 0).Add(grid - 1))
	for _, want := range []time.Duration{20 * time.Millisecond, grid, 120 * time.Millisecond} {
		if got := Period(c, want); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
