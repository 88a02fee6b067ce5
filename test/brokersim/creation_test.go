package brokersim

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// Other founders that campaign meanwhile win some elections, and the controller has to move these leaderships back.
func TestPreferredFoundersWinAllElectionsOfLargeTopic(t *testing.T) {
	long.Test(t)
	const partitions = 600
	for _, sync := range []time.Duration{time.Millisecond, 20 * time.Millisecond} {
		c := New(t, Seed(1), Nodes(3))
		for id := 1; id <= 3; id++ {
			c.SlowDisk(id, sync)
		}
		c.createTopic(gapTopic, partitions, 3, nil)
		awaitLeaders(c, partitions)
		for id := 1; id <= 3; id++ {
			if got := ledBy(c, id, partitions); got != partitions/3 {
				t.Errorf("syncs of %v: got %d leaders on node %d, want %d", sync, got, id, partitions/3)
			}
		}
		c.Close()
	}
}
