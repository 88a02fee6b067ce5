package partitions

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// leaveMemberBehind starts three nodes, stops a follower, and deletes the beginning of what it misses.
func (c *cluster) leaveMemberBehind() (lost msg.NodeID) {
	c.up(1, 2, 3)
	c.fill(0, 5)
	lost = c.follower()
	c.awaitSame(lost)
	c.down(lost)
	c.fill(5, 70)
	c.deleteRecords(12_000)
	c.awaitFirstFileDropped(c.follower()) // it may lead later
	return lost
}

// fileMessage returns what a frame says about files, or nil.
func fileMessage(k peerlink.Kind, p []byte) transfer.Message {
	if k != peerlink.Files {
		return nil
	}
	m, err := transfer.Decode(msg.NoNode, p)
	if err != nil {
		return nil
	}
	return m.Message
}

// carries reports whether a frame has a message of the type M.
func carries[M transfer.Message](k peerlink.Kind, p []byte) bool {
	_, ok := fileMessage(k, p).(M)
	return ok
}

func TestMemberThatNeedsDeletedEntriesGetsFiles(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		c.up(lost)
		c.awaitSame(lost)
		if c.state(lost).LogStart == 0 {
			t.Error("the log of the member that was away was not replaced")
		}
		if in, out := c.nodes[lost].host.Stats().FileBytesIn, c.nodes[c.leader()].host.Stats().FileBytesOut; in == 0 || out < in {
			t.Errorf("counted are %d bytes of files that came, and %d that went", in, out)
		}
		c.fill(75, 10)
		c.awaitSame(lost)
		c.down(lost)
		c.up(lost)
		c.awaitSame(lost)
		if moved := c.tamperWith(nil); moved == 0 || moved > 1<<20 {
			t.Errorf("%d bytes of files came", moved)
		}
	})
}

// The member deletes the remaining files, and the leader closes its offer.
func TestFinishedFileTransferLeavesNothing(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		c.up(lost)
		c.awaitSame(lost)
		l := c.nodes[c.leader()].host.files
		c.eventually("the leader to let go of its offers", func() bool {
			return !l.CloseIdleOffers(clusterPartition, time.Time{}) // at that time none is idle, so this only asks
		})
		c.eventually("the member to clean up", func() bool {
			entries, err := os.ReadDir(filepath.Join(c.dir(lost), "incoming"))
			return err == nil && len(entries) == 0 && len(c.nodes[lost].host.FileTransfers()) == 0
		})
	})
}

// A member whose disk is slow or full gives up a file transfer, and ignores other snapshots for a while. The leader's
// messages are lost meanwhile, and it closes the unused offer. It still has to offer a snapshot again.
func TestMemberIsOfferedSnapshotAgain(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		var index atomic.Uint64
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if r, err := decodeBulk(p); k == peerlink.RaftEntries && err == nil && r.step.Message.GetType() == raftpb.MsgSnap {
				index.Store(r.step.Message.GetSnapshot().GetMetadata().GetIndex())
				return nil
			}
			return p
		})
		c.up(lost)
		c.eventually("the leader to offer its log", func() bool { return index.Load() > 0 })
		l := c.leader()
		leader := c.nodes[l].host
		time.Sleep(leader.ticks(2*transfer.StuckTicks - 2*checkOffersTicks)) // the offer is about to be let go
		c.nodes[lost].host.files.Send(l, clusterPartition, transfer.FetchAbandoned{Snapshot: index.Load(), Member: uint64(lost)})
		c.eventually("the leader to let go of its offer", func() bool { return !leader.files.Holds(clusterPartition, index.Load()) })
		c.tamperWith(nil)
		c.awaitSame(lost)
	})
}

func TestNewMemberGetsFilesOnlyForLongLog(t *testing.T) {
	for _, c := range []struct {
		batches int
		files   bool
	}{{10, false}, {50, true}} {
		t.Run(fmt.Sprint(c.batches), func(t *testing.T) { newMember(t, c.batches, c.files) })
	}
}

