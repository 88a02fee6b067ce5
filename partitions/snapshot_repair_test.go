package partitions

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/repair"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// corrupt spoils a byte of a file of a node's log.
func (c *cluster) corrupt(id msg.NodeID, first uint64) {
	c.t.Helper()
	b, err := os.ReadFile(c.path(id, first))
	if err != nil {
		c.t.Fatal(err)
	}
	b[len(b)/2+100] ^= 1
	if err := os.WriteFile(c.path(id, first), b, 0o640); err != nil {
		c.t.Fatal(err)
	}
}

// zeroPage zeroes 4 KiB in the middle of a file of a node's log.
func (c *cluster) zeroPage(id msg.NodeID, first uint64) {
	c.t.Helper()
	b, err := os.ReadFile(c.path(id, first))
	if err != nil {
		c.t.Fatal(err)
	}
	clear(b[len(b)/2 : min(len(b)/2+4096, len(b))])
	if err := os.WriteFile(c.path(id, first), b, 0o640); err != nil {
		c.t.Fatal(err)
	}
}

// firstEntries are the first entries of a node's files.
func (c *cluster) firstEntries(id msg.NodeID) (out []uint64) {
	c.t.Helper()
	entries, err := os.ReadDir(filepath.Dir(c.path(id, 1)))
	if err != nil {
		c.t.Fatal(err)
	}
	for _, e := range entries {
		if first, err := strconv.ParseUint(e.Name(), 10, 64); err == nil {
			out = append(out, first)
		}
	}
	return out
}

// truncateFile takes the end of a file away, which a start finds out.
func (c *cluster) truncateFile(id msg.NodeID, first uint64) {
	c.t.Helper()
	info, err := os.Stat(c.path(id, first))
	if err == nil {
		err = os.Truncate(c.path(id, first), info.Size()/2)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// readAll reads a node's replica until it meets an error, or the end.
func (c *cluster) readAll(id msg.NodeID) error {
	s := c.state(id)
	for at := s.LogStart; at < s.HighWatermark; {
		r, err := c.readAt(id, at)
		if err != nil {
			return err
		}
		at += batchRecords
		r.Release()
	}
	return nil
}

// findDamage reads a node's damaged replica, which must fail. An earlier read already finds the damage and returns the
// batches before it, so a leader may have stepped down by the time that the reader gets there. No files are
// delivered meanwhile, or the reader might find them repaired.
func (c *cluster) findDamage(id msg.NodeID) {
	c.t.Helper()
	release := c.dropFrames(transfer.PieceData{})
	defer release()
	p, _ := c.nodes[id].host.Partition(clusterPartition)
	c.eventually("a reader to find the damage", func() bool {
		v := p.View().(*view)
		for at := v.state.LogStart; at < v.state.HighWatermark; at += batchRecords {
			r, err := v.Read(msg.ReadRequest{Offset: at, MaxBytes: 1 << 20, AtLeastOne: true})
			if err != nil {
				return !errors.Is(err, kerr.NotLeaderForPartition) || v.files().HasDamage()
			}
			r.Release()
		}
		c.t.Fatal("damaged records were read")
		return false
	})
	synctest.Wait() // the replica has heard of it
}

// dropFrames loses what is said about files, of some kinds, until release is called.
func (c *cluster) dropFrames(what ...transfer.Message) (release func()) {
	c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
		for _, kind := range what {
			if reflect.TypeOf(fileMessage(k, p)) == reflect.TypeOf(kind) {
				return nil
			}
		}
		return p
	})
	return func() { c.tamperWith(nil) }
}

// withoutPatches is like inVirtualTime, for nodes that get no patches, and so replace the whole log after any damage.
func withoutPatches(t *testing.T, voters msg.NodeID, test func(t *testing.T, c *cluster)) {
	inVirtualTime(t, voters, func(t *testing.T, c *cluster) {
		c.losesPatches = true
		test(t, c)
	})
}

