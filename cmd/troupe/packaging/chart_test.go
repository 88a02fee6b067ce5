//go:build e2e

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

func TestChartHasTheVersionOfTheRelease(t *testing.T) {
	long.NeedCommands(t, "tar")
	dir := t.TempDir()
	name, err := writeChart(dir, "1.2.0+more", time.Unix(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	want := "\nversion: 1.2.0+more\nappVersion: 1.2.0-more\n"
	if got := run(t, dir, "", "tar", "-xzOf", name, "troupe/Chart.yaml"); !strings.Contains(got, want) {
		t.Errorf("Chart.yaml is\n%s\nwant it to have%s", got, want)
	}
	if got := run(t, dir, "", "tar", "-tzf", name); !strings.Contains(got, "troupe/templates/_helpers.tpl\n") {
		t.Errorf("the chart has the files\n%s\nwant all templates", got)
	}
}
