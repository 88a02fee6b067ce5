package wal

import (
	"fmt"
	"sync"
	"time"

	"github.com/troupe/troupe/wal/invariants"
)

const (
	// maxCommittedAppend is how many bytes of a log may wait for a response, with those of a request that uses the commit log. For a log
	// that gets more at a time, syncing the file costs less than writing them twice.
	maxCommittedAppend = 128 << 10
	// maxDirtyBytes is how many bytes of a file may be durable only in the commit log. Then it is synced in the background, because
	// writes of the commit log wait at the disk behind a large sync. For the same reason a cycle syncs only one such file.
	maxDirtyBytes = 512 << 10
)

// appendedCopies holds the buffers for what a log has appended since its last request. Frames belong to the caller again when Append
// returns.
var appendedCopies = sync.Pool{New: func() any { return new([]byte) }}

// copyAppended keeps a copy of frames that were written to the tail, as long as the next request can use the commit log.
func (l *Log) copyAppended(frames []Frame) {
	if l.needsFileSync || l.store.syncer.commitLog == nil {
		return
	}
	if l.copied == nil {
		l.copied = appendedCopies.Get().(*[]byte)
	}
	if int64(len(*l.copied))+framesSize(frames) > maxCommittedAppend {
		l.dropCopy()
		l.needsFileSync = true
		return
	}
	for _, f := range frames {
		*l.copied = appendEntry(*l.copied, f)
	}
}

func (l *Log) dropCopy() {
	if l.copied != nil {
		*l.copied = (*l.copied)[:0]
		appendedCopies.Put(l.copied)
		l.copied = nil
	}
}

// commitAppended has the commit log make the last appends durable, if nothing else has to become durable with them. It reports whether
// it does. If not, done is not called.
func (l *Log) commitAppended(done func(error)) bool {
	if l.copied == nil || l.needsFileSync || l.ownerChanged || l.dirChanged || l.sealedSome || len(l.unsyncedFiles) > 0 {
		return false
	}
	if !l.store.syncer.commit(l.syncs, &l.writer, l.unsyncedTail, l.position(), *l.copied, done) {
		return false
	}
	l.unsyncedTail, l.unrequested = nil, 0
	l.commitsInARow++
	l.dropCopy()
	return true
}

// commitCycle is a set of appends that one write of the commit log makes durable.
type commitCycle struct {
	buf     []byte // as it is written; the header is completed last
	tickets []ticket
	erase   bool // the file is to be emptied first
}

// commit adds entries, which end at end in the file h, to the next write of the commit log. It takes over h, unless it returns false.
func (y *syncer) commit(g *logSyncs, tail *tailWriter, h *handle, end position, entries []byte, done func(error)) bool {
	y.mu.Lock()
	c := &y.nextCommit
	if !g.admitted || g.hasBacklog || g.waitingBytes+len(entries) > maxCommittedAppend || y.refusal() != nil ||
		len(c.buf)+committedSize(entries) > y.commitLog.cycleLimit() {
		y.mu.Unlock()
		return false
	}
	c.buf = appendCommitted(c.buf, committed{g.generation, end, entries})
	c.tickets = append(c.tickets, y.addWaiter(g, done, len(entries)))
	if g.dirty == nil { // the oldest descriptor reports every write-back error since
		g.dirty = h.acquire()
		y.dirtyLogs++
	}
	g.dirtyTail = tail
	g.dirtyEnd = end
	if !g.isCommitted {
		g.isCommitted = true
		y.committed = append(y.committed, g)
	}
	g.dirtyBytes += len(entries)
	large := g.dirtyBytes >= maxDirtyBytes && !y.hasLargeTail
	if large {
		y.hasLargeTail = true
		y.largeTails++
	}
	y.mu.Unlock()
	h.release()
	y.commits.trigger()
	if large {
		y.syncDirty(g, false)
	}
	return true
}

// takeCommits moves the appends that wait into c, and reports whether there are any.
func (y *syncer) takeCommits(c *commitCycle) bool {
	clear(c.tickets)
	c.buf, c.tickets, c.erase = c.buf[:0], c.tickets[:0], false
	y.mu.Lock()
	defer y.mu.Unlock()
	if len(y.nextCommit.tickets) == 0 && !y.nextCommit.erase {
		return false
	}
	*c, y.nextCommit = y.nextCommit, *c
	return true
}

// runCommits runs one cycle. If the commit log has no room for it, the files are synced instead.
func (y *syncer) runCommits(c *commitCycle) {
	if c.erase {
		if y.eraseCommitLog(); len(c.tickets) == 0 {
			return
		}
	}
	written, err := y.writeCommits(c)
	if written || err != nil {
		y.settle(c.tickets, err)
	} else {
		y.syncInstead(c)
	}
	if err != nil {
		return
	}
	y.mu.Lock()
	y.scheduleTick()
	step := y.commitLog.growthStep(!written)
	due := y.commitLog.needsCheckpoint(!written) || y.isCheckpointCheap()
	y.mu.Unlock()
	if due {
		y.beginCheckpoint()
	}
	if step > 0 {
		y.growCommitLog(step)
	}
}

// writeCommits writes a cycle to the commit log, and reports whether it is durable there.
func (y *syncer) writeCommits(c *commitCycle) (written bool, err error) {
	log, size := y.commitLog, wholeBlocks(int64(len(c.buf)))
	y.mu.Lock()
	err = y.failed
	at, ok := log.ring.place(size)
	y.mu.Unlock()
	if err != nil || !ok {
		return false, err
	}
	_, wasBusy := y.store.pacer.state()
	began := time.Now()
	err = y.store.disk.WriteDirect(log.file, sealCycle(c.buf, log.salt, at.number), at.offset)
	took := time.Since(began)
	y.store.stats.countCommit(took, len(c.tickets), size)
	if err == nil && size <= lightCycleBytes {
		y.store.pacer.observe(took, wasBusy, growthPerWrite)
	}
	if err != nil && !outOfSpace(err) {
		err = fmt.Errorf("writing the commit log: %w", err)
		y.fail(err)
		return false, err
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	if err != nil { // a copy-on-write file system needs space for every write
		log.ring.skip()
		return false, nil
	}
	if invariants.Enabled {
		invariants.Equal(at.number, log.ring.head.number, "one write of the commit log is in flight at a time")
	}
	log.ring.advance(at, size)
	log.mark.last = at.number
	return true, nil
}

// syncInstead hands the requests of a cycle over to the file syncs. Their bytes are in a dirty tail, or in an earlier request.
func (y *syncer) syncInstead(c *commitCycle) {
	y.store.stats.commitFallbacks.Add(1)
	y.mu.Lock()
	for _, t := range c.tickets {
		y.moveDirty(t.log)
		y.enqueue(t.log, false)
	}
	y.tickets = append(y.tickets, c.tickets...)
	y.mu.Unlock()
	y.syncs.trigger()
}
