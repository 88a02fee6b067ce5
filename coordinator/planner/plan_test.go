package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

const twelveOnThree = "123 231 312 123 231 312 123 231 312 123 231 312"

var examples = []struct {
	name, racks string
	build       func(c *testCluster)
	want        string
}{
	{"a new node gets its share", "----", func(c *testCluster) { c.add(Load{}, twelveOnThree) }, "[9 9 9 9] [copy for replicas:9]"},
	{"a small disk gets what fits", "----", func(c *testCluster) {
		c.add(Load{Size: 12 * mib}, twelveOnThree)
		c.node(4).Disk.Total = 14 * mib
	}, "[12 12 12 0] []"},
	{"bytes are evened out though the counts are even", "----", func(c *testCluster) {
		c.add(Load{Size: 19 * mib}, "123 231 312")
		c.add(Load{}, "4 4 4")
	}, "[3 3 3 3] [copy for bytes:2 copy for replicas:2]"},
	{"kilobytes and a trickle stay", "---", func(c *testCluster) {
		c.add(Load{Size: 900 << 10, In: 100 << 10}, "1 1")
		c.add(Load{}, "2")
	}, "[2 1 0] []"},
	{"an operator has small differences evened out", "---", func(c *testCluster) {
		c.add(Load{}, "1 1 2")
		c.Thorough = true
	}, "[1 1 1] [copy for replicas:1]"},
	{"one huge partition does not wander", "---", func(c *testCluster) {
		c.add(Load{Size: 50 * gib, In: 50 * mib}, "1")
		c.add(Load{Size: mib}, "1 2 2 3 3")
	}, "[2 2 2] []"},
	{"traffic is evened out without copies", "--", func(c *testCluster) {
		c.add(Load{Size: gib, Out: 50 * mib}, "12 12")
		c.add(Load{Size: gib}, "21 21")
	}, "[4 4] [traffic:2]"},
	{"topics do not crowd", "--", func(c *testCluster) {
		c.add(Load{Size: gib}, strings.Repeat("1 ", 8))
		c.add(Load{Size: gib}, strings.Repeat("2 ", 8))
	}, "[8 8] [copy for bytes of t0:4]"},
	{"a nearly full disk sheds", "--", func(c *testCluster) { c.add(Load{Size: 45 * gib}, "1 1") }, "[1 1] [copy for free space:1]"},
	{"a nearly full disk sheds while another rack is down", "abca", func(c *testCluster) {
		c.add(Load{Size: 45 * gib}, "123 123")
		c.node(2).Disk.Total, c.node(3).Fenced = 200*gib, true
	}, "[1 2 2 1] [copy for free space:1]"},
	{"a partition without a majority is not shed", "---", func(c *testCluster) {
		c.add(Load{Size: 45 * gib}, "12 12")
		c.node(2).Fenced = true
	}, "[2 2 0] [] : node 1 has 90.0 GiB of logs, and space for 100.0 GiB, and no more of its replicas can move"},
	{"a replica leaves the one full disk of a node", "--", func(c *testCluster) { c.fillOneDisk() },
		"[2 1] [copy for free space:1]"},
	{"one full disk loses one replica at a time", "--", func(c *testCluster) { c.fillOneDisk().Target = c.replicas(2) }, "[3 0] []"},
	{"one full disk is named", "--", func(c *testCluster) {
		c.fillOneDisk()
		c.node(2).Disk.Total = gib
	}, "[3 0] [] : a disk of node 1 is full, its other disks can't relieve it, and no more of its replicas can move"},
	{"full disks are named", "--", func(c *testCluster) { c.add(Load{Size: 45 * gib}, "1 1 2 2") },
		"[2 2] [] : node 1 has 90.0 GiB of logs, and space for 100.0 GiB, and no more of its replicas can move"},
	{"new racks get a replica each", "aaabc", func(c *testCluster) { c.add(Load{}, "123") }, "[1 0 0 1 1] [copy for racks:1]"},
	{"a rack that is down is waited for", "aabc", func(c *testCluster) {
		c.add(Load{}, "123")
		c.node(4).Fenced = true
	}, `[1 1 1 0] [] t0: 2 of its 3 replicas are in rack "a", and the racks with fewer have no healthy node with room for 0.0 MiB`},
	{"racks come before an even load", "abcc", func(c *testCluster) { c.add(Load{Size: gib}, twelveOnThree) },
		"[12 12 6 6] [copy for bytes:6 leaders:1]"},
	{"pinned leaders keep their rack", "ab", func(c *testCluster) { c.add(Load{Size: gib}, "1 1 1 1").LeaderRacks = []string{"a"} },
		"[4 0] []"},
	{"what an operator has placed stays", "aab", func(c *testCluster) { c.add(Load{Size: 90 * gib}, "12").Partitions[0].Manual = true },
		`[1 1 0] [] t0: 2 of its 2 replicas are in rack "a": an operator has placed it`},
	{"a decommission overrides operator and pause", "---", func(c *testCluster) {
		c.add(Load{}, "12 2 2 2 2").Partitions[0].Manual = true
		c.node(1).Leaving, c.Paused = true, true
	}, "[0 5 1] [copy for repair:1]"},
	{"a decommission waits for room", "--", func(c *testCluster) {
		c.add(Load{Size: 50 * gib}, "1 2")
		c.node(1).Leaving = true
	}, "[1 1] [] t0: node 1 is being decommissioned, and no other node in service can take a replica of 50.0 GiB"},
	{"a decommission waits for the only replica", "--", func(c *testCluster) {
		c.add(Load{}, "1")
		c.node(1).Leaving, c.node(1).Fenced = true, true
	}, "[1 0] [] t0: it has no live replica to copy"},
	{"sick and silent nodes get nothing", "-----", func(c *testCluster) {
		c.add(Load{Size: gib}, twelveOnThree)
		c.node(4).Sick, c.node(5).Unreported = msg.SlowDisk, true
	}, "[12 12 12 0 0] [] : node 5 has not reported its load, and is left out of balancing"},
	{"a stopping node gets nothing", "----", func(c *testCluster) {
		c.add(Load{}, twelveOnThree)
		c.node(4).Stopping = true
	}, "[12 12 12 0] []"},
	{"a move to a disk that fills up is taken back", "--", func(c *testCluster) {
		c.add(Load{Size: gib}, "1").Partitions[0].Target = c.replicas(2)
		c.node(2).Sick = msg.FullDisk
	}, "[1 0] [copy for repair:1]"},
	{"a move to a disk that turns out too small goes elsewhere", "---", func(c *testCluster) {
		c.addMoveWithoutRoom(10 * gib)
		c.node(1).Leaving = true
	}, "[0 0 1] [copy for repair:1]"},
	{"an operator's move to a disk that is too small is explained", "--", func(c *testCluster) {
		c.addMoveWithoutRoom(10 * gib).Manual = true
	}, "[1 0] [] t0: it is moving to node 2, which has no room for 20.0 GiB"},
	{"a move stays with a node that has room on another disk", "--", func(c *testCluster) { c.addMoveWithoutRoom(30 * gib) }, "[1 0] []"},
	{"a smaller new disk gets back what fits", "----", func(c *testCluster) {
		c.add(Load{Size: 10 * gib}, "123 231 312")
		c.node(3).Directory, c.node(3).Disk.Total, c.Paused = "new", 15*gib, true
	}, "[3 3 1 2] [copy for repair:2 repair:1]"},
}

