//go:build e2e

package main

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
)

func TestVerdictsMarkOnlyDifferencesBeyondTheNoise(t *testing.T) {
	theirs := []float64{100, 70, 102, 99, 101, 100} // the machine was faster in the second round
	for _, c := range []struct {
		name       string
		ours       []float64
		cost, rate verdict
	}{
		{"identical", theirs, same, same},
		{"always higher", []float64{120, 85, 125, 119, 121, 118}, worse, better},
		{"always lower", []float64{80, 55, 75, 81, 79, 82}, better, worse},
		{"always a little higher", []float64{105, 74, 106, 105, 107, 105}, same, same},
		{"one outlier", []float64{100, 70, 900, 99, 101, 100}, same, same},
		{"mostly higher", []float64{120, 72, 125, 119, 121, 118}, noisy, noisy},
		{"five rounds", []float64{200, 200, 200, 200, 200}, unjudged, unjudged},
		{"a round without work", []float64{100, 70, 0, 99, 101, 100}, failed, failed},
		{"infinite", []float64{math.Inf(1)}, failed, failed},
		{"not a number", []float64{math.NaN()}, failed, failed},
	} {
		if cost, rate := judge(theirs, c.ours, false), judge(theirs, c.ours, true); cost != c.cost || rate != c.rate {
			t.Errorf("%s: got %q as a cost and %q as a rate, want %q and %q", c.name, cost, rate, c.cost, c.rate)
		}
	}
}

func TestVerdictsFailTheComparison(t *testing.T) {
	halved := func(name string) [2][][]figure {
		rounds := func(v float64) [][]figure { return slices.Repeat([][]figure{{{name, v}}}, verdictRounds) }
		return [2][][]figure{base: rounds(100), checkout: rounds(50)}
	}
	for want, o := range map[verdict]outcome{
		worse:    {rounds: halved("MiB/s")},
		better:   {rounds: halved("CPU s/GiB")},
		failed:   {rounds: halved("CPU s/GiB"), err: errors.New("timeout")},
		unjudged: {},
	} {
		var got strings.Builder
		err := printVerdicts(&got, "release", []outcome{o})
		if fails := want == worse || want == failed; (err != nil) != fails || !strings.Contains(got.String(), "| "+string(want)) {
			t.Errorf("got error %v and\n%s\nwant the verdict %q, and an error: %t", err, &got, want, fails)
		}
	}
}
