package partitions

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
)

// Memory that deleted partitions keep would add up on a node whose topics come and go.
func TestDeletedPartitionsFreeTheirMemory(t *testing.T) {
	const partitions = 40
	n := startNode(t, t.TempDir())
	defer n.stop()
	var left []weak.Pointer[hosted]
	for i := range int32(partitions) {
		p := n.lead(i)
		if a := appendTo(p, replicatest.Batch(1, 0, 0, 1, 1)); a.Err != nil {
			t.Fatal(a.Err)
		}
		left = append(left, weak.Make(p.(*hosted)))
	}
	for _, id := range n.host.All() {
		gone := make(chan struct{})
		n.host.Delete(id, func() { close(gone) })
		await(t, gone, "a partition to be deleted")
	}
	poll.Within(t, 10*time.Second, func() error {
		runtime.GC()
		still := 0
		for _, p := range left {
			if p.Value() != nil {
				still++
			}
		}
		return poll.Want(still == 0, "%d of %d deleted partitions are still in memory, want 0", still, partitions)
	})
}
