package wal

import "github.com/troupe/troupe/wal/invariants"

// ClosedLog is what a node has to know about a log that it has closed, so that the log needs to be opened only when it is
// read or written. The journal keeps it until the log is written again.
type ClosedLog struct {
	// Start and End are the offset of the first record that consumers may read, and the offset after the last one.
	Start, End int64
	// StartTerm is the term of the record at Start, 0 if there is none. Term is the last term.
	StartTerm, Term uint64
	// Size is the total size of the segments in bytes, FirstSize that of the oldest one.
	Size, FirstSize int64
	// Oldest is the greatest timestamp in the oldest segment, in milliseconds since 1970. If its records have none, it is
	// the time of the last write.
	Oldest int64
	// Tier is nil unless the log uses tiered storage.
	Tier *ClosedTier
}

// ClosedLog returns what is known about a replica's log that was closed with CloseIdle and not written since, or nil. It
// must not be changed. It is nil for a log with write.caching: records may have been acknowledged since, before any sync.
// exists reports whether anything was ever written to a log with that name. The log must not be open.
func (s *Store) ClosedLog(name string, replica uint64) (c *ClosedLog, exists bool) {
	k, known := s.journal.lookup(name)
	if k.owner != (Owner{Replica: replica}) {
		return nil, known || s.Has(name)
	}
	return k.closed, true
}

// CloseIdle closes a log like Close, and records c in the journal. Everything in the log must be durable. The log can be
// opened again without waiting for a sync. c must not be changed any more.
func (l *Log) CloseIdle(c *ClosedLog) error {
	if l.closed || l.failed != nil || c.Tier != nil && l.MarkTiered() != nil {
		return l.Close()
	}
	if invariants.Enabled {
		invariants.Check(l.unsyncedTail == nil, "a log is recorded as closed only after a sync of its last write")
	}
	l.closed = true
	l.closeOffers()
	// The log may not be opened for months. So the manifests that wait are still written, and the files that they replace are
	// deleted. The next owner waits for that.
	l.store.runInBackground(func() { l.discardReplaced(l.manifest.close(), nil) })
	// A short tail is scanned as fast as its index is read. But only the index has its age, from which its upload is due.
	if len(l.tail.points) >= minFlushPoints || c.Tier != nil && l.tail.end > 0 {
		sum := l.summary()
		if err := l.sidecar.flush(l.tail.points, &sum); err != nil {
			l.store.log.Warn().Err(err).Str("log", l.name).Msg("could not write the index of the tail; the next opening scans more")
		}
	}
	l.store.runInBackground(l.writer.detach())
	l.forgetFiles()
	l.store.syncer.syncDirty(l.syncs, true)
	l.closedLog = c
	l.SyncLater(nil) // before the next owner can wait for it
	l.closedLog = nil
	number := l.store.markClosed(l.name)
	l.requestSync(nil, false, func(error) {
		l.store.runInBackground(func() { l.store.forgetClosed(l.name, number) })
	})
	return nil
}

// CloseFiles closes the files of a log that nobody uses. The next write or read opens them again.
func (l *Log) CloseFiles() {
	if l.closed {
		return
	}
	l.store.syncer.syncDirty(l.syncs, false)
	l.store.runInBackground(l.writer.detach())
	l.forgetFiles()
}

// forgetClosed records that the background work of a closed log is done, unless the log was opened again.
func (s *Store) forgetClosed(name string, number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recentlyClosed[name] == number {
		delete(s.recentlyClosed, name)
	}
}
