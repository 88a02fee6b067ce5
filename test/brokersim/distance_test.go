package brokersim

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

const farTrip = 100 * time.Millisecond

// post has the leader of a partition of gapTopic append a record of that size.
func post(c *Cluster, partition, size int, done func(error)) {
	n := c.node(c.Leader(gapTopic, partition))
	p, _ := n.partition(c.topics[len(c.topics)-1].partitions[partition])
	batch := record.Build([]record.Record{{Timestamp: c.clock.Now().UnixMilli(), Value: make([]byte, size)}}, c.clock.Now())
	if err := p.Post(&msg.Append{Batches: []record.Batch{batch}, Acks: -1, LeaderEpoch: -1, Sink: appendSink(done)}); err != nil {
		done(err)
	}
}

type appendSink func(error)

func (s appendSink) Appended(a *msg.Append) { s(a.Err) }

// awaitLeaders returns how long it takes until all partitions of gapTopic have leaders.
func awaitLeaders(c *Cluster, partitions int) time.Duration {
	led := 0
	return runUntil(c, time.Minute, func() bool {
		for led < partitions && c.Leader(gapTopic, led) != 0 {
			led++
		}
		return led == partitions
	})
}

// newFilled returns a cluster of near nodes with real files, whose partitions have that many files of 1 MiB each.
func newFilled(t *testing.T, partitions, files int) *Cluster {
	k := drawKnobs(1, Stream(1, streamCluster))
	k.files, k.commitLog, k.syncLag = true, -1, 0
	c := New(t, Nodes(3), func(o *options) { o.knobs = &k })
	c.CreateTopic(gapTopic, partitions, 3)
	awaitLeaders(c, partitions)
	for range files {
		pending := partitions
		for p := range partitions {
			post(c, p, 1000<<10, func(err error) {
				if pending--; err != nil {
					t.Error(err)
				}
			})
		}
		runUntil(c, time.Minute, func() bool { return pending == 0 })
	}
	return c
}

// refill wipes node 3 behind distant links. It returns the share of their bandwidth that files used while each link had some to carry,
// and the longest time for which a frame was queued.
func refill(t *testing.T, c *Cluster, partitions, bandwidth int) (used float64, queued time.Duration) {
	c.Run(time.Second)
	want := c.LogEnd(3, gapTopic, 0)
	c.Wipe(3)
	for id := 1; id <= 2; id++ {
		c.SetRoundTrip(id, 3, farTrip)
		c.SetBandwidth(id, 3, bandwidth)
	}
	c.Restart(3)
	runUntil(c, time.Minute, func() bool { return c.node(3).running() })
	var linkTime time.Duration
	host, began := c.node(3).inside.Host(), c.Now()
	for done := 0; done < partitions; c.Run(10 * time.Millisecond) {
		if c.Now()-began > time.Minute || c.broken != nil {
			t.Fatalf("got %d partitions refilled, want %d: %v", done, partitions, c.broken)
		}
		sources := map[msg.NodeID]bool{}
		for _, transfer := range host.FileTransfers() {
			sources[transfer.From] = true
			if p, side := c.network.pairOf(transfer.From, 3); transfer.Received > 0 { // after raft's probes, which carry entries
				queued = max(queued, p.ends[side].drained-c.Now())
			}
		}
		linkTime += time.Duration(len(sources)) * 10 * time.Millisecond
		for done < partitions && c.LogEnd(3, gapTopic, done) == want {
			done++
		}
	}
	used = float64(host.Stats().FileBytesIn) / float64(bandwidth) / linkTime.Seconds()
	t.Logf("files used %.0f %% of the bandwidth, and frames were queued for up to %v", 100*used, queued)
	return used, queued
}

