package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/troupe/troupe/test/bench/figures"
)

// variant is a contender with the configs of its topics. It has a column in the tables.
type variant struct {
	column, contender string
	configs           map[string]string
}

const (
	troupeSyncing = "Troupe"
	troupeCaching = "Troupe, `write.caching`"
	kafkaSyncing  = "Kafka, `flush.messages=1`"
	kafkaCaching  = "Kafka"
	lastRelease   = "earlier release"
)

var variants = []variant{
	{troupeSyncing, "troupe", nil},
	{kafkaSyncing, "kafka", map[string]string{"flush.messages": "1"}},
	{troupeCaching, "troupe", map[string]string{"write.caching": "true"}},
	{kafkaCaching, "kafka", nil},
	{lastRelease, "release", nil},
}

// comparisons are the columns with ratios of two variants.
var comparisons = []struct{ column, ours, theirs string }{
	{"both sync", troupeSyncing, kafkaSyncing},
	{"neither syncs", troupeCaching, kafkaCaching},
	{"defaults", troupeSyncing, kafkaCaching},
	{"to the release", troupeSyncing, lastRelease},
}

// comparedTable has a row for each figure of each load.
type comparedTable struct {
	figures.Table
	section       string
	lowerIsBetter bool
}

// add adds one round of a load, by the columns of its variants.
func (t *comparedTable) add(load string, results map[string]result) {
	for i, f := range results[troupeSyncing].figures {
		row, stolen := load+f.suffix, 0.0
		for _, v := range variants {
			if res, measured := results[v.column]; measured {
				t.Add(row, v.column, res.figures[i].value)
				stolen = max(stolen, res.usage.stolen)
			}
		}
		for _, c := range comparisons {
			if ours, theirs := results[c.ours].figures, results[c.theirs].figures; ours != nil && theirs != nil && theirs[i].value != 0 {
				t.Add(row, c.column, ours[i].value/theirs[i].value)
			}
		}
		t.Add(row, "stolen, s", stolen)
	}
}

// Print writes the worst and the best row of each comparison, and then all rows.
func (t *comparedTable) Print(w io.Writer) {
	var extremes string
	for _, c := range comparisons {
		cells := t.Column(c.column)
		if len(cells) < 2 {
			continue
		}
		slices.SortFunc(cells, func(a, b figures.Cell) int { return cmp.Compare(a.Median, b.Median) })
		if t.lowerIsBetter {
			slices.Reverse(cells)
		}
		worst, best := cells[0], cells[len(cells)-1]
		extremes += fmt.Sprintf("| %s | **%s** (%s) | **%s** (%s) |\n", c.column, figures.Format(worst.Median), worst.Row,
			figures.Format(best.Median), best.Row)
	}
	if extremes != "" {
		fmt.Fprintf(w, "| ratio | Troupe's worst row | its best row |\n| --- | --- | --- |\n%s\n", extremes)
	}
	t.Table.Print(w)
}