func newMember(t *testing.T, batches int, files bool) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, batches)
		for id := range c.nodes {
			c.awaitCaughtUp(id) // or it may need files itself
		}
		for id := msg.NodeID(1); id <= 3; id++ { // so that the log is not in memory
			c.down(id)
		}
		c.up(1, 2, 3, 4)
		c.leader()
		c.assign(1, 2, 3, 4)
		c.awaitSame(4)
		if moved := c.tamperWith(nil); moved > 0 != files {
			t.Errorf("%d batches: %d bytes of files came", batches, moved)
		}
		c.fill(batches, 5)
		c.awaitSame(4)
		// Its log is as good as the others': it goes on without files.
		c.down(4)
		c.fill(batches+5, 5)
		c.up(4)
		c.awaitSame(4)
		if moved := c.tamperWith(nil); moved > 0 {
			t.Errorf("%d batches: %d bytes of files came to a member that had missed a little", batches, moved)
		}
	})
}

// dropPiecesAfter holds all pieces back once some bytes of them have come, and closes the channel then.
func (c *cluster) dropPiecesAfter(limit int64) <-chan struct{} {
	var sum atomic.Int64
	stopped := make(chan struct{})
	c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
		if piece, ok := fileMessage(k, p).(transfer.PieceData); ok {
			before := sum.Load()
			if before >= limit {
				return nil
			}
			if after := sum.Add(int64(len(piece.Data))); after >= limit {
				close(stopped)
			}
		}
		return p
	})
	return stopped
}

// It continues with the files that are there, after the member was killed and when another node leads.
func TestInterruptedFileTransferContinues(t *testing.T) {
	for name, breakOff := range map[string]func(c *cluster, lost msg.NodeID){
		"the member was killed": func(c *cluster, lost msg.NodeID) {
			c.kill(lost)
			c.tamperWith(nil)
			c.up(lost)
		},
		"the leader was killed": func(c *cluster, _ msg.NodeID) {
			l := c.leader()
			c.kill(l)
			c.tamperWith(nil)
			c.up(l)
		},
		"nothing came for long": func(c *cluster, _ msg.NodeID) {
			gave := make(chan struct{}, 100)
			c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
				if carries[transfer.FetchAbandoned](k, p) {
					gave <- struct{}{}
				}
				if carries[transfer.PieceData](k, p) {
					return nil
				}
				return p
			})
			await(c.t, gave, "the member to give up")
			c.tamperWith(nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
				lost := c.leaveMemberBehind()
				all := c.sizeAt(c.leader())
				stopped := c.dropPiecesAfter(all * 2 / 3)
				c.up(lost)
				await(t, stopped, "some pieces")
				synctest.Wait() // the last one is counted and written
				c.mu.Lock()
				before := c.pieceBytes
				c.mu.Unlock()
				breakOff(c, lost)
				meanwhile := c.tamperWith(nil) // all may have come while nodes were started
				c.awaitSame(lost)
				if after := meanwhile + c.tamperWith(nil); after == 0 || before+after > all*5/4 {
					t.Errorf("%d bytes came before and %d after, of a log of %d", before, after, all)
				}
			})
		})
	}
}

// The leader's node answers that it no longer offers the files.
func TestMemberGivesUpClosedOffer(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		stopped := c.dropPiecesAfter(100 << 10)
		c.tick = 20 * time.Millisecond // a transfer counts as stuck after 150 ticks
		c.up(lost)
		await(t, stopped, "some pieces")
		synctest.Wait() // no request is on its way
		c.nodes[c.leader()].host.files.CloseOffers(clusterPartition)
		gave := make(chan struct{}, 100)
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if carries[transfer.FetchAbandoned](k, p) {
				gave <- struct{}{}
			}
			return p
		})
		began := time.Now()
		await(t, gave, "the member to give up")
		if took, most := time.Since(began), c.nodes[lost].host.ticks(transfer.StuckTicks)*2/3; took > most {
			t.Errorf("it gave up after %v, want at most %v", took, most)
		}
		c.awaitSame(lost)
	})
}

