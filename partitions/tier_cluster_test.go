package partitions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/record"
	"github.com/troupe/troupe/wal/remote"
)

// faultyBucket is a directory store with switches. A PUT takes a millisecond.
type faultyBucket struct {
	objects.Store
	down, dropsPuts, stalls, unverified atomic.Bool
	puts, inFlight, peak                atomic.Int64 // the last two in bytes
	// locked is a key whose PUTs fail.
	locked atomic.Pointer[string]
}

var errBucketDown = errors.New("the bucket is down")

func (b *faultyBucket) Verified() bool { return !b.unverified.Load() }

func (b *faultyBucket) Put(ctx context.Context, key string, parts ...[]byte) error {
	p := slices.Concat(parts...)
	b.puts.Add(1)
	b.peak.Store(max(b.peak.Load(), b.inFlight.Add(int64(len(p)))))
	defer b.inFlight.Add(-int64(len(p)))
	for waits := true; waits; waits = b.stalls.Load() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
	switch locked := b.locked.Load(); {
	case b.down.Load(), locked != nil && *locked == key:
		return errBucketDown
	case b.dropsPuts.Load() && len(p) > 10<<10: // not manifests
		return nil
	}
	return b.Store.Put(ctx, key, p)
}

func (b *faultyBucket) Get(ctx context.Context, key string, at int64, into []byte) error {
	if b.down.Load() {
		return errBucketDown
	}
	return b.Store.Get(ctx, key, at, into)
}

// withBucket is inVirtualTime for a tiered topic that drops all uploaded files.
func withBucket(t *testing.T, voters msg.NodeID, test func(t *testing.T, c *cluster, b *faultyBucket)) {
	inVirtualTime(t, voters, func(t *testing.T, c *cluster) {
		b := &faultyBucket{Store: objects.Directory(scratch.Dir(t))}
		c.objects, c.config.Tiering = b, msg.TieringConfig{Enabled: true, LocalRetention: -1}
		test(t, c, b)
	})
}

// reportMessenger delivers a node's reports to the leader, while they have a link.
type reportMessenger struct{ from *clusterNode }

func (r reportMessenger) Send(node msg.NodeID, _ string, m msg.Message) error {
	c := r.from.cluster
	c.mu.Lock()
	to := c.nodes[node]
	c.mu.Unlock()
	_, isReport := m.(*msg.ReportLocalStart)
	if _, linked := r.from.sessions.Load(node); isReport && linked && to != nil {
		if p, runs := to.host.Partition(clusterPartition); runs {
			return p.Post(m)
		}
	}
	return msg.ErrStopped
}

func (c *cluster) partition(id msg.NodeID) msg.Partition {
	p, _ := c.nodes[id].host.Partition(clusterPartition)
	return p
}

func (c *cluster) tier(id msg.NodeID) *msg.TierState {
	if t := c.state(id).Tier; t != nil {
		return t
	}
	return &msg.TierState{}
}

func (c *cluster) reconfigure(change func(*msg.TopicConfig)) {
	c.t.Helper()
	c.config = new(*c.config)
	change(c.config)
	for id := range c.nodes {
		if err := c.partition(id).Post(&msg.Configure{Config: c.config}); err != nil {
			c.t.Fatal(err)
		}
	}
}

// awaitUploaded waits until the leader has uploaded all but its last file.
func (c *cluster) awaitUploaded() {
	c.t.Helper()
	c.eventually("the uploads", func() bool {
		t := c.tier(c.leader())
		return t.Remote.Exists() && t.Backlog <= c.config.SegmentBytes && t.Upload == ""
	})
}

// awaitDropped waits until all nodes have dropped what is uploaded.
func (c *cluster) awaitDropped() {
	c.t.Helper()
	c.awaitUploaded()
	for id := range c.nodes {
		c.awaitCaughtUp(id)
		c.eventually(fmt.Sprintf("node %d to drop files", id), func() bool { return c.state(id).Size <= 2*c.config.SegmentBytes })
	}
}

// wantHistory checks that a node's log starts at start, and that its objects and files together have all records from there on.
func (c *cluster) wantHistory(id msg.NodeID, start int64) {
	c.t.Helper()
	s, get := c.state(id), remote.From(context.Background(), c.objects)
	if s.LogStart != start || s.Tier == nil {
		c.t.Fatalf("node %d: got log start %d and %+v, want %d and objects", id, s.LogStart, s.Tier, start)
	}
	r, next := &s.Tier.Remote, start
	check := func(err error) {
		if err != nil {
			c.t.Fatalf("node %d, offset %d: %v", id, next, err)
		}
	}
	m, err := remote.ReadManifest(get, upload.ManifestOf(r))
	check(err)
	for o, err := range m.Objects(get, start) {
		check(err)
		for f, err := range o.Frames(get, start, r.End) {
			check(err)
			check(replica.EachBatch(f, func(b record.Batch) error {
				if b.BaseOffset() != next || r.EpochAt(next) != int32(f.Term()) {
					return fmt.Errorf("got offset %d and epoch %d, want epoch %d", b.BaseOffset(), r.EpochAt(next), f.Term())
				}
				next = b.LastOffset() + 1
				return nil
			}))
		}
	}
	if next != r.End || s.Tier.LocalStart > next || m.Bytes() != r.Bytes {
		c.t.Fatalf("node %d: got objects of %d bytes up to offset %d, want those of %+v", id, m.Bytes(), next, s.Tier)
	}
}
