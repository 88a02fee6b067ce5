package partitions

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

func TestUploadedHistorySurvivesElectionsAndKills(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, c *cluster, b *faultyBucket) {
		c.up(1, 2, 3)
		for round := range 3 {
			b.stalls.Store(round == 1)
			c.fill(20*round, 20)
			l := c.leader()
			if round == 1 && c.tier(l).Upload == "" {
				t.Errorf("got %+v during a PUT, want the prefix of its key", c.tier(l))
			}
			c.kill(l)
			b.stalls.Store(false)
			c.awaitDropped()
			c.up(l)
		}
		c.awaitDropped()
		for id := range c.nodes {
			c.wantHistory(id, 0)
		}
	})
}

func TestFilesStayUntilTheirUploadIsVerified(t *testing.T) {
	for name, set := range map[string]func(*faultyBucket, bool){
		"outage":           func(b *faultyBucket, on bool) { b.down.Store(on) },
		"faked success":    func(b *faultyBucket, on bool) { b.dropsPuts.Store(on) },
		"unverified store": func(b *faultyBucket, on bool) { b.unverified.Store(on) },
	} {
		t.Run(name, func(t *testing.T) {
			withBucket(t, 1, func(t *testing.T, c *cluster, b *faultyBucket) {
				set(b, true)
				c.up(1)
				c.fill(0, 30)
				time.Sleep(10 * time.Second)
				if got := c.tier(1).LocalStart; got != 0 || b.puts.Load() > 20 {
					t.Errorf("got local start %d after %d PUTs, want 0 after at most 20", got, b.puts.Load())
				}
				if s := c.nodes[1].host.TierStats(); b.Verified() && (s.UploadFailures == 0 || s.Overdue == 0 || s.BacklogBytes < 250<<10) {
					t.Errorf("got %+v, want failures and an overdue backlog", s)
				}
				set(b, false)
				c.awaitDropped()
				c.wantHistory(1, 0)
			})
		})
	}
}

func TestExistingTopicIsUploadedWithinTheMemoryLimit(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, b *faultyBucket) {
		c.config.Tiering.Enabled, c.uploadMemory = false, 64<<10
		wantFormat := func(want string) {
			c.down(1)
			if got, _ := os.ReadFile(filepath.Join(c.dir(1), "format")); !strings.Contains(string(got), want) {
				t.Errorf("got %q, want %s", got, want)
			}
			c.up(1)
		}
		c.up(1)
		c.fill(0, 60)
		wantFormat("format 2")
		c.reconfigure(func(config *msg.TopicConfig) { config.Tiering.Enabled = true })
		c.awaitDropped()
		c.wantHistory(1, 0)
		if got := b.peak.Load(); got > c.uploadMemory+1024 { // and footers
			t.Errorf("got %d bytes in flight, want at most %d", got, c.uploadMemory)
		}
		wantFormat("format 4")
		c.leader()
		wantFormat("format 4")
	})
}

func TestRetentionCountsUploadedRecordsOnce(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.Tiering.LocalRetentionBytes, c.config.RetentionBytes = -1, 300<<10
		c.up(1, 2, 3)
		c.fill(0, 60)
		c.kill(c.leader())
		c.awaitUploaded()
		time.Sleep(time.Second)
		s := c.state(c.leader())
		if got, want := s.Tier.Remote.Bytes+s.Tier.Backlog, c.config.RetentionBytes; got < want || got > want+2*c.config.SegmentBytes {
			t.Errorf("got %d bytes, want slightly more than %d", got, want)
		}
		c.wantHistory(c.leader(), s.Tier.Remote.Start)
	})
}

func TestRetentionContinuesDuringAnOutage(t *testing.T) {
	withBucket(t, 1, func(_ *testing.T, c *cluster, b *faultyBucket) {
		c.up(1)
		c.fill(0, 20)
		c.awaitDropped()
		b.down.Store(true)
		c.fill(20, 20)
		c.reconfigure(func(config *msg.TopicConfig) { config.RetentionTime = time.Hour })
		c.eventually("all records to expire", func() bool { return c.state(1).LogStart == 40*batchRecords })
		c.reconfigure(func(config *msg.TopicConfig) { config.RetentionTime = -1 })
		b.down.Store(false)
		c.fill(40, 20)
		c.awaitDropped()
		c.wantHistory(1, 40*batchRecords)
	})
}

// The collector may delete the objects of a manifest that was dropped, so no later one may refer to them.
func TestUploadOnADroppedManifestIsNotCommitted(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, b *faultyBucket) {
		c.up(1)
		c.fill(0, 20)
		c.awaitDropped()
		b.stalls.Store(true)
		c.fill(20, 20)
		before := c.tier(1)
		c.deleteRecords(before.Remote.End)
		b.stalls.Store(false)
		c.eventually("a manifest", func() bool { return c.tier(1).Remote.Exists() })
		if r := c.tier(1).Remote; strings.HasPrefix(r.Manifest, before.Upload) || r.Start != before.Remote.End {
			t.Errorf("got %+v, want a new upload from offset %d on", r, before.Remote.End)
		}
	})
}

