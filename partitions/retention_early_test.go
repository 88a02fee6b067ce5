package partitions

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// filledBatches are three segments and a part of a fourth. All their timestamps are old.
const filledBatches = 20

// upFilled starts and fills a cluster that has no regular round of retention.
func (c *cluster) upFilled() {
	c.t.Helper()
	c.retentionInterval = time.Hour
	for _, v := range c.voters {
		c.up(v.Node)
	}
	c.fill(0, filledBatches)
	for id := range c.nodes {
		c.awaitCaughtUp(id)
	}
	if c.idleAfter > 0 {
		c.eventually("the partition to become idle", func() bool { return c.state(1).Idle })
	}
}

// alter changes the config on all nodes.
func (c *cluster) alter(change func(*msg.TopicConfig)) {
	c.t.Helper()
	c.config = new(*c.config)
	change(c.config)
	for id := range c.nodes {
		if err := c.partition(id).Post(&msg.Configure{Config: c.config}); err != nil {
			c.t.Fatal(err)
		}
	}
}

// rejectStates makes saving a state fail on each node for as long as the condition holds for its data directory.
func (c *cluster) rejectStates(while func(dir string) bool) {
	for _, h := range c.nodes {
		h.disk.mu.Lock()
		h.disk.lacksRoomForState = func() bool { return while(h.dir) }
		h.disk.mu.Unlock()
	}
}

func hasBallast(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "ballast"))
	return err == nil
}

// wantFirstFile checks on each node, after two seconds, whether the log's first file is there.
func (c *cluster) wantFirstFile(want bool) {
	c.t.Helper()
	time.Sleep(2 * time.Second)
	synctest.Wait()
	for id := range c.nodes {
		if _, err := os.Stat(c.path(id, 1)); (err == nil) != want {
			c.t.Fatalf("the first file of node %d exists: got %v, want %v; the state is %+v", id, err == nil, want, *c.state(id))
		}
	}
}

// wantRecovery kills all nodes, and checks that the log has kept its offsets and that its producer can continue.
func (c *cluster) wantRecovery() {
	c.t.Helper()
	want := *c.state(c.leader())
	for _, v := range c.voters {
		c.kill(v.Node)
	}
	for _, v := range c.voters {
		c.up(v.Node)
	}
	c.fill(filledBatches, 1)
	want.HighWatermark += batchRecords
	if got := c.state(c.leader()); got.LogStart != want.LogStart || got.HighWatermark != want.HighWatermark {
		c.t.Errorf("got the offsets %d to %d, want %d to %d", got.LogStart, got.HighWatermark, want.LogStart, want.HighWatermark)
	}
	for id := range c.nodes {
		c.awaitSame(id)
	}
}

func expireByTime(config *msg.TopicConfig) { config.RetentionTime = time.Hour }

func (c *cluster) fillDisks() {
	for _, h := range c.nodes {
		h.disk.spare.Store(1)
	}
}

const deleteRecordsRemedy = "DeleteRecords in one segment"

// remedies are the ways to free a full disk.
var remedies = map[string]struct {
	before func(*msg.TopicConfig)
	apply  func(*cluster)
}{
	"retention.ms": {
		func(config *msg.TopicConfig) { config.RetentionTime = 100 * 365 * 24 * time.Hour },
		func(c *cluster) { c.alter(expireByTime) },
	},
	"retention.ms in one segment": {
		func(config *msg.TopicConfig) { config.SegmentBytes = 1 << 30 },
		func(c *cluster) { c.alter(expireByTime) },
	},
	"retention.bytes": {
		func(config *msg.TopicConfig) { config.RetentionBytes = 1 << 30 },
		func(c *cluster) { c.alter(func(config *msg.TopicConfig) { config.RetentionBytes = 64 << 10 }) },
	},
	"cleanup.policy": {
		func(config *msg.TopicConfig) { config.Delete, config.RetentionTime = false, time.Hour },
		func(c *cluster) { c.alter(func(config *msg.TopicConfig) { config.Delete = true }) },
	},
	deleteRecordsRemedy: {
		func(config *msg.TopicConfig) { config.SegmentBytes = 1 << 30 },
		func(c *cluster) { c.deleteRecords(-1) },
	},
}

