package wal

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// saveTogether has a state saved for each of n new logs, all of which wait at the same time. It returns how many were reported as saved.
func saveTogether(t *testing.T, s *Store, n int, before func()) (logs []*Log, saved int) {
	for i := range n {
		l := openLog(t, s, fmt.Sprint("a-", i))
		if err := l.Append(1, []Frame{newModel().add(rand.New(rand.NewPCG(1, 1)), 100)}); err != nil {
			t.Fatal(err)
		}
		syncLog(t, l, nil)
		logs = append(logs, l)
	}
	queued, done := make(chan struct{}), make(chan struct{})
	s.runInBackground(func() { <-queued })
	s.states.plan.syncFileCost = 1 << 40 // so that the choice doesn't depend on this disk's speed
	for _, l := range logs {
		l.SaveState(1, []byte(l.name), func(err error) {
			if err == nil {
				saved++
			}
		})
	}
	s.runInBackground(func() { close(done) })
	before()
	close(queued)
	<-done
	return logs, saved
}

func TestWaitingStatesShareTwoSyncs(t *testing.T) {
	d := &faultyDisk{}
	logs, saved := saveTogether(t, openStore(t, t.TempDir(), func(o *Options) { o.Disk = d }), 10, d.reset)
	if names, all := d.syncs(); saved != len(logs) || all != 2 || strings.Contains(names, stateSuffix) {
		t.Errorf("got %d states, %d syncs of the file system and those of %q; want %d and only 2", saved, all, names, len(logs))
	}
	for _, l := range logs {
		if _, got, err := l.LoadState(); string(got) != l.name {
			t.Errorf("got the state %q and %v, want %q", got, err, l.name)
		}
	}
}

func TestFailedSyncOfStatesSavesNoneAndIsFatal(t *testing.T) {
	var fatal atomic.Bool
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), func(o *Options) { o.Disk, o.Fatal = d, func(error) { fatal.Store(true) } })
	logs, saved := saveTogether(t, s, 5, func() { d.set(func(d *faultyDisk) { d.failSync = syscall.EIO }) })
	s.Close()
	if files, _ := listLog(logs[0].dir); saved != 0 || len(files.states) != 0 || !fatal.Load() {
		t.Errorf("got %d saved states, the files %v, fatal: %v; want none, and a fatal error", saved, files.states, fatal.Load())
	}
}

func TestNewLogIsSyncedWithItsFirstVote(t *testing.T) {
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), func(o *Options) { o.Disk = d })
	openLog(t, s, "first-0")
	d.reset()
	l := openLog(t, s, "a-0")
	if names, _ := d.syncs(); strings.Contains(names, "a-0") {
		t.Errorf("opening has synced %q, want nothing of the log", names)
	}
	syncLog(t, l, &HardState{Term: 1, Vote: 1})
	for _, want := range []string{"a-0", partitionsDir, journalFile} {
		if names, _ := d.syncs(); !strings.Contains(names, want) {
			t.Errorf("the vote has synced %q, want %s among them", names, want)
		}
	}
}
