package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal/record"
)

// fillMiB appends n MiB.
func (c *cluster) fillMiB(n int) {
	p, _ := c.nodes[c.leader()].host.Partition(clusterPartition)
	for range 4 * n {
		if a := appendTo(p, record.Build([]record.Record{{Value: make([]byte, 256<<10)}}, time.Now())); a.Err != nil {
			c.t.Fatal(a.Err)
		}
	}
}

func TestMoveOfOneSegmentIsThrottledAndShowsItsProgress(t *testing.T) {
	for name, limited := range map[string]msg.NodeID{"by the leader": 1, "by the new replica": 2} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, 1, func(t *testing.T, c *cluster) {
				c.config.SegmentBytes, c.tick = 1<<30, msg.Tick
				c.up(1, 2)
				c.nodes[limited].host.SetTransferRate(1 << 20)
				c.fillMiB(6)
				c.assign(1, 2)
				time.Sleep(3 * time.Second)
				p, _ := c.nodes[2].host.Partition(clusterPartition)
				if got := p.(*hosted).FetchedBytes(); got < 2<<20 || got > 5<<20 {
					t.Errorf("got %d bytes after 3 s, want 3 to 4 MiB", got)
				}
				c.awaitCaughtUp(2)
			})
		})
	}
}

func TestEntriesAreThrottledForLearnersOnly(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.config.SegmentBytes, c.tick, c.rate = 1<<30, msg.Tick, 1<<20
		c.up(1, 2, 3, 4)
		c.fillMiB(1)
		voter := c.follower()
		release := c.dropFrames(transfer.PieceData{})
		c.assign(1, 2, 3, 4)
		c.eventually("a transfer", func() bool { return len(c.nodes[4].host.FileTransfers()) > 0 })
		c.down(voter)
		c.fillMiB(10)
		release()
		c.eventually("the files", func() bool { return c.sizeAt(4) > 0 })
		time.Sleep(time.Second)
		c.up(voter)
		time.Sleep(2 * time.Second)
		if got, want := c.sizeAt(voter), c.sizeAt(c.leader()); got != want {
			t.Errorf("got %d bytes at a voter, want all %d", got, want)
		}
		if got := c.sizeAt(4); got < 2<<20 || got > 6<<20 {
			t.Errorf("got %d bytes at the learner, want 1 MiB and 3 to 4 more", got)
		}
		c.awaitCaughtUp(4)
	})
}
