package partitions

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/invariants"
)

// failingStore is a store whose disk fails when it is told to.
type failingStore struct {
	DiskStore
	failed atomic.Bool
	opens  atomic.Int32
}

func (s *failingStore) Open(name string) (Log, error) {
	s.opens.Add(1)
	if s.failed.Load() {
		return nil, fmt.Errorf("opening %s: %w", name, ErrOffline)
	}
	return s.DiskStore.Open(name)
}

func (s *failingStore) Remove(name string) error {
	s.failed.Store(false) // the next log is on another disk
	return s.DiskStore.Remove(name)
}

// The group is quiet, so its followers would not notice by themselves that the leader is gone.
func TestFailedDiskOfLeaderMovesLeadershipAtOnce(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 5)
		c.assign(1, 2, 3)
		c.awaitQuiet()
		old := c.leader()
		h := c.nodes[old]
		h.logs.failed.Store(true)
		opens := h.logs.opens.Load()
		h.host.ReopenLog(clusterPartition)
		c.eventually("the leader to go offline", func() bool { return errors.Is(c.state(old).Err, kerr.KafkaStorageError) })
		c.eventually("another leader", func() bool {
			for id := range c.nodes {
				if s := c.state(id); id != old && s.Role == msg.Leader {
					return true
				}
			}
			return false
		})
		c.fill(5, 5)
		if s := c.state(old); !errors.Is(s.Err, kerr.KafkaStorageError) {
			t.Errorf("the replica on the failed disk reports %v, want KAFKA_STORAGE_ERROR", s.Err)
		}
		p, _ := h.host.Partition(clusterPartition)
		if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); !errors.Is(a.Err, kerr.KafkaStorageError) {
			t.Errorf("an append to the failed disk was answered %v, want KAFKA_STORAGE_ERROR", a.Err)
		}
		if n := h.logs.opens.Load() - opens; n != 1 {
			t.Errorf("the log on the failed disk was opened %d times, want once", n)
		}
	})
}

// The leader's last heartbeat, which asks for promises, may arrive after the news of its failed disk.
func TestFollowersLeaveFailedLeaderWhoseHeartbeatComesLate(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		type link struct{ from, to msg.NodeID }
		var mu sync.Mutex
		last := map[link][]byte{}
		c.tamperWith(func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if k == peerlink.Raft {
				mu.Lock()
				defer mu.Unlock()
				last[link{from, to}] = slices.Clone(p)
			}
			return p
		})
		c.up(1, 2, 3)
		c.fill(0, 5)
		c.assign(1, 2, 3)
		c.awaitQuiet()
		old := c.leader()
		held := make(chan struct{}) // until then, the followers handle nothing
		for id, h := range c.nodes {
			if id == old {
				continue
			}
			p, _ := h.host.Partition(clusterPartition)
			if err := p.Post(&msg.DescribePartition{Completion: msg.Completion{Done: func(error) { <-held }}}); err != nil {
				t.Fatal(err)
			}
		}
		c.nodes[old].logs.failed.Store(true)
		c.nodes[old].host.ReopenLog(clusterPartition)
		c.eventually("the leader to go offline", func() bool { return errors.Is(c.state(old).Err, kerr.KafkaStorageError) })
		p, _ := c.nodes[old].host.Partition(clusterPartition)
		appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)) // it is refused once the followers are notified
		for id, h := range c.nodes {
			if id != old {
				mu.Lock()
				heartbeat := last[link{old, id}]
				mu.Unlock()
				h.peers.receiveUrgent(old, heartbeat)
			}
		}
		close(held)
		c.eventually("another leader", func() bool { return c.leader() != old })
	})
}

