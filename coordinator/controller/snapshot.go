package controller

import (
	"time"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// snapshot is the state of writing the image into the log. No other records are written between its first and last one.
// A leader that finds an unfinished snapshot, its own or another leader's, starts a new one.
type snapshot struct {
	// remaining holds the records that are still to be written. It is nil if no snapshot is in progress.
	remaining []metadata.Record
	// requestedAt is when the log was last asked to advance its start to the last snapshot.
	requestedAt time.Time
}

// snapshotInProgress reports whether a snapshot is in progress: the log ends inside one, or records are still to be
// written.
func (c *core) snapshotInProgress() bool {
	return c.image.SnapshotOpen() || c.snapshot.remaining != nil
}

// recordBytes is about the size of a record in the metadata log. Answers there count as records by their size.
const recordBytes = 200

// snapshotDue reports whether the log has become much longer than a snapshot would be.
func (c *core) snapshotDue() bool {
	begin, end := c.image.LastSnapshot()
	written := c.image.Offset() - max(end, c.start-1) + c.answers.logged/recordBytes
	return written >= c.settings.SnapshotRecords && written >= 4*c.image.Live() && begin <= c.start &&
		c.image.Level() >= metadata.ServingLevel
}

// continueSnapshot proposes the next batch of a snapshot. The snapshot's first record is the first of its batch, so
// that the log can start there.
func (c *core) continueSnapshot() {
	s := &c.snapshot
	if s.remaining == nil {
		s.remaining = append(append([]metadata.Record{metadata.SnapshotBegun{}}, c.image.Snapshot()...), metadata.SnapshotEnded{})
	}
	var batch []record.Record
	size := 0
	for len(s.remaining) > 0 && len(batch) < fullRoundRecords && size < fullRoundBytes {
		r := metadata.Encode(s.remaining[0])
		batch, s.remaining = append(batch, r), s.remaining[1:]
		size += len(r.Key) + len(r.Value)
	}
	if len(s.remaining) == 0 {
		s.remaining = nil
	}
	c.propose(batch, nil, nil)
	c.inFlight.snapshot = true
}

// snapshotFailed abandons the current snapshot; a new one starts when the log accepts appends again. Waiting requests
// are answered with the error.
func (c *core) snapshotFailed(err error) {
	c.snapshot.remaining = nil
	for _, q := range c.waiting {
		c.answer(q, err)
	}
	c.waiting = nil
}

// advanceLogStart asks the log to advance its start to the last complete snapshot, and repeats that until it has.
func (c *core) advanceLogStart() {
	begin, _ := c.image.LastSnapshot()
	if begin <= c.start || c.now.Sub(c.snapshot.requestedAt) < resendInterval {
		return
	}
	c.snapshot.requestedAt = c.now
	c.out.deleteBefore = begin
}