func (c *cluster) sizeAt(id msg.NodeID) int64 { return c.state(id).Size }

// Neither waits for the other.
func TestRetentionContinuesDuringFileTransfer(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.rate = 400 << 10
		lost := c.leaveMemberBehind()
		c.up(lost)
		c.eventually("a transfer", func() bool { return len(c.nodes[lost].host.FileTransfers()) > 0 })
		for below := int64(14_000); below <= 40_000; below += 2_000 {
			c.deleteRecords(below)
		}
		c.awaitSame(lost)
	})
}

// Each of the two nodes keeps to its own limit.
func TestFileTransferIsThrottledAndListed(t *testing.T) {
	const rate = 300 << 10
	t.Run("where it is asked for", func(t *testing.T) { checkThrottledTransfer(t, 0, rate) })
	t.Run("where it is served", func(t *testing.T) { checkThrottledTransfer(t, rate, 0) })
}

func checkThrottledTransfer(t *testing.T, served, asked int64) {
	rate := max(served, asked)
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.rate = served
		lost := c.leaveMemberBehind()
		c.rate = asked
		leader := c.leader()
		sources, began := map[msg.NodeID]bool{}, time.Now()
		c.up(lost)
		seen, byLeader, shown := map[int64]bool{}, map[string]bool{}, map[string]bool{}
		c.eventually("the transfer", func() bool {
			for _, tr := range c.nodes[lost].host.FileTransfers() {
				if tr.ID != clusterPartition || tr.From == lost || tr.Received > tr.Bytes || tr.Waits {
					t.Errorf("a transfer that can't be: %+v", tr)
				}
				seen[tr.Received], sources[tr.From] = true, true
			}
			byLeader[c.replicationState(c.leader(), lost)], shown[c.replicationState(lost, lost)] = true, true
			return c.state(lost).LogStart > 0
		})
		moved := c.tamperWith(nil)
		took := time.Since(began)
		c.awaitSame(lost)
		if len(sources) != 1 || !sources[leader] {
			t.Errorf("got transfers from %v, want one from the leader %d", sources, leader)
		}
		if least := time.Duration(moved-rate) * time.Second / time.Duration(rate); took < least {
			t.Errorf("%d bytes came within %v", moved, took)
		}
		if asked > 0 && len(seen) < 5 {
			t.Errorf("its progress was seen at %v", seen)
		}
		if !hasPrefixIn(byLeader, "snapshot ") || !hasPrefixIn(shown, "fetching ") {
			t.Errorf("the leader says of the member that it is %v, the member itself %v", byLeader, shown)
		}
		c.eventually("nothing to be done", func() bool {
			return c.replicationState(c.leader(), lost) == "" &&
				c.replicationState(lost, lost) == ""
		})
	})
}

// replicationState is what a node says that a member does.
func (c *cluster) replicationState(at, member msg.NodeID) string {
	p, _ := c.nodes[at].host.Partition(clusterPartition)
	for _, m := range p.View().Members() {
		if m.Node == member {
			return m.Doing
		}
	}
	return ""
}

func hasPrefixIn(all map[string]bool, with string) bool {
	for s := range all {
		if strings.HasPrefix(s, with) {
			return true
		}
	}
	return false
}

// Damaged, lost and duplicate frames cost only time.
func TestFileTransferSurvivesBadLink(t *testing.T) {
	for name, spoil := range map[string]func(n int64, p []byte) []byte{
		"flipped": func(n int64, p []byte) []byte {
			if n%7 == 3 {
				p = bytes.Clone(p)
				p[len(p)/2] ^= 1
			}
			return p
		},
		"lost": func(n int64, p []byte) []byte {
			if n%7 == 3 {
				return nil
			}
			return p
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
				lost := c.leaveMemberBehind()
				var n atomic.Int64
				c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
					if k != peerlink.Files {
						return p
					}
					return spoil(n.Add(1), p)
				})
				c.up(lost)
				c.awaitSame(lost)
			})
		})
	}
}

