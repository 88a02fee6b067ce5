package actors

import "maps"

// Stats is a snapshot of a system's metrics.
type Stats struct {
	// Actors is the number of actors that have been spawned and have not stopped.
	Actors int
	// Restarts counts the restarts since the system was created.
	Restarts uint64
	// FailedAssertions counts the failed assertions since then.
	FailedAssertions uint64
	// Full counts the posts rejected by full mailboxes since then.
	Full uint64
	// QueuedBytes is the total of the bytes in all mailboxes.
	QueuedBytes int64
}

// ReleaseMemory lets the garbage collector have what stopped actors have left behind. Call it after many have stopped.
func (s *System) ReleaseMemory() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cells = maps.Collect(maps.All(s.cells)) // a map doesn't become smaller when entries are deleted
}

// Stats returns the current metrics. It visits every mailbox, so it should only be called for a metrics scrape.
func (s *System) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := Stats{Actors: len(s.cells), Restarts: s.restarts.Load(), FailedAssertions: s.failedAssertions.Load(), Full: s.full.Load()}
	for _, c := range s.cells {
		stats.QueuedBytes += c.mailbox.queuedBytes.Load()
	}
	return stats
}
