package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/partitions/replica/replicatest"
)

func TestLinksGetPatienceOnlyWithVeryManyReplicas(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), time.Hour)
	defer n.stop()
	if a := appendTo(n.lead(0), replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil || n.host.occupancy.countOpen() != 1 {
		t.Fatalf("got %d open partitions and error %v, want 1", n.host.occupancy.countOpen(), a.Err)
	}
	for open, want := range map[int64]time.Duration{1: 0, 10_000: 0, 20_000: 500 * time.Millisecond, 100_000: 4500 * time.Millisecond} {
		n.host.occupancy.openCount.Store(open)
		if got := n.host.LinkPatience(); got != want {
			t.Errorf("with %d open replicas: got %v, want %v", open, got, want)
		}
	}
}
