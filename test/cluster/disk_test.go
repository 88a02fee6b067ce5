package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal"
)

// A node whose disk is full refuses records or loses its leaderships, and follows again when there is room. Partitions
// with other leaders are not affected.
func TestFullDiskAffectsOnlyItsNode(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 6, traffic.Light)
	full := c.Node(2)
	full.FillDisk()
	poll.Until(t, "some partition is led by another node and goes on", func() bool {
		before := work.Partitions()
		time.Sleep(500 * time.Millisecond)
		for p, n := range work.Partitions() {
			if n > before[p] {
				return true
			}
		}
		return false
	})
	time.Sleep(2 * time.Second)
	if !full.Up() {
		t.Fatal("the node with the full disk has ended")
	}
	t.Logf("a disk is full: %d records acknowledged, longest gap %s", work.Count(), work.Gap().Round(time.Millisecond))
	full.FreeDisk()
	work.mustContinue("there is room again")
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	work.stopAndVerify()
}

// A failed sync ends the node with its own exit code. The other nodes continue, and the node can be restarted.
func TestFailedSyncEndsOnlyItsNode(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 6, traffic.Dense)
	broken := c.Node(2)
	broken.BreakDisk()
	if code := broken.AwaitExit(); code != node.ExitStorage {
		t.Errorf("it ended with exit code %d, want %d", code, node.ExitStorage)
	}
	work.mustContinue("one node has left")
	broken.Start()
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	work.mustContinue("it is back")
	work.stopAndVerify()
}

// Bits of a log flip while its node is down. The replica fetches what is corrupt, and then counts
// for a majority again, so another node may fail.
func TestDamagedReplicaIsRepairedFromItsLeader(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, SegmentBytes(512<<10))
	adm := admin(t, c)
	work := underLoad(t, c, 1, traffic.Dense)
	rotten := c.Node(2)
	// A start reads only the last file for sure, and takes corruption of its unsynced end for a torn write.
	poll.Until(t, "there are sealed files, and the last one is long", func() bool {
		all := segments(t, rotten)
		if len(all) < 2 {
			return false
		}
		last, err := os.Stat(filepath.Join(rotten.Dir, all[len(all)-1]))
		return err == nil && last.Size() >= 256<<10
	})
	rotten.Kill()
	replayCommitLog(t, rotten) // else the start would write the corrupt byte again
	all := segments(t, rotten)
	for _, file := range all[len(all)-2:] { // a sealed file, and the last one
		rotten.Rot(file)
	}
	rotten.Start()
	poll.Until(t, "the node says that it is damaged", func() bool {
		return strings.Contains(rotten.Log(), "the log is corrupt")
	})
	poll.Until(t, "it has fetched the entries, or the log if its end is lost", func() bool {
		return strings.Contains(rotten.Log(), "corrupt entries were replaced") ||
			strings.Contains(rotten.Log(), "the log's files were fetched and are in place")
	})
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	c.Node(1).Kill()
	work.mustContinue("one of the others has left")
	work.stopAndVerify()
}

// replayCommitLog moves what the commit log of a killed node holds into its segments. No log is opened, so no index is written.
func replayCommitLog(t testing.TB, n *Node) {
	t.Helper()
	store, err := wal.OpenStore(wal.Options{Dir: n.Dir})
	if err == nil {
		err = store.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// segments returns the segment files of the node's longest log, in order.
func segments(t testing.TB, n *Node) []string {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(n.Dir, "partitions", "*"))
	if err != nil {
		t.Fatal(err)
	}
	var most []string
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue
		}
		var files []string
		for _, e := range entries {
			if info, err := e.Info(); err == nil && info.Size() > 0 && len(e.Name()) == 20 { // a file is empty just after a roll
				files = append(files, filepath.Join("partitions", filepath.Base(dir), e.Name()))
			}
		}
		if len(files) > len(most) {
			most = files
		}
	}
	return most
}