func TestDamagedReplicaFetchesLog(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 30)
		sick := c.follower()
		c.down(sick)
		c.truncateFile(sick, 1)
		release := c.dropFrames(transfer.RepairRequest{})
		c.up(sick)
		c.eventually("the damage to show", func() bool {
			s := c.state(sick)
			return s.Err != nil && s.Leader == msg.NoNode && strings.Contains(s.Err.Error(), "fetches the log from its leader")
		})
		c.fill(30, 5)
		// With one of the others gone there is no majority: the damaged one neither votes nor acknowledges.
		l := c.leader()
		other := msg.NodeID(1 + 2 + 3 - int(sick) - int(l))
		c.down(other)
		c.eventually("the leader to notice that it has lost its majority", func() bool { return c.state(l).Role == msg.Follower })
		for range 50 {
			if s := c.state(l); s.Role == msg.Leader {
				t.Fatal("a damaged replica has voted")
			}
			time.Sleep(10 * time.Millisecond)
		}
		c.up(other)
		c.fill(35, 5)
		release()
		c.awaitSame(sick)
		// And now it votes again.
		c.down(other)
		c.fill(40, 5)
		c.awaitSame(sick)
		c.down(sick)
		c.up(sick)
		c.awaitSame(sick)
	})
}

// awaitQuiet waits until the group is idle. Then the members have no ticks, and don't miss their leader. All of them count as
// caught up at the moment of asking.
func (c *cluster) awaitQuiet() {
	c.t.Helper()
	c.eventually("the ticks to stop", func() bool {
		for _, h := range c.nodes {
			if p, _ := h.host.Partition(clusterPartition); p.(*hosted).ticking.Load() {
				return false
			}
		}
		all := describeMembers(c)
		return len(all) == len(c.voters) && !slices.ContainsFunc(all, func(m msg.Member) bool { return !m.LastCaughtUp.Equal(time.Now()) })
	})
}

// The replica fetches the log from its leader. If it leads itself, another member takes over first.
func TestDamageFoundByReaderIsRepaired(t *testing.T) {
	for name, choose := range map[string]func(c *cluster) msg.NodeID{
		"at a follower": (*cluster).follower,
		"at the leader": (*cluster).leader,
	} {
		t.Run(name, func(t *testing.T) {
			withoutPatches(t, 3, func(t *testing.T, c *cluster) {
				c.up(1, 2, 3)
				c.fill(0, 30)
				sick := choose(c)
				c.awaitQuiet()
				c.corrupt(sick, 1)
				c.findDamage(sick)
				c.eventually("the log to come anew", func() bool { c.mu.Lock(); defer c.mu.Unlock(); return c.pieceBytes > 0 })
				c.awaitSame(sick)
				c.fill(30, 5)
				c.awaitSame(sick)
				if err := c.readAll(sick); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestFollowerWithZeroedPageFetchesLog(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 28) // the last file has room for more
		sick := c.follower()
		c.awaitSame(sick)
		c.down(sick)
		firsts := c.firstEntries(sick)
		c.zeroPage(sick, firsts[len(firsts)-1])
		c.up(sick)
		c.fill(28, 5)
		c.eventually("the log to come anew", func() bool { c.mu.Lock(); defer c.mu.Unlock(); return c.pieceBytes > 0 })
		c.awaitSame(sick)
		if err := c.readAll(sick); err != nil {
			t.Error(err)
		}
	})
}

// Raft finds damage in the entries after the last saved state when they are replayed, and can't continue without them.
func TestDamageInReplayedEntriesIsRepaired(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 30)
		sick := c.follower()
		c.down(sick)
		c.corrupt(sick, 1)
		states, err := filepath.Glob(filepath.Join(filepath.Dir(c.path(sick, 1)), "*.state"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range states {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		c.up(sick)
		c.eventually("the log to come anew", func() bool { c.mu.Lock(); defer c.mu.Unlock(); return c.pieceBytes > 0 })
		c.awaitSame(sick)
		c.fill(30, 5)
		c.awaitSame(sick)
	})
}

// The files that the state covered are deleted, so only the leader can provide it.
func TestDamagedSavedStateIsRepaired(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		c.up(lost)
		c.awaitSame(lost)
		sick := c.follower()
		c.down(sick)
		states, err := filepath.Glob(filepath.Join(filepath.Dir(c.path(sick, 1)), "*.state"))
		if err != nil || len(states) == 0 {
			t.Fatal(states, err)
		}
		for _, path := range states {
			if err := os.Truncate(path, 20); err != nil {
				t.Fatal(err)
			}
		}
		c.tamperWith(nil)
		c.up(sick)
		c.eventually("the log to come anew", func() bool { c.mu.Lock(); defer c.mu.Unlock(); return c.pieceBytes > 0 })
		c.awaitSame(sick)
	})
}

// If one of two voters stopped voting while the other one is down, none would be left.
func TestDamagedVoterKeepsVotingWhileOtherOneIsAway(t *testing.T) {
	inVirtualTime(t, 2, func(t *testing.T, c *cluster) {
		c.up(1, 2)
		c.fill(0, 20)
		sick := c.follower()
		c.awaitSame(sick)
		other := c.leader()
		c.down(other)
		c.eventually("the follower to notice", func() bool { return c.state(sick).Leader == msg.NoNode })
		c.corrupt(sick, 1)
		c.findDamage(sick)
		c.up(other)
		c.fill(20, 5)
	})
}

// A leader sends a damaged file, which the member refuses and reports. So the leader finds its own damage and gives up
// leadership, and the third replica repairs both.
func TestMemberDetectsDamagedFileOfLeader(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		lost := c.leaveMemberBehind()
		sick := c.leader()
		c.corrupt(sick, c.firstEntries(sick)[7])
		c.up(lost)
		c.eventually("another leader", func() bool { return c.leader() != sick })
		c.awaitSame(lost)
		c.eventually("the former leader's log to come anew", func() bool { return c.readAll(sick) == nil })
		c.awaitSame(sick)
	})
}

