package partitions

import (
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// No entries follow the commit, and the next heartbeat comes only after 400 ms.
func TestFollowersWithReadersLearnLastCommitBeforeHeartbeat(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.tick = 400 * time.Millisecond
		c.up(1, 2, 3)
		c.fill(0, 1)
		for id, h := range c.nodes {
			c.awaitSame(id)
			p, _ := h.host.Partition(clusterPartition)
			s := p.View().State()
			if err := p.Post(&msg.Wait{Offset: s.HighWatermark, Epoch: s.Epoch, Waiter: &wakeWaiter{make(chan struct{}, 1)}}); err != nil {
				t.Fatal(err)
			}
		}
		for i := 1; i <= 10; i++ {
			c.fill(i, 1)
			began := time.Now()
			for id := range c.nodes {
				c.awaitSame(id)
			}
			if got, want := time.Since(began), 2*commitPause; got > want {
				t.Errorf("the followers learned of commit %d after %v, want at most %v", i, got, want)
			}
		}
	})
}

func TestFollowerWithoutReadersGetsNewsOfCommitsOncePerTick(t *testing.T) {
	inVirtualTime(t, 2, func(t *testing.T, c *cluster) {
		c.tick = 400 * time.Millisecond
		c.up(1, 2)
		c.fill(0, 1)
		var news atomic.Int64
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if r, err := decodeBulk(p); k == peerlink.RaftEntries && err == nil && r.kind == raftpb.MsgApp && len(r.message.Entries) == 0 {
				news.Add(1)
			}
			return p
		})
		began := time.Now()
		for i := 1; i <= 20; i++ {
			c.fill(i, 1)
			time.Sleep(2 * commitPause)
		}
		if got, want := news.Load(), int64(time.Since(began)/c.tick)+2; got > want {
			t.Errorf("%d messages had only news of a commit, want at most %d", got, want)
		}
		c.awaitSame(c.follower())
	})
}
