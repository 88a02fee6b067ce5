package partitions

import (
	"errors"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestAllReplicasShowTheSameLogAfterTheyDropItsFiles(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, c *cluster, b *faultyBucket) {
		b.down.Store(true)
		c.up(1, 2, 3)
		for round := range 2 {
			c.fill(15*round, 15)
			l := c.leader()
			c.kill(l)
			c.leader()
			c.up(l)
		}
		c.fill(30, 15)
		stale, want := c.partition(c.leader()).View(), c.records(c.leader())
		b.down.Store(false)
		c.awaitDropped()
		if _, err := stale.Read(msg.ReadRequest{AtLeastOne: true}); !errors.Is(err, msg.ErrNotReadable) {
			t.Errorf("view from before the upload: got %v, want another attempt", err)
		}
		for id := range c.nodes {
			b.down.Store(true)
			v := c.partition(id).View()
			for offset := int64(0); offset < v.State().HighWatermark; offset += batchRecords {
				epoch := stale.EpochAt(offset)
				_, wantEnd, _ := stale.EndOffsetForEpoch(epoch)
				if found, end, _ := v.EndOffsetForEpoch(epoch); v.EpochAt(offset) != epoch || found != epoch || end != wantEnd {
					t.Fatalf("offset %d: got epochs %d and %d up to %d, want %d up to %d",
						offset, v.EpochAt(offset), found, end, epoch, wantEnd)
				}
			}
			c.eventually("the store's error", func() bool {
				_, err := v.Read(msg.ReadRequest{AtLeastOne: true})
				return errors.Is(msg.MissOf(err).Failure, errBucketDown)
			})
			b.down.Store(false)
			for i, batch := range want {
				c.eventually("the same batch as before", func() bool {
					got, err := v.Read(msg.ReadRequest{Offset: int64(i) * batchRecords, AtLeastOne: true})
					defer got.Release()
					return err == nil && string(slices.Concat(got.Chunks...)) == batch
				})
			}
			c.eventually("the first record with the greatest time", func() bool {
				found, err := v.MaxTimestamp()
				return err == nil && found.Offset >= 0 && found.Offset < batchRecords
			})
		}
	})
}

func TestHorizonsCountObjectsAndReadNone(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.up(1)
		c.fill(0, 40)
		c.awaitDropped()
		host, s := c.nodes[1].host, c.state(1)
		r := logReporter{node: 1, directory: host}
		got := r.horizon(msg.LogLimits{ID: clusterPartition, Bytes: (s.Tier.Remote.Bytes + s.Tier.Backlog) / 2},
			host.o.System.Clock().Now())
		if want := (msg.Horizon{BySize: s.HighWatermark / 2}); got != want || host.CacheStats().Bytes > 0 {
			t.Errorf("got %+v and %+v, want %+v without a load", got, host.CacheStats(), want)
		}
	})
}
