package partitions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// A corrupt file is never uploaded. If the others have dropped its entries, the replica gets their remaining files.
func TestCorruptReplicaIsRepairedBesideUploads(t *testing.T) {
	withBucket(t, 3, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.Tiering.CopyDisabled, c.config.Tiering.LocalRetentionBytes = true, -1
		c.up(1, 2, 3)
		c.fill(0, 30)
		l, sick := c.leader(), c.follower()
		if got := c.tier(l); got.Remote.Exists() || got.Upload != "" {
			t.Errorf("got %+v with remote.log.copy.disable, want no upload", got)
		}
		c.corrupt(l, 1)
		c.reconfigure(func(config *msg.TopicConfig) { config.Tiering.CopyDisabled = false })
		c.awaitRepaired(l)
		c.awaitUploaded()

		drops := *c.config
		drops.Tiering.LocalRetentionBytes = 0
		for _, id := range []msg.NodeID{l, 6 - l - sick} {
			if err := c.partition(id).Post(&msg.Configure{Config: &drops}); err != nil {
				t.Fatal(err)
			}
			c.awaitFirstFileDropped(id)
		}
		c.corrupt(sick, 1)
		c.scrub(sick)
		c.awaitRepaired(sick)
		c.awaitCaughtUp(sick)
		c.wantHistory(sick, 0)
	})
}

func TestNewReplicaHidesATransactionThatSpansBothTiers(t *testing.T) {
	withBucket(t, 1, func(t *testing.T, c *cluster, _ *faultyBucket) {
		c.config.Tiering.LocalRetentionBytes = -1
		c.up(1)
		p := c.partition(c.leader())
		c.nodes[1].host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
		for i := range 2 {
			c.fill(20*i, 20)
			if a := send(p, transactional(8, 0, int32(i))); a.Err != nil {
				t.Fatal(a.Err)
			}
		}
		endTransaction(t, p, msg.Marker{ProducerID: 8, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1})
		c.awaitUploaded()
		want := committed(t, p.View())
		c.up(2)
		c.assign(1, 2)
		c.awaitCaughtUp(2)
		if got := committed(t, c.partition(2).View()); !slices.Equal(got, want) || c.tier(2).LocalStart <= 20*batchRecords {
			t.Errorf("got %d records and local start %d, want %d and one inside the transaction", len(got), c.tier(2).LocalStart, len(want))
		}
	})
}

// sharedHealth has full followers reject records.
type sharedHealth struct{ unmonitored }

func (sharedHealth) Shared() bool { return true }

// A full follower rejects the records that precede the manifest which would let it drop files.
func TestFollowersThatAnOutageHasFilledCatchUp(t *testing.T) {
	for full := 1; full <= 2; full++ {
		t.Run(fmt.Sprint(full, " full"), func(t *testing.T) {
			withBucket(t, 3, func(t *testing.T, c *cluster, b *faultyBucket) {
				c.health, c.tick = sharedHealth{}, msg.Tick
				b.down.Store(true)
				c.up(1, 2, 3)
				l, f := c.leader(), c.follower()
				for i, id := range []msg.NodeID{f, 6 - l - f}[:full] {
					c.nodes[id].disk.capacity.Store(int64(2+i) * 100 << 10)
				}
				time.Sleep(time.Second) // until the free space is checked again
				for range 45 {          // the last ones may be rejected
					appendTo(c.partition(l), replicatest.Batch(-1, 0, 0, batchRecords, 1))
				}
				time.Sleep(5 * time.Second)
				if got, want := c.state(f).LogEnd, c.state(l).LogEnd; got >= want {
					t.Fatalf("got log end %d at the full follower, want less than %d", got, want)
				}
				b.down.Store(false)
				c.awaitDropped()
				c.fill(0, 2)
				c.wantHistory(f, 0)
			})
		})
	}
}

func TestFullDiskUploadsItsLastFile(t *testing.T) {
	withBucket(t, 1, func(_ *testing.T, c *cluster, _ *faultyBucket) {
		c.up(1)
		c.fill(0, 2)
		c.nodes[1].disk.spare.Store(1)
		time.Sleep(2 * time.Second)
		c.eventually("the file to be dropped", func() bool {
			return c.nodes[1].store.Room(1<<20) != nil && c.tier(1).LocalStart == 2*batchRecords
		})
		c.wantHistory(1, 0)
	})
}