func TestNewReplicaBeginsAtTheRemoteEnd(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.Tiering.LocalRetentionBytes = -1
		c.up(1)
		c.fill(0, 100)
		c.awaitUploaded()
		if load, size := c.nodes[1].host.ReplicaLoads(); size-load.Replicas[0].Uploaded > c.config.SegmentBytes {
			t.Errorf("got %+v, want all but one file reported as uploaded", load.Replicas)
		}
		c.up(2)
		c.assign(2)
		c.eventually("the move", func() bool { return len(c.state(2).Replicas) == 1 && c.state(2).Role == msg.Leader })
		if got := c.state(2).Size; got > 2*c.config.SegmentBytes {
			t.Errorf("got %d bytes at the new replica, want at most two files", got)
		}
		c.down(1)
		c.kill(2)
		c.up(2)
		c.fill(100, 20)
		c.awaitUploaded()
		c.wantHistory(2, 0)
	})
}

func TestIdlePartitionUploadsDropsAndExpires(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, b *faultyBucket) {
		c.idleAfter, c.config.SegmentTime, c.config.RetentionTime = 100*time.Millisecond, 2*time.Second, 10*time.Second
		c.config.Tiering.LocalRetention, c.config.Tiering.LocalRetentionBytes = 5*time.Second, -1
		c.up(1)
		if a := appendTo(c.partition(1), replicatest.Batch(-1, 0, 0, 3, time.Now().UnixMilli())); a.Err != nil {
			t.Fatal(a.Err)
		}
		for _, want := range []struct{ seconds, logStart, localStart, remoteEnd int64 }{
			{1, 0, 0, 0}, {3, 0, 0, 3}, {3, 0, 3, 3}, {5, 3, 3, 0},
		} {
			time.Sleep(time.Duration(want.seconds) * time.Second)
			before := c.state(1)
			c.kill(1)
			c.up(1)
			time.Sleep(75 * time.Millisecond) // a round of retention, which must not open it
			s := c.state(1)
			if !s.Idle || s.LogStart != want.logStart || s.Tier.LocalStart != want.localStart || s.Tier.Remote.End != want.remoteEnd ||
				!reflect.DeepEqual(s.Tier, before.Tier) {
				t.Fatalf("got %+v with %+v, and %+v before the restart; want it idle with %+v", s, s.Tier, before.Tier, want)
			}
		}
		if got := b.puts.Load(); got != 2 {
			t.Errorf("got %d PUTs, want an object and a manifest", got)
		}
	})
}

func TestManifestOfALostStateIsFoundInTheLog(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.SegmentTime = time.Second // which also seals the file with the last manifest
		c.up(1)
		c.fill(0, 20)
		time.Sleep(5 * time.Second)
		c.down(1)
		states, _ := filepath.Glob(filepath.Join(filepath.Dir(c.path(1, 1)), "*.s*"))
		for _, path := range states {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		c.up(1)
		c.wantHistory(c.leader(), 0)
		if got := c.tier(1).LocalStart; got != 20*batchRecords || len(states) == 0 {
			t.Errorf("got local start %d after removing %v, want %d", got, states, 20*batchRecords)
		}
	})
}

func TestDisablingDeletesOnlyWhatTheLeaderHasDropped(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.Tiering.LocalRetentionBytes = 200 << 10
		c.up(1, 2, 3)
		c.fill(0, 50)
		time.Sleep(200 * time.Millisecond)
		c.reconfigure(func(config *msg.TopicConfig) { config.Tiering = msg.TieringConfig{} })
		time.Sleep(200 * time.Millisecond)
		c.wantHistory(c.leader(), 0)
		start := c.tier(c.leader()).LocalStart
		c.reconfigure(func(config *msg.TopicConfig) { config.Tiering.DeleteOnDisable = true })
		c.eventually("the deletion", func() bool { return c.state(c.leader()).LogStart > 0 })
		c.wantHistory(c.follower(), start)
		c.fill(50, 20)
		c.reconfigure(func(config *msg.TopicConfig) { config.Tiering.Enabled = true })
		c.awaitDropped()
		c.wantHistory(c.leader(), start)
	})
}

func TestLocalRetentionWaitsForMessageIDsButNotForFutureTimestamps(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.MessageIDCount, c.config.MessageIDTime, c.config.Tiering.LocalRetention = 1<<20, 5*time.Second, 0
		c.config.Tiering.LocalRetentionBytes = -1
		c.up(1)
		c.leader()
		future := time.Now().Add(time.Hour)
		r := record.Record{Timestamp: future.UnixMilli(), Headers: []record.Header{{Key: msg.MessageIDHeader, Value: []byte("a")}}}
		if a := appendTo(c.partition(1), record.Build([]record.Record{r}, future)); a.Err != nil {
			t.Fatal(a.Err)
		}
		c.fill(0, 20)
		time.Sleep(4 * time.Second)
		if got := c.tier(1); got.LocalStart != 0 || !got.Remote.Exists() {
			t.Errorf("got %+v within the window, want objects and all files", got)
		}
		c.awaitDropped()
	})
}