// It may have acknowledged entries that are not in a snapshot that does not answer its own request.
func TestDamagedReplicaIgnoresUnrequestedSnapshots(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 30)
		sick := c.follower()
		c.down(sick)
		c.fill(30, 1)
		c.truncateFile(sick, 1)
		l := c.leader()
		// The answers to the replica's requests are lost until the end. So are snapshots that raft sends by itself.
		answers := make(chan *raftpb.Message, 1)
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if k != peerlink.RaftEntries || !isSnapshot(p) {
				return p
			}
			r, _ := decodeBulk(p)
			if data, err := decodeSnapshot(r.step.Message.GetSnapshot().GetData()); err == nil && data.request != 0 {
				select {
				case answers <- r.step.Message:
				default:
				}
			}
			return nil
		})
		c.up(sick)
		var offer *raftpb.Message
		c.eventually("an offer", func() bool {
			select {
			case offer = <-answers:
			default:
			}
			return offer != nil
		})
		p, _ := c.nodes[sick].host.Partition(clusterPartition)
		data, err := decodeSnapshot(offer.GetSnapshot().GetData())
		if err != nil {
			t.Fatal(err)
		}
		for _, number := range []uint64{0, data.request + 1} {
			other := *data
			other.request = number
			m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: offer.From, To: offer.To, Term: offer.Term,
				Snapshot: &raftpb.Snapshot{Metadata: offer.GetSnapshot().GetMetadata(), Data: other.encode()}}
			if err := p.Post(&Step{Message: m, From: l}); err != nil {
				t.Fatal(err)
			}
		}
		old := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: offer.From, To: offer.To, Term: new(uint64(0)),
			Snapshot: offer.GetSnapshot()}
		if err := p.Post(&Step{Message: old, From: l}); err != nil {
			t.Fatal(err)
		}
		done := make(chan struct{})
		if err := p.Post(&msg.DeleteRecords{Done: func(int64, error) { close(done) }}); err != nil {
			t.Fatal(err)
		}
		await(t, done, "the messages to be handled")
		synctest.Wait() // a fetcher would have begun
		if n := len(c.nodes[sick].host.FileTransfers()); n > 0 || c.state(sick).Err == nil {
			t.Errorf("%d transfers have begun, %v", n, c.state(sick).Err)
		}
		c.tamperWith(nil)
		c.awaitSame(sick)
	})
}

