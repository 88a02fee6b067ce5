package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/troupe/troupe/test/bench/figures"
)

const (
	// If noise alone makes a figure worse in one round of three, it does so in all of six rounds once in 729 times.
	verdictRounds = 6
	// tolerance is the factor by which figures may differ and still count as the same.
	tolerance = 1.1
)

type verdict string

const (
	same     verdict = "same"
	better   verdict = "better"
	worse    verdict = "WORSE"
	noisy    verdict = "noisy"
	unjudged verdict = "too few rounds"
	failed   verdict = "FAILED"
)

// judge compares the checkout's rounds of a figure with those of the base, pair by pair, since a machine's speed drifts over minutes.
func judge(theirs, ours []float64, moreIsBetter bool) verdict {
	for _, v := range slices.Concat(theirs, ours) {
		if v <= 0 || math.IsNaN(v) || math.IsInf(v, 0) { // no work was done, or the process has exited
			return failed
		}
	}
	ratios := figures.Ratios(ours, theirs)
	if len(ratios) < verdictRounds {
		return unjudged
	}
	higher, lower := worse, better
	if moreIsBetter {
		higher, lower = better, worse
	}
	switch ratio := figures.Median(ratios); {
	case slices.Min(ratios) > tolerance:
		return higher
	case slices.Max(ratios) < 1/tolerance:
		return lower
	case max(ratio, 1/ratio) <= tolerance:
		return same
	}
	return noisy
}

// outcome is what both sides made of a load.
type outcome struct {
	load   string
	rounds [2][][]figure // by side
	err    error
}

// values returns one figure of each round.
func (o outcome) values(side, index int) (all []float64) {
	for _, round := range o.rounds[side] {
		all = append(all, round[index].value)
	}
	return all
}

// printVerdicts writes the table. It returns an error for each row that is worse or has failed.
func printVerdicts(w io.Writer, commit string, outcomes []outcome) error {
	var errs []error
	table := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
	line := func(cells ...string) { fmt.Fprintf(table, "| %s\t|\n", strings.Join(cells, "\t| ")) }
	line("load", "median (range)", commit, "checkout", "ratio", "verdict")
	line(slices.Repeat([]string{"---"}, 6)...)
	for _, o := range outcomes {
		if o.err != nil {
			line(o.load, "", "", "", "", string(failed))
			errs = append(errs, o.err)
			continue
		}
		if len(o.rounds[base]) == 0 || len(o.rounds[checkout]) == 0 {
			line(o.load, "", "", "", "", string(unjudged))
			continue
		}
		for i, f := range o.rounds[base][0] {
			theirs, ours := o.values(base, i), o.values(checkout, i)
			v := judge(theirs, ours, strings.HasSuffix(f.suffix, "/s"))
			line(o.load, f.suffix, spread(theirs), spread(ours), spread(figures.Ratios(ours, theirs)), string(v))
			if v == worse || v == failed {
				errs = append(errs, fmt.Errorf("%s, %s: %s", o.load, f.suffix, v))
			}
		}
	}
	fmt.Fprintf(table, "\n%s or %s: by more than a factor of %g in every round, of at least %d.\n"+
		"%s: the median ratio is beyond that factor, but not every ratio.\n", worse, better, tolerance, verdictRounds, noisy)
	return errors.Join(append(errs, table.Flush())...)
}

func spread(values []float64) string {
	if len(values) == 0 {
		return ""
	}
	return fmt.Sprintf("%s (%s-%s)", figures.Format(figures.Median(values)), figures.Format(slices.Min(values)),
		figures.Format(slices.Max(values)))
}
