package main

import "github.com/troupe/troupe/test/bench/figures"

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
var comparisons = []figures.Quotient{
	{Column: "both sync", Ours: troupeSyncing, Theirs: kafkaSyncing},
	{Column: "neither syncs", Ours: troupeCaching, Theirs: kafkaCaching},
	{Column: "Troupe ÷ Kafka", Ours: troupeSyncing, Theirs: kafkaCaching},
	{Column: "to the release", Ours: troupeSyncing, Theirs: lastRelease},
}

// comparedTable has a row for each figure of each load.
type comparedTable struct {
	figures.Table
	section string
}

func newComparedTable(section, heading string) *comparedTable {
	return &comparedTable{figures.Table{Rows: heading, Quotients: comparisons}, section}
}

// add adds one round of a load, by the columns of its variants.
func (t *comparedTable) add(load string, results map[string]result) {
	for i, f := range results[troupeSyncing].figures {
		row := load + ": " + f.suffix
		for _, v := range variants {
			if res, measured := results[v.column]; measured {
				t.Add(row, v.column, res.figures[i].value)
			}
		}
	}
}