var retainedGroups = []struct {
	voters    msg.NodeID
	idleAfter time.Duration
}{{3, 0}, {1, 0}, {1, 100 * time.Millisecond}}

func TestShorterRetentionWaitsForTheRegularRoundWhileDisksHaveRoom(t *testing.T) {
	for name, remedy := range remedies {
		if name == deleteRecordsRemedy {
			continue
		}
		for _, group := range retainedGroups {
			t.Run(fmt.Sprintf("%s/%d replicas/idle %v", name, group.voters, group.idleAfter > 0), func(t *testing.T) {
				inVirtualTime(t, group.voters, func(_ *testing.T, c *cluster) {
					c.idleAfter = group.idleAfter
					remedy.before(c.config)
					c.upFilled()
					for _, h := range c.nodes {
						h.disk.spare.Store(diskReserve) // low on space, but not full
					}
					remedy.apply(c)
					time.Sleep(10 * time.Second)
					c.wantFirstFile(true)
				})
			})
		}
	}
}

// fullNode is the Health of a cluster in which one node reports a full disk.
type fullNode struct {
	unmonitored
	node atomic.Int32
}

func (h *fullNode) Sickness(node msg.NodeID) (msg.Sickness, bool) {
	if node == msg.NodeID(h.node.Load()) {
		return msg.FullDisk, true
	}
	return 0, true
}

func TestShorterRetentionAppliesEarlyOnlyIfTheFullDiskHasAReplica(t *testing.T) {
	for name, c := range map[string]struct {
		node  func(leader msg.NodeID) msg.NodeID
		stays bool
	}{
		"a follower's disk":                 {func(leader msg.NodeID) msg.NodeID { return leader%3 + 1 }, false},
		"a node without a replica":          {func(msg.NodeID) msg.NodeID { return 4 }, true},
		"another disk of the leader's node": {func(leader msg.NodeID) msg.NodeID { return leader }, true},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, 3, func(_ *testing.T, cl *cluster) {
				health := &fullNode{}
				cl.health = health
				cl.upFilled()
				health.node.Store(int32(c.node(cl.leader())))
				cl.alter(expireByTime)
				cl.wantFirstFile(c.stays)
			})
		})
	}
}

func TestFilesOnAFullDiskAreDeletedWithoutARegularRound(t *testing.T) {
	for name, remedy := range remedies {
		for _, group := range retainedGroups {
			for _, saves := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/%d replicas/idle %v/saves %v", name, group.voters, group.idleAfter > 0, saves), func(t *testing.T) {
					inVirtualTime(t, group.voters, func(t *testing.T, c *cluster) {
						c.idleAfter = group.idleAfter
						remedy.before(c.config)
						c.upFilled()
						c.fillDisks()
						c.rejectStates(func(string) bool { return !saves })
						remedy.apply(c)
						c.wantFirstFile(false)
						c.wantRecovery()
					})
				})
			}
		}
	}
}

func TestStateIsSavedOnceThereIsRoomAgain(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, c *cluster) {
		c.upFilled()
		c.fillDisks()
		c.rejectStates(func(string) bool {
			_, err := os.Stat(c.path(1, 1))
			return err == nil
		})
		c.alter(expireByTime)
		c.wantFirstFile(false)
		c.kill(1)
		c.up(1)
		c.leader()
		if got, err := c.partition(1).View().Producers(); len(got) != 1 {
			t.Errorf("got the producers %v and error %v, want the one whose records were deleted", got, err)
		}
	})
}

func TestOtherChangesOfTheConfigLeaveRetentionToItsRounds(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, c *cluster) {
		expireByTime(c.config)
		c.upFilled()
		c.fillDisks()
		c.alter(func(config *msg.TopicConfig) {
			config.RetentionTime, config.MaxMessageBytes = 2*time.Hour, 1<<20
			config.Tiering.LocalRetention = 0 // tiering is off
		})
		c.wantFirstFile(true)
	})
}

func TestShorterRetentionOpensNoIdlePartitionWithoutExpiredRecords(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, c *cluster) {
		c.idleAfter = time.Minute / 4
		c.upFilled()
		c.fillDisks()
		c.alter(func(config *msg.TopicConfig) { config.RetentionBytes = 1 << 30 })
		c.wantFirstFile(true)
		if !c.state(1).Idle {
			t.Error("got an open partition, want it idle")
		}
	})
}