func TestNeedsSnapshot(t *testing.T) {
	log := replicatest.NewLog()
	log.SyncLater(&wal.HardState{Term: 4})
	open := func() *replica.Core {
		spec := replica.Spec{ID: replicatest.Partition, Self: 1, TopicConfig: replicatest.TopicConfig()}
		for id := range uint64(3) {
			spec.Voters = append(spec.Voters, replica.Voter{Node: msg.NodeID(id + 1), RaftID: id + 1})
		}
		core, err := replica.New(replica.Config{Spec: spec, Log: log, Logger: new(zerolog.Nop())}, time.UnixMilli(0))
		if err != nil {
			t.Fatal(err)
		}
		return core
	}
	healthy := open()
	log.Damaged = []wal.Damage{{Reason: "rot"}}
	damaged := open()
	for name, c := range map[string]struct {
		core                *replica.Core
		repair, asked, term uint64
		want                bool
	}{
		"raft's own":                     {core: healthy, term: 4, want: true},
		"of an old leader":               {core: healthy, term: 3},
		"damaged, raft's own":            {core: damaged, repair: 7, term: 4},
		"damaged, the answer":            {core: damaged, repair: 7, asked: 7, term: 4, want: true},
		"damaged, an old answer":         {core: damaged, repair: 7, asked: 6, term: 4},
		"damaged, an old leader's":       {core: damaged, repair: 7, asked: 7, term: 3},
		"damaged, and has not asked yet": {core: damaged, term: 4},
	} {
		r := &replicaActor{core: c.core, log: &faultyLog{Log: log}}
		if c.repair != 0 {
			r.repair.Check(repair.Replica{Now: time.Unix(0, int64(c.repair))}) // the time numbers the request
		}
		m := &raftpb.Message{Term: new(c.term), Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Term: new(c.term)}}}
		if got := r.needsSnapshot(m, &snapshotData{request: c.asked, manifest: wal.Manifest{Last: 9}}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// The leader offers nothing to a damaged member until everything is committed that the leader had when the request
// came.
func TestRepairWaitsForCommit(t *testing.T) {
	withoutPatches(t, 3, func(t *testing.T, c *cluster) {
		c.up(1, 2, 3)
		c.fill(0, 20)
		sick, l := c.follower(), c.leader()
		other := msg.NodeID(1 + 2 + 3 - int(sick) - int(l))
		c.down(sick)
		c.truncateFile(sick, 1)
		c.awaitSame(other)
		asked, offeredEnds, held := make(chan struct{}, 1000), make(chan int64, 1000), make(chan struct{}, 1000)
		hold := func(holds bool) {
			c.tamperWith(func(from, to msg.NodeID, k peerlink.Kind, p []byte) []byte {
				if carries[transfer.RepairRequest](k, p) && to == l {
					asked <- struct{}{}
				}
				r, err := decodeBulk(p)
				if k != peerlink.RaftEntries || err != nil {
					return p
				}
				if r.step.Message.GetType() == raftpb.MsgSnap {
					d, _ := decodeSnapshot(r.step.Message.GetSnapshot().GetData())
					offeredEnds <- d.manifest.Files[len(d.manifest.Files)-1].Next
				} else if holds && to == other {
					if len(r.step.Message.GetEntries()) > 0 {
						held <- struct{}{}
					}
					return nil
				}
				return p
			})
		}
		hold(true)
		p, _ := c.nodes[l].host.Partition(clusterPartition)
		batches := []record.Batch{replicatest.Batch(7, 0, 20*batchRecords, batchRecords, 1)}
		if err := p.Post(&msg.Append{Batches: batches, Acks: -1, LeaderEpoch: -1, Sink: make(answers, 1)}); err != nil {
			t.Fatal(err)
		}
		await(t, held, "an append that the other member does not get")
		c.up(sick)
		for range 4 {
			await(t, asked, "the damaged member to ask")
		}
		hold(false)
		if end := <-offeredEnds; end < 21*batchRecords {
			t.Errorf("the leader offered what ends with offset %d, and had %d when it was asked", end, 21*batchRecords)
		}
		c.awaitSame(sick)
	})
}
