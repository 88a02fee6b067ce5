package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

func TestLoadFollowsPartitionsThatGrowCloseAndStop(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	all := []msg.Partition{n.lead(0), n.lead(1), n.lead(2)}
	expect := func(when string) {
		t.Helper()
		var want int64
		for _, p := range all {
			n.awaitIdle(p)
			want += p.View().State().Size
		}
		if led, got := n.host.Load(); led != len(all) || got != want {
			t.Errorf("%s: got %d leaders and %d bytes, want %d and %d", when, led, got, len(all), want)
		}
	}
	for _, p := range all {
		if a := appendTo(p, replicatest.Batch(-1, 0, 0, 3, 1)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	expect("after appends")
	for _, opening := range []bool{false, true} {
		p, stopped := all[0].(*hosted), make(chan struct{})
		all = all[1:]
		if opening {
			p.mu.Lock()
			err := p.openFor()
			p.mu.Unlock()
			if err != nil {
				t.Fatal(err)
			}
		}
		n.host.Stop(p.spec.ID, func() { close(stopped) })
		await(t, stopped, "a partition to stop")
		expect("after a stop")
	}
}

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
