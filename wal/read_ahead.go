package wal

import "time"

// The kernel's read-ahead keeps two large requests at the disk for each consumer of old data, and a write of the commit log waits behind
// all of them. Without it, a consumer has one request of maxReadStep there at a time.

// readAheadAfter is for how long after a group commit large reads do without read-ahead.
const readAheadAfter = time.Second

// adjustReadAhead prepares a descriptor for a read of n bytes. A small read changes nothing: it can't saturate the disk, and would need
// many more requests without read-ahead.
func (s *Store) adjustReadAhead(h *handle, n int64) {
	if n < maxReadStep {
		return
	}
	off := s.opts.Now().UnixNano()-s.syncer.settledAt.Load() < int64(readAheadAfter)
	if h.noReadAhead.Swap(off) != off {
		setReadAhead(h.File, !off)
	}
}
