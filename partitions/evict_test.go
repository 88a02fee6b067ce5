package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// evictionsAfterAppends appends 16 MiB to a leader and a follower, and returns how often each has evicted a part of its log.
func evictionsAfterAppends(t *testing.T, compact bool) (leader, follower int64) {
	c := newCluster(t, 1, 2)
	c.config.SegmentBytes, c.config.Compact = 1<<30, compact
	c.tick = 500 * time.Millisecond // the leader stays, however busy the machine is
	c.up(1, 2)
	l, f := c.leader(), c.follower()
	p, _ := c.nodes[l].host.Partition(clusterPartition)
	for range 16 {
		if err := appendTo(p, record.Build([]record.Record{{Key: []byte("k"), Value: make([]byte, 1<<20)}}, time.Now())).Err; err != nil {
			t.Fatal(err)
		}
	}
	return c.nodes[l].store.Stats().Evictions, c.nodes[f].store.Stats().Evictions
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
