package partitions

import (
	"bytes"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// releases is a Transport that notes the payloads that it gets back.
type releases struct {
	Transport
	got []string
}

func (r *releases) Release(payload []byte) { r.got = append(r.got, string(payload)) }

// stepWith returns a message that has arrived in a payload, with entries at these indexes.
func stepWith(payload string, indexes ...uint64) *Step {
	s := &Step{Message: &raftpb.Message{}, payload: []byte(payload)}
	for _, index := range indexes {
		s.Message.Entries = append(s.Message.Entries, &raftpb.Entry{Index: &index})
	}
	return s
}

func TestPayloadIsReleasedOnceWhenAllItsEntriesAreForgotten(t *testing.T) {
	var p payloads
	var links releases
	p.hold(stepWith("first", 1, 2))
	p.hold(stepWith("second", 3, 4))
	for forgotten, want := range [][]string{0: nil, 1: nil, 2: {"first"}, 3: {"first"}, 4: {"first", "second"}} {
		if p.release(&links, uint64(forgotten), 4); !slices.Equal(links.got, want) {
			t.Errorf("with entries up to %d forgotten, %q are released, want %q", forgotten, links.got, want)
		}
	}
}

// A follower that is far behind gets many entries that don't continue its log.
func TestRejectedPayloadIsNotHeld(t *testing.T) {
	var p payloads
	p.hold(stepWith("ahead", 100))
	if p.release(&releases{}, 1, 2); len(p.list) != 0 {
		t.Errorf("%d payloads are held, want none", len(p.list))
	}
}

func TestFollowerReleasesThePayloadsOfAppliedEntries(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 40)
		c.eventually("the payloads of half of the batches to be released", func() bool {
			return c.nodes[1].released.Load()+c.nodes[2].released.Load()+c.nodes[3].released.Load() > 40*batchRecords*10
		})
		c.awaitSame(c.follower())
	})
}

// A follower is elected while it holds an entry that is not committed, and sends it on. Links read what they are given at any later time.
func TestEntriesStayIntactOnceTheyAreSentOn(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 1)
		behind := c.follower()
		c.awaitSame(behind)
		c.down(behind)
		old, heir := c.leader(), c.follower()
		arrived := make(chan struct{}, 1)
		c.tamperWith(func(from, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if k == peerlink.RaftEntries && len(p) > batchRecords*10 {
				select {
				case arrived <- struct{}{}:
				default:
				}
			}
			if from == heir && len(arrived) > 0 {
				return nil // so that the entry is not committed
			}
			return p
		})
		p, _ := c.nodes[old].host.Partition(clusterPartition)
		oldTerm := uint64(p.View().State().Epoch)
		failed := make(chan error, 1)
		go func() { failed <- appendTo(p, replicatest.Batch(7, 0, batchRecords, batchRecords, 1)).Err }()
		c.eventually("the entry to arrive", func() bool { return len(arrived) > 0 })
		c.isolate(old)
		if err := <-failed; err == nil {
			t.Fatal("the entry was committed")
		}
		c.down(old)
		c.tamperWith(nil)
		var sent, copies [][]byte
		c.mu.Lock()
		c.sending = func(_ msg.NodeID, pieces [][]byte) {
			for _, piece := range pieces {
				// The heir reuses its own frames once they are acknowledged.
				if f := wal.Frame(piece); f.Check() == nil && f.Term() == oldTerm {
					sent, copies = append(sent, piece), append(copies, bytes.Clone(piece))
				}
			}
		}
		c.mu.Unlock()
		c.up(behind)
		c.fill(1, 1)
		c.fill(2, 2)
		c.awaitSame(behind)
		c.down(behind)
		c.down(heir)
		c.mu.Lock() // an outbox may still be sending
		defer c.mu.Unlock()
		if !slices.EqualFunc(sent, copies, bytes.Equal) {
			t.Error("memory was released after it had been passed to the links")
		}
	})
}
