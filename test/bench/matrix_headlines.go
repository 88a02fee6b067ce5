package main

import (
	"slices"

	"github.com/troupe/troupe/test/bench/figures"
)

// headlines are the rows of the matrix that the README repeats.
var headlines = []struct{ label, section, row, kafka string }{
	{"`kafka-producer-perf-test.sh`, records of 100 bytes: MiB/s", "ProducerPerformance", "100 bytes: MiB/s", kafkaCaching},
	{"One producer, batches of 16 KiB: MiB/s", durability, "6 x 16 KiB x 1: MiB/s", kafkaCaching},
	{"One producer, batches of 16 KiB, when Kafka syncs too: MiB/s", durability, "6 x 16 KiB x 1: MiB/s", kafkaSyncing},
	{"Two producers, records of 900 kB: MiB/s", "shapes", "records of 900 kB: MiB/s", kafkaCaching},
	{"Four transactional producers: transactions/s", "transactions", "4 producers: transactions/s", kafkaCaching},
	{"Four transactional producers: median time of a commit in ms", "transactions", "4 producers: commit p50 ms", kafkaCaching},
	{"1,000 records per second: p99 latency in ms", "latency", "1000/s over 4: p99 ms", kafkaCaching},
	{"A light client beside eight bulk producers: p99 latency in ms", "crowd", "8 producers: light client p99 ms", kafkaCaching},
	{"Eight bulk producers beside a light client: MiB/s", "crowd", "8 producers: MiB/s", kafkaCaching},
}

// summarize returns the table of headlines, or nil unless all were measured for both brokers.
func summarize(tables []*comparedTable) *figures.Table {
	summary := &figures.Table{Rows: "load"}
	for _, h := range headlines {
		t := tables[slices.IndexFunc(tables, func(t *comparedTable) bool { return t.section == h.section })]
		ours, theirs := t.Values(h.row, troupeSyncing), t.Values(h.row, h.kafka)
		if len(ours) == 0 || len(theirs) == 0 {
			return nil
		}
		summary.Add(h.label, "Troupe", figures.Median(ours))
		summary.Add(h.label, "Kafka", figures.Median(theirs))
	}
	return summary
}
