package perf

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestHistogramAgreesWithSortedDurations(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var h Histogram
	for _, n := range []int{1, 2, 10, 1000, 20_001} {
		h.Reset()
		all := make([]float64, n)
		for i := range all {
			d := time.Duration(math.Pow(10, 13*random.Float64()))
			h.Add(d)
			all[i] = millis(d)
		}
		slices.Sort(all)
		s := h.Summary()
		for share, got := range map[int]float64{500: s.P50, 900: s.P90, 990: s.P99, 999: s.P999} {
			if want := all[(n*share+999)/1000-1]; math.Abs(got-want) > want*0.005 {
				t.Errorf("%d of 1000 of %d durations: got %g ms, want %g", share, n, got, want)
			}
		}
		if s.Count != int64(n) || s.Min != all[0] || s.Max != all[n-1] {
			t.Errorf("got %d durations from %g to %g ms, want %d from %g to %g", s.Count, s.Min, s.Max, n, all[0], all[n-1])
		}
		var below int64
		for _, b := range s.Buckets {
			below += b.Count
			if want, _ := slices.BinarySearch(all, b.Below); below != int64(want) {
				t.Errorf("%d durations: got %d below %g ms, want %d", n, below, b.Below, want)
			}
		}
		if below != int64(n) {
			t.Errorf("got %d durations in the buckets, want %d", below, n)
		}
	}
}

func TestHistogramTakesAnyDuration(t *testing.T) {
	var h Histogram
	if s := h.Summary(); s.Count != 0 || s.Buckets == nil {
		t.Errorf("got %+v, want no durations and an empty list of buckets", s)
	}
	h.Add(-time.Second)
	h.Add(math.MaxInt64)
	if s := h.Summary(); s.Count != 2 || s.Min != 0 || s.Max != millis(math.MaxInt64) {
		t.Errorf("got %d durations from %g to %g ms, want 2 from 0 to the longest", s.Count, s.Min, s.Max)
	}
}
