package msg

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestManualHasTheTimesOfFailureDetection(t *testing.T) {
	rows := map[string][]time.Duration{
		"The leader's process exits":           {WithholdTicks * Tick},
		"The leader's node is silent":          {LinkTimeout},
		"The leader is blocked in a write":     {(StuckTicks + WithholdTicks) * Tick, (QueuedStuckTicks + WithholdTicks) * Tick},
		"The leader's links are slow":          {LeaseTicks * Tick, FaultyLateness, HealthHistory},
		"The leader's disk is slow":            {HandoverDelay, DiskStall, SlowStalling, HealthHistory},
		"The leader gets nothing acknowledged": {ResignTicks * Tick, StallProbation},
		"A follower acknowledges nothing":      {InSyncLag},
	}
	page, err := os.ReadFile("../../docs/reference/replication.md")
	if err != nil {
		t.Fatal(err)
	}
	seconds := regexp.MustCompile(`([0-9.]+) s\b`)
	for failure, want := range rows {
		_, row, _ := strings.Cut(string(page), "| "+failure+" |")
		row, _, _ = strings.Cut(row, "\n")
		var got []time.Duration
		for _, match := range seconds.FindAllStringSubmatch(row, -1) {
			d, err := time.ParseDuration(match[1] + "s")
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, d)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", failure, got, want)
		}
	}
}
