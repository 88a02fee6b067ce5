package partitions

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// The follower's disk is not full, and has room for the leader's files only without its own.
func TestFollowerDropsExpiredFilesToMakeRoomForTheLeaders(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.health, c.tick = sharedHealth{}, msg.Tick
		c.up(1, 2, 3)
		c.fill(0, 30)
		f := c.follower()
		c.awaitCaughtUp(f)
		own := c.state(f).Size
		c.down(f)
		c.fill(30, 40)
		c.deleteRecords(40 * batchRecords)
		c.up(f)
		c.nodes[f].disk.capacity.Store(own * 3 / 2)
		host := c.nodes[f].host

		c.eventually("the follower to be listed", func() bool { return len(host.Holdups(CopyLacksRoom)) == 1 })
		if load, _ := host.ReplicaLoads(); len(load.NoRoomFor) != 1 {
			t.Errorf("got %v reported as without room, want the follower", load.NoRoomFor)
		}
		c.awaitSame(f)
		if got := host.Holdups(CopyLacksRoom); len(got) > 0 {
			t.Errorf("got %v listed after the follower has caught up, want none", got)
		}
	})
}