func TestPartitionKeepsItsRecordsWhenItsLogIsOpenedAgain(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(0)
	for i := range int32(10) {
		if a := appendTo(p, replicatest.Batch(5, 0, i, 1, 1)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	before := *p.View().State()
	n.host.ReopenLog(n.host.All()[0])
	if a := appendTo(p, replicatest.Batch(5, 0, 10, 1, 1)); a.Err != nil || a.Base != 10 {
		t.Fatalf("the next append got offset %d, %v; want 10", a.Base, a.Err)
	}
	if s := p.View().State(); s.Epoch != before.Epoch || s.Role != msg.Leader {
		t.Errorf("the partition is now %+v, want it led in epoch %d as before", s, before.Epoch)
	}
	if restarts := n.sys.Stats().Restarts; restarts != 0 {
		t.Errorf("the partition failed %d times", restarts)
	}
}

// The partition goes on with the log that is opened again, and does not apply the markers in it once more.
func TestAbortedTransactionIsKnownAfterLogIsOpenedAgain(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer func() { n.stop() }()
	n.host.o.Transactions = func(q *msg.AddToTransaction) { q.Answer(nil) }
	p := n.lead(0)
	for pid := range int64(2) {
		if a := send(p, transactional(pid, 0, 0)); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	for pid := range int64(2) { // the first to begin is the last to end
		endTransaction(t, p, msg.Marker{ProducerID: 1 - pid, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1})
	}
	n.host.ReopenLog(n.host.All()[0])
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, 1)); a.Err != nil {
		t.Fatal(a.Err)
	}
	check := func(when string) {
		t.Helper()
		r, err := p.View().Read(msg.ReadRequest{MaxBytes: 1 << 20, Isolation: msg.ReadCommitted})
		r.Release()
		want := []msg.AbortedTransaction{{ProducerID: 0, FirstOffset: 0, LastOffset: 3}, {ProducerID: 1, FirstOffset: 1, LastOffset: 2}}
		if err != nil || !slices.Equal(r.Aborted, want) {
			t.Errorf("%s, the aborted transactions are %v, %v; want %v", when, r.Aborted, err, want)
		}
	}
	check("with the log opened again")
	n.stop()
	n = startNode(t, n.dir)
	p = n.lead(0)
	check("after a restart")
}

// The members whose logs are opened again are a leader that sends files, and a follower that receives them.
func TestFileTransferSurvivesLogThatIsOpenedAgain(t *testing.T) {
	for name, reopened := range map[string]func(leader, follower msg.NodeID) msg.NodeID{
		"at the leader":   func(leader, _ msg.NodeID) msg.NodeID { return leader },
		"at the follower": func(_, follower msg.NodeID) msg.NodeID { return follower },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
				c.rate = 200 << 10 // so that the transfer lasts
				c.up(1, 2, 3)
				c.fill(0, 5)
				late := c.follower()
				c.awaitSame(late)
				c.down(late)
				c.fill(5, 60)
				c.deleteRecords(20 * batchRecords)
				c.up(late)
				c.eventually("a transfer", func() bool { c.mu.Lock(); defer c.mu.Unlock(); return c.pieceBytes > 0 })
				c.nodes[reopened(c.leader(), late)].host.ReopenLog(clusterPartition)
				c.awaitSame(late)
			})
		})
	}
}

func TestFollowerOnFailedDiskLeavesISROfIdlePartition(t *testing.T) {
	for _, lossy := range []bool{false, true} {
		t.Run(fmt.Sprint("first message lost: ", lossy), func(t *testing.T) {
			inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
				c.up(1, 2, 3)
				c.fill(0, 5)
				c.assign(1, 2, 3)
				c.awaitQuiet()
				leader, failed, began := c.leader(), c.follower(), time.Now()
				c.tamperWith(func(from, _ msg.NodeID, _ peerlink.Kind, p []byte) []byte {
					if lossy && from == failed && time.Since(began) == 0 {
						return nil
					}
					return p
				})
				c.nodes[failed].logs.failed.Store(true)
				c.nodes[failed].host.ReopenLog(clusterPartition)
				c.eventually("an ISR without the offline replica", func() bool {
					isr := c.state(leader).InSync
					return len(isr) == 2 && !slices.Contains(isr, failed)
				})
			})
		})
	}
}

func TestOnlyReplicaThatStaysClosedWithdrawsItsLeadership(t *testing.T) {
	failAssertion := msg.Completion{Done: func(error) { invariants.Check(false, "the test holds") }}
	for name, fault := range map[string]struct {
		opening error
		trigger msg.Message
	}{
		"failed disk":      {ErrOffline, reopenLog{}},
		"unreadable log":   {errors.New("i/o error"), reopenLog{}},
		"failed assertion": {nil, &msg.DescribePartition{Completion: failAssertion}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var announced atomic.Int32
			store := &faultyStore{log: replicatest.NewLog()}
			sys := actors.NewSystem(actors.Options{Node: 1, Dispatcher: goroutinePerStep{}, Log: zerolog.Nop()})
			host := NewHostWithStore(HostOptions{System: sys, Node: 1,
				LeadershipChanged: func(_ msg.TopicPartition, s *msg.State) { announced.Store(s.Leader) },
			}, openedOnce{store, fault.opening})
			if err := host.Start(replica.Spec{ID: replicatest.Partition, Topic: "t", Self: 1, Voters: []replica.Voter{{Node: 1, RaftID: 1}},
				TopicConfig: replicatest.TopicConfig()}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			before := announced.Load()
			p, _ := host.Partition(replicatest.Partition)
			if err := p.Post(fault.trigger); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if after := announced.Load(); before != 1 || after != msg.NoNode {
				t.Errorf("%s: got the leader %d and then %d, want 1 and then none", name, before, after)
			}
			if err := sys.Shutdown(time.Minute); err != nil {
				t.Error(err)
			}
		})
	}
}

// openedOnce fails each opening of a log but the first.
type openedOnce struct {
	*faultyStore
	err error
}

func (s openedOnce) Open(name string) (Log, error) {
	defer s.set(func() { s.refuse = s.err })
	return s.faultyStore.Open(name)
}
