package wal

import (
	"errors"
	"os"
	"testing"
	"time"
)

// syncEverything makes the syncer process all requests, including the delayed ones.
func syncEverything(t testing.TB, s *Store) {
	t.Helper()
	s.syncer.promoteDelayed()
	if err := s.syncer.requestAndWait(&logSyncs{name: "nobody"}, syncRequest{}); err != nil {
		t.Fatal(err)
	}
}

// Delayed requests of a log's previous owner must not be processed after those of the next owner. Otherwise, a vote
// would be forgotten, and a log that was cut since would be taken for damaged.
func TestPreviousOwnersRequestsPrecedeNextOwners(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	for i := range int64(5) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, nil))
	}
	l.SyncLater(&HardState{Term: 1, Vote: 1})
	l.Close()
	l = openLog(t, s, "a-0")
	syncLog(t, l, &HardState{Term: 2, Vote: 2})
	if err := l.TruncateBack(2); err != nil {
		t.Fatal(err)
	}
	syncEverything(t, s)
	l = openLog(t, openStore(t, copyDir(t, dir)), "a-0")
	if hs := l.HardState(); hs != (HardState{Term: 2, Vote: 2}) {
		t.Errorf("after a crash the hard state is %+v", hs)
	}
	if damage := l.Damage(); len(damage) > 0 {
		t.Errorf("after a crash the log is damaged: %+v", damage)
	}
}

// A log that is removed and created again, as when a replica moves away and back, has nothing of the previous one.
func TestRecreatedLogIsEmpty(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	appendTo(t, l, recordsFrame(1, 1, 1, 1, nil))
	l.SyncLater(&HardState{Term: 1, Vote: 1})
	held := make(chan struct{})
	s.runInBackground(func() { <-held })
	time.AfterFunc(20*time.Millisecond, func() { close(held) })
	if _, err := l.DropHead(1); err != nil {
		t.Fatal(err)
	}
	l.Close()
	if err := s.Remove("a-0"); err != nil {
		t.Fatal(err)
	}
	l = openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	syncLog(t, l, nil)
	done := make(chan struct{})
	s.runInBackground(func() { close(done) })
	<-done
	if _, err := os.Stat(l.tail.seg.path()); err != nil {
		t.Errorf("the new log's file was deleted with the old one's: %v", err)
	}
	if err := errors.Join(l.Close(), s.Remove("a-0")); err != nil {
		t.Fatal(err)
	}
	syncEverything(t, s)
	if k, known := s.journal.lookup("a-0"); known {
		t.Errorf("the journal still has %+v of a removed log", k)
	}
}
