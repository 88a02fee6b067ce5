package perf

import (
	"math"
	"sync"
	"time"
)

// A histogram keeps three significant digits of the nanoseconds, up to 10^14 (27 hours).
const (
	perDecade = 900
	cells     = 1000 + 11*perDecade
)

// Histogram counts durations in constant memory. Its percentiles are off by at most 0.5 %. The zero value is empty, and it is safe for
// concurrent use.
type Histogram struct {
	mu       sync.Mutex
	counts   [cells]int64
	n        int64
	sum      float64
	min, max time.Duration
}

// Summary describes durations, in milliseconds. All figures are 0 if Count is.
type Summary struct {
	Count int64   `json:"count"`
	Min   float64 `json:"min_ms"`
	Mean  float64 `json:"mean_ms"`
	P50   float64 `json:"p50_ms"`
	P90   float64 `json:"p90_ms"`
	P99   float64 `json:"p99_ms"`
	P999  float64 `json:"p999_ms"`
	Max   float64 `json:"max_ms"`
	// Buckets reach from the shortest duration to the longest, without gaps.
	Buckets []Bucket `json:"histogram"`
}

// Bucket counts the durations below a bound that no earlier bucket has.
type Bucket struct {
	Below float64 `json:"below_ms"`
	Count int64   `json:"count"`
}

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) {
	d = max(d, 0)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.n == 0 || d < h.min {
		h.min = d
	}
	h.max = max(h.max, d)
	h.counts[cellOf(d)]++
	h.n++
	h.sum += float64(d)
}

// Count returns the number of durations.
func (h *Histogram) Count() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.n
}

// Reset empties the histogram.
func (h *Histogram) Reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.counts[:])
	h.n, h.sum, h.min, h.max = 0, 0, 0, 0
}

// Summary returns the percentiles and buckets.
func (h *Histogram) Summary() Summary {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.n == 0 {
		return Summary{Buckets: []Bucket{}}
	}
	return Summary{Count: h.n, Min: millis(h.min), Mean: millis(time.Duration(h.sum / float64(h.n))), P50: h.permille(500),
		P90: h.permille(900), P99: h.permille(990), P999: h.permille(999), Max: millis(h.max), Buckets: h.buckets()}
}

// permille returns the shortest duration that at least that share of all durations do not exceed.
func (h *Histogram) permille(share int64) float64 {
	cell := 0
	for rank := (h.n*share + 999) / 1000; rank > h.counts[cell]; cell++ {
		rank -= h.counts[cell]
	}
	middle := (startOf(cell) + startOf(cell+1)) / 2
	return millis(min(max(middle, h.min), h.max))
}

// buckets has six buckets for each power of ten.
func (h *Histogram) buckets() (all []Bucket) {
	cell, left := 0, h.n
	for decade := time.Microsecond; ; decade *= 10 {
		for _, factor := range []time.Duration{10, 15, 20, 30, 50, 70} {
			b := Bucket{Below: millis(decade * factor)}
			for ; cell < cells && startOf(cell) < decade*factor; cell++ {
				b.Count += h.counts[cell]
			}
			if b.Count > 0 || len(all) > 0 {
				all = append(all, b)
			}
			if left -= b.Count; left == 0 {
				return all
			}
		}
	}
}

func cellOf(d time.Duration) int {
	decades := 0
	for ; d >= 1000; d /= 10 {
		decades++
	}
	return min(decades*perDecade+int(d), cells-1)
}

// startOf returns the shortest duration of a cell.
func startOf(cell int) time.Duration {
	decades := max(0, (cell-100)/perDecade)
	return time.Duration(cell-decades*perDecade) * time.Duration(math.Pow10(decades))
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
