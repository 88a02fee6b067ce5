package main

import (
	"strings"
	"testing"
)

func TestClusterBackupLeavesOutExcludedTopics(t *testing.T) {
	t.Parallel()
	s := newClaimedStore(t)
	for _, c := range []struct{ command, want string }{
		{"topic create kept --partitions 2", "created"},
		{"topic create scratch --set restore.points.exclude=true", "created"},
		{"produce kept", "produced"},
		{"cluster backup --operator " + s.http, "1 topic, 2 partitions"},
	} {
		if got := runShell(t, nil, "x\n", strings.Fields(c.command+" --bootstrap "+s.kafka)...); !strings.Contains(got, c.want) {
			t.Fatalf("%s: got %q, want %q", c.command, got, c.want)
		}
	}
}