func TestRefillUsesTheBandwidthOfDistantLinks(t *testing.T) {
	long.Test(t)
	for _, tt := range []struct {
		name                         string
		partitions, files, bandwidth int
	}{
		{"one long log", 1, 64, 20 << 20},
		{"many short logs", 12, 8, 16 << 20},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.partitions > 1 {
				long.Test(t)
			}
			used, queued := refill(t, newFilled(t, tt.partitions, tt.files), tt.partitions, tt.bandwidth)
			if used < 0.8 || used > 1 {
				t.Errorf("got %.0f %% of the bandwidth used, want 80 to 100", 100*used)
			}
			if queued > 3*farTrip {
				t.Errorf("got frames queued for %v, want at most %v", queued, 3*farTrip)
			}
		})
	}
}

func TestLinkWithBandwidthDelaysAndRejectsBulkFrames(t *testing.T) {
	const kind, frame, bandwidth = peerlink.Kind(200), 1 << 20, 8 << 20
	c := New(t, Nodes(2))
	c.Run(time.Second)
	c.SetBandwidth(1, 2, bandwidth)
	arrived, accepted := 0, 0
	c.node(2).port.Handle(kind, func(msg.NodeID, []byte) { arrived++ })
	for payload := make([]byte, frame); accepted < 100 && c.node(1).port.Send(2, peerlink.Bulk, kind, payload); {
		accepted++
	}
	if want := peerlink.DefaultQueueBytes / frame; accepted != want {
		t.Errorf("got %d frames queued, want %d", accepted, want)
	}
	if c.Run(1100 * time.Millisecond); arrived != bandwidth/frame {
		t.Errorf("got %d frames in a second, want %d", arrived, bandwidth/frame)
	}
}

// With 64 messages in flight, a leader would send for 32 ms, and then wait for the rest of the round trip.
func TestFrequentAppendsWaitForOneRoundTrip(t *testing.T) {
	const appends, pause = 600, 500 * time.Microsecond
	c := newRegions(t, 1, 3, farTrip)
	c.CreateTopic(gapTopic, 1, 3)
	c.Run(3 * time.Second)
	var waited time.Duration
	for range appends {
		began := c.Now()
		post(c, 0, 10, func(err error) {
			if waited += c.Now() - began; err != nil {
				t.Error(err)
			}
		})
		c.Run(pause)
	}
	c.Run(time.Second)
	t.Logf("the mean latency is %v", waited/appends)
	if got, limit := waited/appends, farTrip+15*time.Millisecond; got < farTrip || got > limit {
		t.Errorf("got a mean latency of %v, want %v to %v", got, farTrip, limit)
	}
}

// newIdleRegions returns a cluster of distant nodes with idle partitions, all of which node 1 leads.
func newIdleRegions(t *testing.T, partitions int) *Cluster {
	c := newRegions(t, 1, 3, farTrip)
	c.createTopic(gapTopic, partitions, 3, map[string]string{"leader.racks": "r1"})
	awaitLeaders(c, partitions)
	runUntil(c, time.Minute, func() bool { return ledBy(c, 1, partitions) == partitions })
	c.Run(3 * time.Second)
	if got := ledBy(c, 1, partitions); got != partitions {
		t.Fatalf("got %d partitions led by node 1, want %d", got, partitions)
	}
	return c
}

func ledBy(c *Cluster, id, partitions int) (n int) {
	for p := range partitions {
		if c.Leader(gapTopic, p) == id {
			n++
		}
	}
	return n
}

func TestManyDistantPartitionsElectLeadersTogether(t *testing.T) {
	long.Test(t)
	const partitions, limit = 500, time.Second
	c := newIdleRegions(t, partitions)
	c.Kill(1)
	took := awaitLeaders(c, partitions)
	t.Logf("%d partitions had leaders after %v", partitions, took)
	if took > limit || c.broken != nil {
		t.Errorf("got all leaders after %v, want at most %v: %v", took, limit, c.broken)
	}
}

func TestStopTransfersManyLeadershipsToDistantNodes(t *testing.T) {
	long.Test(t)
	const partitions = 500
	c := newIdleRegions(t, partitions)
	transferAndExit(c, 1)
	c.Run(farTrip)
	if got := ledBy(c, 0, partitions); got > 0 {
		t.Errorf("got %d of %d partitions without a leader after the stop, want none", got, partitions)
	}
}
