package wal

import "time"

const (
	// checkpointTicks is after how many ticks, of about a second, a checkpoint begins at the latest. Linux writes dirty pages back after
	// 30 s anyway.
	checkpointTicks = 30
	// checkpointPause is the time between two steps of a checkpoint that is on schedule.
	checkpointPause = 5 * time.Millisecond
	// maxCheckpointStep is the most files that one step syncs. Votes and large appends wait for them.
	maxCheckpointStep = 32
	// cheapCheckpoint is how many syncs of large tails there must have been for each sync that an early checkpoint would add.
	cheapCheckpoint = 8
)

// checkpoint frees the commit log up to where it ended when the checkpoint began. It syncs the files of all logs that have used the
// commit log until then, and stores the new start in the journal.
//
// It is paced, because writes of the commit log wait at the disk behind these syncs. A step syncs one file, or as many as it takes to
// be done when half of the room that was left at the beginning is used.
//
// The steps are cycles of file syncs. So no file is synced twice at the same time, where only one of the syncs would get the error,
// and recovery points stay in order with those of truncations.
type checkpoint struct {
	running bool
	ticks   int         // since the last checkpoint began, while there was something to free
	logs    []*logSyncs // still to be synced
	total   int         // logs at the beginning
	end     cyclePlace  // the commit log's head at the beginning
	room    int64       // bytes that may be written until the last step
}

// countTick reports whether a checkpoint is due by age. The caller must hold y.mu.
func (y *syncer) countTick() (due bool) {
	if y.commitLog == nil || len(y.committed) == 0 && y.commitLog.ring.isEmpty() {
		return false
	}
	y.scheduleTick()
	y.checkpoint.ticks++
	if c := y.commitLog; c.ring.isClosed && c.isAnnounced { // a running checkpoint would keep it from being emptied
		return !c.ring.isEmpty()
	}
	return y.checkpoint.ticks >= checkpointTicks
}

// isCheckpointCheap reports whether the files are synced so often anyway that a checkpoint adds little. The commit log of a few busy logs
// then stays small, instead of growing to its limit while their producers wait. The caller must hold y.mu.
func (y *syncer) isCheckpointCheap() bool {
	return y.largeTails >= cheapCheckpoint*(len(y.committed)+1) // it syncs the journal, too
}

// beginCheckpoint begins a checkpoint, unless one is running.
func (y *syncer) beginCheckpoint() {
	y.mu.Lock()
	if y.checkpoint.running || y.refusal() != nil {
		y.mu.Unlock()
		return
	}
	ring := &y.commitLog.ring
	y.checkpoint = checkpoint{running: true, logs: y.committed, total: len(y.committed), end: ring.head, room: ring.free() / 2}
	for _, g := range y.committed {
		g.isCommitted = false
	}
	y.committed, y.largeTails = nil, 0
	y.mu.Unlock()
	y.stepCheckpoint()
}

// stepCheckpoint syncs the next files, or ends the checkpoint if there are none.
func (y *syncer) stepCheckpoint() {
	y.mu.Lock()
	k := &y.checkpoint
	overdue := y.overdueLogs()
	for n := 0; len(k.logs) > 0 && n < min(max(overdue, 1), maxCheckpointStep); k.logs = k.logs[1:] {
		if g := k.logs[0]; y.moveDirty(g) || g.isDelayed {
			y.enqueue(g, false)
			n++
		}
	}
	last := len(k.logs) == 0
	y.mu.Unlock()
	y.afterSyncs(func(error) {
		switch {
		case y.failure() != nil: // nothing is freed
		case last:
			y.endCheckpoint()
		case overdue > maxCheckpointStep:
			y.stepCheckpoint()
		default:
			y.after(checkpointPause, y.stepCheckpoint)
		}
	})
}

// overdueLogs returns by how many logs the checkpoint is behind its schedule. The caller must hold y.mu.
func (y *syncer) overdueLogs() int {
	k := &y.checkpoint
	written := y.commitLog.ring.head.total - k.end.total
	if written >= k.room || y.commitLog.ring.isFull {
		return len(k.logs)
	}
	return int(int64(k.total)*written/k.room) - (k.total - len(k.logs))
}

// afterSyncs calls f when all file syncs that are urgent now are over. It doesn't call f once the syncer has failed or is stopped.
func (y *syncer) afterSyncs(f func(error)) {
	y.mu.Lock()
	if y.refusal() != nil {
		y.mu.Unlock()
		return
	}
	g := &logSyncs{}
	y.tickets = append(y.tickets, y.addWaiter(g, f, 0))
	y.enqueue(g, false)
	y.mu.Unlock()
	y.syncs.trigger()
}

// endCheckpoint stores the commit log's new start. The space before it is used again only when that is durable.
func (y *syncer) endCheckpoint() {
	y.mu.Lock()
	end := y.checkpoint.end
	y.commitLog.mark.first, y.commitLog.mark.offset = end.number, end.offset
	y.journalDue = true
	y.mu.Unlock()
	y.afterSyncs(func(err error) {
		y.mu.Lock()
		defer y.mu.Unlock()
		y.checkpoint = checkpoint{ticks: y.checkpoint.ticks}
		if err == nil {
			y.commitLog.ring.release(end)
			y.commitLog.cannotGrow = false
			y.store.stats.checkpoints.Add(1)
		}
	})
}

// syncEverything has all written files synced now, which releases their descriptors.
func (y *syncer) syncEverything() {
	y.mu.Lock()
	for _, logs := range [][]*logSyncs{y.checkpoint.logs, y.committed} {
		for _, g := range logs {
			if y.moveDirty(g) {
				y.enqueue(g, false)
			}
		}
	}
	y.mu.Unlock()
	y.promoteDelayed()
}
