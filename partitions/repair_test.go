package partitions

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/transfer"
)

// withPatches runs a test with nodes that all have 30 batches.
func withPatches(t *testing.T, voters msg.NodeID, test func(t *testing.T, c *cluster)) {
	inVirtualTime(t, voters, func(t *testing.T, c *cluster) {
		for id := range voters {
			c.up(id + 1)
		}
		c.fill(0, 30)
		for id := range c.nodes {
			c.awaitCaughtUp(id)
		}
		test(t, c)
	})
}

// scrub has a node verify its log at once.
func (c *cluster) scrub(id msg.NodeID) {
	p, _ := c.nodes[id].host.Partition(clusterPartition)
	p.View().(*view).files().Scrub(0, 1<<30)
	synctest.Wait()
}

func (c *cluster) isCorrupt(id msg.NodeID) bool { return len(c.nodes[id].host.Corrupt()) > 0 }

func (c *cluster) awaitRepaired(id msg.NodeID) (fetched uint64) {
	c.t.Helper()
	h := c.nodes[id].host
	c.eventually("a repair", func() bool { return h.Stats().Repairs > 0 && !c.isCorrupt(id) })
	return h.Stats().FileBytesIn
}

const entryBytes = 12 << 10 // more than a batch of fill has

func TestReplicasPatchEachOtherWithoutAnElection(t *testing.T) {
	for _, voters := range []msg.NodeID{2, 3} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			withPatches(t, voters, func(t *testing.T, c *cluster) {
				epoch := c.state(1).Epoch
				release := c.dropFrames(transfer.EntriesData{})
				for id := range c.nodes {
					c.corrupt(id, c.firstEntries(id)[id-1])
					c.scrub(id)
				}
				release()
				for id := range c.nodes {
					if got := c.awaitRepaired(id); got > entryBytes || c.state(id).Epoch != epoch {
						t.Errorf("got %d bytes and epoch %d, want one entry and epoch %d", got, c.state(id).Epoch, epoch)
					}
				}
				c.awaitSame(c.follower())
			})
		})
	}
}

func TestCorruptReplicaVotesAndRemembersAfterACrash(t *testing.T) {
	withPatches(t, 3, func(t *testing.T, c *cluster) {
		sick := c.follower()
		release := c.dropFrames(transfer.EntriesData{})
		away := 6 - sick - c.leader()
		c.down(away)
		c.corrupt(sick, 1)
		c.scrub(sick)
		c.kill(sick)
		c.up(sick)
		time.Sleep(200 * c.tick)
		c.fill(30, 5)
		if !c.isCorrupt(sick) {
			t.Fatal("got an intact log, want the corruption from before the crash")
		}
		release()
		c.awaitRepaired(sick)
		c.awaitSame(sick)
	})
}

func TestReplicaThatCannotVoteIsPatchedWithoutALeader(t *testing.T) {
	for name, spoil := range map[string]func(c *cluster){
		"truncated segment":   func(c *cluster) { c.truncateFile(1, 1) },
		"entry to be applied": func(c *cluster) { c.corrupt(1, 1) },
		"tail":                func(c *cluster) { all := c.firstEntries(1); c.corrupt(1, all[len(all)-1]) },
	} {
		t.Run(name, func(t *testing.T) {
			withPatches(t, 3, func(t *testing.T, c *cluster) {
				c.down(1)
				c.down(2)
				c.down(3)
				c.removeFiles(1, "*.state", "*.index")
				spoil(c)
				release := c.dropFrames(transfer.EntriesData{})
				c.up(1, 2)
				time.Sleep(100 * c.tick)
				if got := c.state(2); got.Leader != msg.NoNode {
					t.Fatalf("got %+v, want no leader without the corrupt replica's vote", got)
				}
				release()
				if got := c.awaitRepaired(1); got > 4*entryBytes {
					t.Errorf("got %d bytes fetched, want at most half a segment", got)
				}
				c.awaitSame(c.follower())
			})
		})
	}
}

