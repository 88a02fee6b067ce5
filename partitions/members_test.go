package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// The leader has no tick after the last answer if it handles both together. The test lets that happen often.
func TestMembersOfQuiescedGroupStayCaughtUpWhenLeaderWasBusy(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick, c.quiesces = 20*time.Millisecond, true
		c.up(1, 2, 3)
		c.fill(0, 1)
		leader := c.leader()
		c.tamperWith(func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if k != peerlink.Raft || to != leader {
				return p
			}
			time.AfterFunc(c.tick*5/4, func() { c.nodes[leader].peers.receiveUrgent(from, p) })
			return nil
		})
		p, _ := c.nodes[leader].host.Partition(clusterPartition)
		for h := p.(*hosted); h.ticking.Load(); {
			free := make(chan struct{})
			busy := msg.Completion{Done: func(error) { time.Sleep(c.tick / 2); close(free) }}
			if err := p.Post(&msg.DescribePartition{Completion: busy}); err != nil {
				t.Fatal(err)
			}
			<-free
		}
		c.awaitQuiet()
	})
}
