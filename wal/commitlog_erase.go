package wal

// The freed blocks of the commit log still hold records, also those that compaction or retention has deleted from their logs since. Under
// load they are soon overwritten. Otherwise the file is emptied, and grows again as it is used. A clean stop deletes it.

// eraseTicks is after how many ticks, of about a second, the commit log is emptied unless all of it was overwritten.
const eraseTicks = 300

// commitLap follows how long it takes to overwrite the commit log once.
type commitLap struct {
	began int64 // the total of the ring's head then
	ticks int
}

// countLapTick reports whether the commit log is to be emptied. No cycle is written from then on, until eraseCommitLog has done that. The
// caller must hold y.mu.
func (y *syncer) countLapTick() (due bool) {
	c := y.commitLog
	if c == nil || c.ring.size == 0 {
		return false
	}
	y.scheduleTick()
	if c.lap.ticks++; !c.ring.isClosed && c.ring.head.total-c.lap.began >= c.ring.size {
		c.lap = commitLap{began: c.ring.head.total}
	}
	c.ring.isClosed = c.lap.ticks >= eraseTicks
	return c.ring.isClosed
}

// eraseCommitLog empties the file once a checkpoint has freed all cycles. It runs between two cycles.
func (y *syncer) eraseCommitLog() {
	c := y.commitLog
	y.mu.Lock()
	free := c.isAnnounced && c.ring.isClosed && c.ring.isEmpty() && !y.checkpoint.running && y.failed == nil
	if free { // at once: a checkpoint that begins meanwhile must not end at the old offset
		c.ring.reset()
		c.lap = commitLap{began: c.ring.head.total}
	}
	y.mu.Unlock()
	if !free {
		return
	}
	if err := y.store.disk.Truncate(c.file, 0); err != nil {
		y.store.log.Warn().Err(err).Msg("could not empty the commit log, so it keeps old records until they are overwritten")
	}
}
