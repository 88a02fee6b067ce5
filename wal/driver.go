package wal

import "time"

// Driver makes a store run without goroutines. Background work runs when the driver says so, or immediately. The
// simulator implements it. Everything that uses the store must then run on the goroutine that runs the functions given
// to After.
type Driver interface {
	// After runs f after the duration d, unless stop is called before.
	After(d time.Duration, f func()) (stop func())
	// SyncTakes returns the duration of a cycle that starts now, and syncs that many files and directories.
	SyncTakes(files int) time.Duration
	// WriteTakes returns the duration of a direct write that starts now.
	WriteTakes(bytes int) time.Duration
}

// Abandon releases the directory as a killed process would, without writing or syncing anything. Only a store with a
// Driver can be abandoned. It must not be used afterwards.
func (s *Store) Abandon() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.tails.mu.Lock()
	var open []*tailWriter
	for t := range s.tails.open {
		open = append(open, t)
	}
	s.tails.mu.Unlock()
	for _, t := range open {
		t.flushErr = ErrClosed // its buffer is lost
		t.detachLocked()()
	}
	s.journal.close()
	s.files.closeAll()
	s.syncer.abandon()
	s.lock.Close()
}