// addMoveWithoutRoom adds a partition of 20 GiB on its way from node 1 to node 2, which has that much space and reports too little.
func (c *testCluster) addMoveWithoutRoom(space int64) *metadata.Partition {
	t := c.add(Load{Size: 20 * gib}, "1")
	t.Partitions[0].Target = c.replicas(2)
	c.node(2).Disk.Total, c.node(2).NoRoomFor = space, []msg.TopicPartition{{Topic: t.ID}}
	return &t.Partitions[0]
}

// fillOneDisk gives node 1 three partitions, two of them on a full disk, and returns one of those. The node as a whole is half empty.
func (c *testCluster) fillOneDisk() *metadata.Partition {
	c.add(Load{Size: 30 * gib}, "1")
	t := c.add(Load{Size: 10 * gib}, "1 1")
	c.node(1).Sick, c.node(1).NoRoomFor = msg.FullDisk, []msg.TopicPartition{{Topic: t.ID}, {Topic: t.ID, Partition: 1}}
	return &t.Partitions[0]
}

func TestTieredReplicasMoveFirst(t *testing.T) {
	c := newTestCluster("--")
	for range 2 {
		c.add(Load{Size: gib}, "1")
		c.add(Load{Size: gib, Uploaded: gib - mib}, "1")
	}
	moves := c.plan().Moves
	if len(moves) != 2 || moves[0].Bytes+moves[1].Bytes != 2*mib {
		t.Errorf("got %+v, want two moves of 1 MiB", moves)
	}
}

func TestExamplesSettleAfterOnePlan(t *testing.T) {
	for _, e := range examples {
		c := newTestCluster(e.racks)
		e.build(c)
		plan := c.plan()
		c.apply(plan)
		if got := c.summary(plan); got != e.want {
			t.Errorf("%s:\n got %s\nwant %s", e.name, got, e.want)
		}
		if again := c.plan().Moves; len(again) > 0 {
			t.Errorf("%s: got the further moves %v, want none", e.name, again)
		}
	}
}

