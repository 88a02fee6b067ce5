package doctor

import (
	"fmt"
	"slices"
	"testing"
)

func TestHoldupsOfCompactionAndRetentionAreWarnings(t *testing.T) {
	e := soundCluster()
	e.nodes[0].report.Holdups = Holdups{CompactionLacksRoom: []string{"partition 0 of a"}, FutureTimestamp: []string{"partition 2 of c"}}
	e.nodes[1].report.Holdups = Holdups{CompactionLacksRoom: []string{"partition 0 of a"}, CompactionHeldBack: []string{"partition 1 of b"}}
	e.nodes[1].report.Holdups.CopyLacksRoom = []string{"partition 3 of d"}
	var got []string
	for _, f := range e.Findings() {
		got = append(got, fmt.Sprint(f.Severity, " ", f.Nodes, " ", f.Text))
	}
	want := []string{"warning [0 1] the disk has no room for the compaction of partition 0 of a",
		"warning [0] a timestamp in the future holds up retention.ms in partition 2 of c",
		"warning [1] a disk is nearly full, and compaction has to wait in partition 1 of b",
		"warning [1] a replica can't catch up, as the disk has no room for the leader's files beside its own, in partition 3 of d"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