// A piece is dropped when entries have filled the link's queue.
func TestDroppedPieceIsRequestedAgainAtOnce(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		var pieces atomic.Int64
		var first, last atomic.Pointer[time.Time]
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if carries[transfer.PieceData](k, p) {
				first.CompareAndSwap(nil, new(time.Now()))
				last.Store(new(time.Now()))
				if pieces.Add(1) == 2 {
					return nil
				}
			}
			return p
		})
		c.up(lost)
		c.awaitSame(lost)
		if waited := last.Load().Sub(*first.Load()); waited != 0 {
			t.Errorf("got the last piece %v after the first, want no wait for a timeout", waited)
		}
	})
}

// The raft message with a snapshot may be lost, and may arrive again later.
func TestLostAndRepeatedSnapshotMessages(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		var offer []byte
		var from msg.NodeID
		c.tamperWith(func(f, to msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if k == peerlink.RaftEntries && to == lost && isSnapshot(p) && offer == nil {
				offer, from = p, f
				return nil
			}
			return p
		})
		c.up(lost)
		c.awaitSame(lost)
		c.tamperWith(nil)
		c.nodes[lost].mu.Lock()
		take := c.nodes[lost].handlers[peerlink.RaftEntries]
		c.nodes[lost].mu.Unlock()
		take(from, bytes.Clone(offer))
		c.fill(75, 5)
		c.awaitSame(lost)
		if moved := c.tamperWith(nil); moved > 0 {
			t.Errorf("%d bytes of files came for a snapshot that brought nothing", moved)
		}
	})
}

func isSnapshot(p []byte) bool {
	r, err := decodeBulk(p)
	return err == nil && r.step.Message.GetType() == raftpb.MsgSnap
}

// The member stays as it is, and fetches the files when there is room.
func TestMemberWithFullDiskFetchesFilesLater(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		gave, times := make(chan struct{}, 100), make(chan time.Time, 100)
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if carries[transfer.FetchAbandoned](k, p) {
				times <- time.Now()
				gave <- struct{}{}
			}
			return p
		})
		c.full = lost
		c.up(lost)
		await(t, gave, "the member to give up")
		if s := c.state(lost); s.Err != nil || s.HighWatermark != 5*batchRecords {
			t.Errorf("the member is not as it was: %+v", s)
		}
		await(t, gave, "the member to give up again")
		gaveUp, again := <-times, <-times
		if pause, least := again.Sub(gaveUp), c.nodes[lost].host.ticks(pauseTicks); pause < least*9/10 {
			t.Errorf("it tried again within %v, want at least %v", pause, least)
		}
		c.nodes[lost].disk.set(false)
		c.awaitSame(lost)
	})
}

func TestHardStateAfterSnapshot(t *testing.T) {
	for _, c := range []struct {
		term      uint64
		want, was wal.HardState
	}{
		{term: 4, was: wal.HardState{Term: 4, Vote: 2, Commit: 1}, want: wal.HardState{Term: 4, Vote: 2, Commit: 9}},
		{term: 5, was: wal.HardState{Term: 4, Vote: 2, Commit: 1}, want: wal.HardState{Term: 5, Commit: 9}},
	} {
		m := &raftpb.Message{Term: new(c.term), Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: new(uint64(9))}}}
		if got := hardStateAfter(c.was, m); got != c.want {
			t.Errorf("%+v becomes %+v, want %+v", c.was, got, c.want)
		}
	}
}

func TestSnapshotDataRoundTrip(t *testing.T) {
	d := &snapshotData{request: 5, manifest: wal.Manifest{First: 8, PrevTerm: 1, Base: 3, Last: 7, Term: 1}}
	got, err := decodeSnapshot(d.encode())
	if err != nil || !reflect.DeepEqual(got, d) {
		t.Errorf("%v: %+v", err, got)
	}
	newer := d.encode()
	newer[0]++
	for _, bad := range [][]byte{nil, newer, d.encode()[:20], binary.BigEndian.AppendUint64(d.encode(), 1)} {
		if _, err := decodeSnapshot(bad); err == nil {
			t.Errorf("%x is taken", bad)
		}
	}
}