type doubtedClock struct {
	unmonitored
	confirmed atomic.Bool
}

func (h *doubtedClock) TrustsClock() bool { return h.confirmed.Load() }

func TestShorterRetentionWaitsForAConfirmedClock(t *testing.T) {
	for _, idleAfter := range []time.Duration{0, 100 * time.Millisecond} {
		t.Run(fmt.Sprint("idle after ", idleAfter), func(t *testing.T) {
			inVirtualTime(t, 1, func(_ *testing.T, c *cluster) {
				health := &doubtedClock{}
				c.health, c.idleAfter = health, idleAfter
				c.upFilled()
				c.fillDisks()
				c.alter(expireByTime)
				c.wantFirstFile(true)
				health.confirmed.Store(true)
				c.wantFirstFile(false)
			})
		})
	}
}

func TestShorterRetentionOutlastsAnElection(t *testing.T) {
	inVirtualTime(t, 3, func(_ *testing.T, c *cluster) {
		c.upFilled()
		c.fillDisks()
		c.alter(expireByTime)
		time.Sleep(firstEarlyPause - time.Millisecond)
		c.kill(c.leader())
		c.wantFirstFile(false)
	})
}

// A node that catches up with the metadata sees both changes.
func TestRetentionThatIsRaisedAgainAtOnceDeletesNothing(t *testing.T) {
	inVirtualTime(t, 1, func(_ *testing.T, c *cluster) {
		c.upFilled()
		c.fillDisks()
		c.alter(expireByTime)
		time.Sleep(100 * time.Millisecond)
		c.alter(func(config *msg.TopicConfig) { config.RetentionTime = -1 })
		c.wantFirstFile(true)
	})
}

func TestNodeThatStartsOnAFullDiskAppliesRetention(t *testing.T) {
	inVirtualTime(t, 1, func(_ *testing.T, c *cluster) {
		c.upFilled()
		c.down(1)
		c.alter(expireByTime)
		c.capacity = 1
		c.up(1)
		c.wantFirstFile(false)
	})
}

// Uploaded files go only after their manifest is in a saved state.
func TestShorterLocalRetentionUsesTheBallastForItsState(t *testing.T) {
	withBucket(t, 3, func(_ *testing.T, c *cluster, b *faultyBucket) {
		c.config.Tiering.LocalRetentionBytes = -1
		b.stalls.Store(true)
		c.upFilled()
		c.rejectStates(hasBallast)
		b.stalls.Store(false)
		c.wantFirstFile(true)
		c.fillDisks()
		c.alter(func(config *msg.TopicConfig) { config.Tiering.LocalRetentionBytes = 0 })
		c.wantFirstFile(false)
		c.wantHistory(c.leader(), 0)
	})
}

func TestFilesWithAChangeOfMembersUseTheBallastForTheirState(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.upFilled()
		c.rejectStates(hasBallast)
		leader := c.leader()
		c.assign(leader, leader%3+1)
		c.eventually("two replicas", func() bool { return len(c.state(leader).Replicas) == 2 })
		c.down((leader+1)%3 + 1)
		synctest.Wait()
		if !hasBallast(c.dir(leader)) {
			t.Error("got no ballast, want it kept while no file waits for the state")
		}
		c.deleteRecords(10 * batchRecords)
		c.wantFirstFile(false)
	})
}

func TestFileTransferKeepsNoDeletedFilesOnAFullDisk(t *testing.T) {
	inVirtualTime(t, 3, func(t *testing.T, c *cluster) {
		c.rate = 50 << 10
		lost := c.leaveMemberBehind()
		c.up(lost)
		c.eventually("a transfer", func() bool { return len(c.nodes[lost].host.FileTransfers()) > 0 })
		leader := c.leader()
		c.nodes[leader].disk.spare.Store(1)
		c.deleteRecords(c.state(leader).HighWatermark - 1)
		time.Sleep(time.Second)
		synctest.Wait()
		if got, _ := filepath.Glob(filepath.Join(filepath.Dir(c.path(leader, 1)), "*[0-9]")); len(got) != 1 {
			t.Errorf("got the segments %v, want only the last one", got)
		}
		c.awaitSame(lost)
	})
}
