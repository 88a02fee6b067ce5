package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// evictionsAfterAppends appends 16 MiB to a leader and a follower, and returns how often each has evicted a part of its log.
func evictionsAfterAppends(t *testing.T, compact bool) (leader, follower int64) {
	inVirtualTime(t, 2, func(t *testing.T, c *cluster) {
		c.config.SegmentBytes, c.config.Compact = 1<<30, compact
		c.up(1, 2)
		l, f := c.leader(), c.follower()
		p, _ := c.nodes[l].host.Partition(clusterPartition)
		for range 16 {
			b := record.Build([]record.Record{{Key: []byte("k"), Value: make([]byte, 1<<20)}}, time.Now())
			if err := appendTo(p, b).Err; err != nil {
				t.Fatal(err)
			}
		}
		leader, follower = c.nodes[l].store.Stats().Evictions, c.nodes[f].store.Stats().Evictions
	})
	return leader, follower
}

func TestOnlyFollowersEvictTheirLogs(t *testing.T) {
	leader, follower := evictionsAfterAppends(t, false)
	if leader != 0 {
		t.Errorf("the leader has evicted %d times, want never", leader)
	}
	if follower == 0 {
		t.Error("the follower has never evicted")
	}
}

// The cleaner of each replica reads the log.
func TestFollowersKeepCompactedLogsCached(t *testing.T) {
	if _, follower := evictionsAfterAppends(t, true); follower != 0 {
		t.Errorf("the follower has evicted %d times, want never", follower)
	}
}