func (c *cluster) removeFiles(id msg.NodeID, patterns ...string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(filepath.Join(filepath.Dir(c.path(id, 1)), pattern))
		for _, path := range paths {
			if err := os.Remove(path); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func TestWholeLogIsFetchedOnceTheGroupCanSpareTheVote(t *testing.T) {
	withPatches(t, 3, func(t *testing.T, c *cluster) {
		sick := c.leader()
		c.dropFrames(transfer.EntriesData{})
		away := c.follower()
		c.down(away)
		c.corrupt(sick, 1)
		c.scrub(sick)
		time.Sleep(200 * c.tick)
		if got := c.leader(); got == sick || !c.isCorrupt(sick) || c.state(sick).Err != nil {
			t.Fatalf("got leader %d and %+v, want node %d to be a corrupt follower that votes", got, c.state(sick), sick)
		}
		c.up(away)
		c.awaitRepaired(sick)
		c.awaitSame(sick)
	})
}

func TestSuspendedVoteReturnsWhenTheMajorityNeedsIt(t *testing.T) {
	t.Run("on the same disk", func(t *testing.T) { testSuspendedVoteReturns(t, false) })
	t.Run("after the log has moved", func(t *testing.T) { testSuspendedVoteReturns(t, true) })
}

func testSuspendedVoteReturns(t *testing.T, moves bool) {
	withPatches(t, 3, func(t *testing.T, c *cluster) {
		sick, leader := c.follower(), c.leader()
		c.dropFrames(transfer.EntriesData{}, transfer.PieceData{})
		c.corrupt(sick, 1)
		c.scrub(sick)
		c.eventually("the whole log to be fetched", func() bool { return len(c.nodes[sick].host.FileTransfers()) > 0 })
		if moves {
			c.nodes[sick].host.ReopenLog(clusterPartition)
			synctest.Wait()
		}
		c.down(leader)
		c.fill(30, 5)
		c.awaitCaughtUp(sick)
	})
}

func TestLogThatDoesNotFitTwiceIsReplacedAndNotFetched(t *testing.T) {
	withPatches(t, 3, func(t *testing.T, c *cluster) {
		sick := c.follower()
		c.nodes[sick].disk.spare.Store(c.sizeAt(sick) / 2)
		givenUp := make(signal, 1)
		c.tamperWith(func(_, _ msg.NodeID, k peerlink.Kind, p []byte) []byte {
			if carries[transfer.EntriesData](k, p) {
				return nil
			} else if carries[transfer.VoteGivenUp](k, p) {
				givenUp.Wake()
			}
			return p
		})
		c.corrupt(sick, 1)
		c.scrub(sick)
		c.eventually("the replica to make way for a new one", func() bool { return len(givenUp) > 0 })
		if got := c.nodes[sick].host.Stats().FileBytesIn; got > 0 {
			t.Errorf("got %d bytes fetched, want none", got)
		}
	})
}

func TestScrubberIsThrottledAndContinuesAfterARestart(t *testing.T) {
	withPatches(t, 3, func(t *testing.T, c *cluster) {
		sick := c.follower()
		c.fill(30, 60)
		c.awaitCaughtUp(sick)
		all, size := c.firstEntries(sick), uint64(c.sizeAt(sick))
		c.corrupt(sick, all[len(all)-2])
		o := ScrubberOptions{BytesPerSecond: int64(size / 6), Interval: time.Second, File: filepath.Join(c.dir(sick), "progress")}
		c.nodes[sick].host.ConfigureScrubber(o)
		time.Sleep(o.Interval + 2900*time.Millisecond)
		if got := c.nodes[sick].host.Stats().ScrubbedBytes; got < size/2 || got > size*2/3 {
			t.Errorf("got %d bytes verified, want about half of %d", got, size)
		}
		c.down(sick)
		c.up(sick)
		c.nodes[sick].host.ConfigureScrubber(o)
		c.eventually("the end of the pass", func() bool { return c.nodes[sick].host.Stats().ScrubPasses > 0 })
		if got := c.nodes[sick].host.Stats(); got.Repairs != 1 || got.ScrubbedBytes > size*4/5 {
			t.Errorf("got %+v, want one repair in the rest of one pass over %d bytes", got, size)
		}
	})
}

func TestOnlyReplicaIsScrubbedWhileIdleAndStaysWritable(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, c *cluster) {
		c.idleAfter = time.Second
		c.up(1)
		c.fill(0, 30)
		c.eventually("the partition to be idle", func() bool { return c.state(1).Idle })
		c.corrupt(1, 1)
		c.nodes[1].host.ConfigureScrubber(ScrubberOptions{BytesPerSecond: 1 << 20, Interval: time.Second})
		c.eventually("the scrubber to find it", func() bool { return c.isCorrupt(1) })
		c.down(1)
		c.up(1)
		c.eventually("it to be known after a restart", func() bool { return c.isCorrupt(1) })
		c.fill(30, 1)
	})
}