func TestRepairsWaitOnlyForCopiesThatAreAsUrgent(t *testing.T) {
	c := newTestCluster("------")
	c.MaxMoves = 1
	c.add(Load{}, "1").Partitions[0].Target = c.replicas(2)
	expect := func(topic *Topic) {
		t.Helper()
		moves := c.plan().Moves
		if len(moves) == 0 || moves[0].Topic != topic.Name || len(moves) > 1 && !moves[1].Optional {
			t.Fatalf("got %+v, want one repair of %s", moves, topic.Name)
		}
		topic.Partitions[moves[0].Partition].Target = c.replicas(moves[0].To...)
	}
	c.node(5).Leaving, c.node(6).Fenced, c.node(6).Dead = true, true, true
	expect(c.add(Load{}, "125 125"))
	expect(c.add(Load{}, "126 126"))
	if got := c.plan().Running; got != 3 {
		t.Errorf("got %d copies at a time, want one of each urgency", got)
	}
}

func TestPartitionsWithAllTheirReplicasAreShedFirst(t *testing.T) {
	c := newTestCluster("----")
	c.add(Load{Size: 10 * gib}, "123")
	c.add(Load{Size: 40 * gib}, "1 1")
	c.node(3).Fenced, c.MaxMoves = true, 1
	if moves := c.plan().Moves; len(moves) != 1 || moves[0].Topic != "t1" {
		t.Errorf("got %+v, want one move of t1", moves)
	}
}

func TestSmallReplicasAreShedOnlyIfTheyFillTheDisk(t *testing.T) {
	for size, want := range map[int64]bool{500 << 10: true, 1 << 10: false} {
		c := newTestCluster("--")
		c.add(Load{Size: float64(size)}, strings.Repeat("1 2 ", 100))
		c.node(1).Disk.Total, c.node(1).Sick = 100*size, msg.FullDisk
		if got := len(c.plan().Moves) > 0; got != want {
			t.Errorf("replicas of %d bytes: got moves = %v, want %v", size, got, want)
		}
	}
}

func TestRemedyForAFullNodeNamesTheRackInWhichANewNodeHelps(t *testing.T) {
	c := newTestCluster("abb")
	c.add(Load{Size: 45 * gib}, "12 13")
	const want = `add a node to rack "a"`
	if got := c.plan().Waits; len(got) != 1 || !strings.Contains(got[0].Reason, want) {
		t.Errorf("got the obstacles %v, want one with %s", got, want)
	}
	c.Nodes = newTestCluster("abba").Nodes
	if got := c.plan().Waits; len(got) > 0 {
		t.Errorf("got the obstacles %v with such a node, want none", got)
	}
}

func TestNodeThatIsShortOfSpaceGetsOneMoveWhileOthersTakeAllSlots(t *testing.T) {
	for name, fill := range map[string]func(*testCluster){
		"the node": func(c *testCluster) { c.add(Load{Size: 5 * gib}, strings.Repeat("1 ", 19)) },
		"one disk": func(c *testCluster) { c.fillOneDisk() },
	} {
		c := newTestCluster("----")
		c.MaxMoves = 1
		c.add(Load{Size: gib}, "2").Partitions[0].Target = c.replicas(3)
		fill(c)
		moves := c.plan().Moves
		if len(moves) != 1 || !strings.HasPrefix(moves[0].Reason, "free space") {
			t.Errorf("%s: got %+v, want one move for free space", name, moves)
			continue
		}
		c.Topics[len(c.Topics)-1].Partitions[moves[0].Partition].Target = c.replicas(moves[0].To...)
		if got := c.plan().Moves; len(got) > 0 {
			t.Errorf("%s: got %+v while that move runs, want none", name, got)
		}
	}
}

func TestNodeThatReceivesACopyShedsUnlessTheCopyExplainsItsShortage(t *testing.T) {
	for incoming, want := range map[float64]bool{gib: true, 20 * gib: false} {
		c := newTestCluster("--")
		c.MaxMoves = 1
		c.add(Load{Size: incoming}, "2").Partitions[0].Target = c.replicas(1)
		c.add(Load{Size: 5 * gib}, strings.Repeat("1 ", 19))
		if got := len(c.plan().Moves) > 0; got != want {
			t.Errorf("with a copy of %s: got moves = %v, want %v", bytes.format(incoming), got, want)
		}
	}
}

// A move takes effect only when all its new replicas have caught up.
func TestRepairDoesNotWaitForACopyThatFreesSpace(t *testing.T) {
	c := newTestCluster("-----")
	c.add(Load{Size: 30 * gib}, "123")
	c.node(1).Disk.Total = 32 * gib
	c.node(3).Fenced, c.node(3).Dead = true, true
	for _, want := range [][]msg.NodeID{{1, 2, 4}, {5, 2, 4}} {
		plan := c.plan()
		if len(plan.Moves) != 1 || !slices.Equal(plan.Moves[0].To, want) {
			t.Fatalf("got %+v, want one move to %v", plan.Moves, want)
		}
		c.apply(plan)
	}
}
