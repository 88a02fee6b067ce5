//go:build e2e

package stored

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

const (
	longLog  = "long" // has a segment for each record
	moreFile = "manifest.more"
	// longRecords is the fewest segments of which one is listed in manifest.more.
	longRecords = 65
)

// writeLongLog leaves a log whose 65th segment is listed only in manifest.more.
func writeLongLog(t *testing.T, n *process.Node) {
	createTopic(t, n, longLog, "segment.ms=1")
	cl := client(t, n)
	for i := 0; i < longRecords || len(moreFiles(t, n.Dir)) == 0; i++ {
		put(t, cl, longLog, "k", fmt.Sprint(i))
		pause := 5 * time.Millisecond
		if i >= longRecords-3 {
			pause = 300 * time.Millisecond // segments are listed in the background, and one too many has the whole manifest written again
		}
		time.Sleep(pause)
	}
	run(t, *writer, n, "topic", "alter", longLog, "--set", "segment.ms=604800000")
}

func moreFiles(t *testing.T, dir string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "partitions", "*", moreFile))
	must(t, err)
	return paths
}

func checkLongLog(t *testing.T, n *process.Node) {
	t.Helper()
	var want []string
	for i := range longRecords {
		want = append(want, fmt.Sprintf("%d k=%d", i, i))
	}
	checkUpTo(t, n, longLog, want...)
}

// A log also finds its segments without manifest.more. But it knows what a lost segment had only if that is listed.
func TestAdditionsToManifestsOfEarlierReleasesAreRead(t *testing.T) {
	t.Parallel()
	for _, stored := range dirsWith(t, "*", hasHandover) {
		t.Run(stored, func(t *testing.T) {
			t.Parallel()
			paths := moreFiles(t, stored)
			if len(paths) != 1 {
				t.Fatalf("got %v, want one %s", paths, moreFile)
			}
			log := filepath.Base(filepath.Dir(paths[0]))
			if got := holesWithoutAdded(t, stored, log); got != 1 {
				t.Errorf("holes that another replica can fill: got %d, want 1", got)
			}
			if got := holesWithoutAdded(t, stored, log, moreFile); got != 0 {
				t.Errorf("holes without %s: got %d, want 0, as no other file lists the segment", moreFile, got)
			}
		})
	}
}

// holesWithoutAdded opens a copy of a log that lacks the segment of manifest.more and some other files, and counts the holes.
func holesWithoutAdded(t *testing.T, stored, log string, others ...string) int {
	t.Helper()
	dir := scratch.Dir(t)
	must(t, os.CopyFS(dir, os.DirFS(stored)))
	o := wal.Options{Dir: dir, Log: zerolog.Nop(), Fatal: func(err error) { t.Error(err) }}
	store, err := wal.OpenStore(o) // it replays the commit log, which could write the segment again
	must(t, err)
	defer store.Close()
	logDir := filepath.Join(dir, "partitions", log)
	segments, err := filepath.Glob(filepath.Join(logDir, strings.Repeat("[0-9]", 20)))
	must(t, err)
	lost, err := filepath.Glob(segments[longRecords-1] + "*")
	must(t, err)
	for _, name := range others {
		lost = append(lost, filepath.Join(logDir, name))
	}
	for _, path := range lost {
		must(t, os.Remove(path))
	}
	l, err := store.Open(log)
	must(t, err)
	return len(l.Patcher().Assess().Holes)
}
