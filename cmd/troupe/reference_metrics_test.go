package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

var (
	// A metric's help and type are followed by its first sample.
	metricFamily = regexp.MustCompile(`(?m)^# HELP (troupe_([a-z]+)_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)$`)
	metricLabel  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

func metricReference(t *testing.T, page *markdown) {
	page.block("# Metrics")
	page.block("Each node serves these at `/metrics` on its HTTP listener, in Prometheus's format, beside the standard `go_` and\n" +
		"`process_` metrics. One with labels appears with its first series, and `troupe_tls_` only with `--tls`.\n" +
		"[Monitoring](../operate/monitoring.md) names those that are worth an alert.")
	text := scrapeAllMetrics(t)
	families := metricFamily.FindAllStringSubmatch(text, -1)
	if want := strings.Count(text, "# TYPE troupe_"); len(families) != want || want == 0 {
		t.Fatalf("got %d metrics with a help text, want %d", len(families), want)
	}
	rows := map[string][][]string{}
	for _, m := range families {
		var labels []string
		for _, l := range metricLabel.FindAllStringSubmatch(m[5], -1) {
			if l[1] != "le" { // of a histogram's buckets
				labels = append(labels, asCode(l[1]))
			}
		}
		slices.Sort(labels)
		rows[m[2]] = append(rows[m[2]], []string{asCode(m[1]), m[4], strings.Join(labels, ", "), asProse(m[3])})
	}
	for _, subsystem := range cli.SortedKeys(rows) {
		page.block("## `troupe_%s_`", subsystem)
		page.table("metric | type | labels | meaning", rows[subsystem])
	}
}
