package wal

import (
	"io"
	"os"
	"slices"
	"syscall"
)

// Compaction takes disk space before it frees any, and nobody knows beforehand how much of a segment remains. So a new file asks for room
// as it grows, and how much it has to leave depends on who needs the rest:
//
//   - While producers have room, it leaves them half of that, or as much as the reserve if that is less. So they never notice it.
//   - On a full disk, it leaves a quarter of the reserve, since only compaction may be able to free that disk.
//   - If the old files stay on the disk, nothing is gained for now, and it leaves twice the reserve. Otherwise one segment after another
//     would fill the disk.

// HasRoomToReplace reports whether new files of that size would leave producers ample room.
func (l *Log) HasRoomToReplace(bytes int64) bool {
	return l.store.checkFits(max(bytes, 1), 2*l.store.space.reserve) == nil
}

// JoinLimit returns the size up to which segments may be joined. A larger file might not be rewritten on a full disk.
func (l *Log) JoinLimit() int64 { return l.store.space.reserve / 2 }

// OutOfSpace reports whether the disk is full for producers. Room would not tell: between two large batches that are rejected, it accepts
// a small one.
func (s *Store) OutOfSpace() bool {
	free, _, err := s.disk.Space(s.opts.Dir)
	return err == nil && free-s.space.reserve < s.space.leastSpare()
}

// OutOfSpace is that of the log's store.
func (l *Log) OutOfSpace() bool { return l.store.OutOfSpace() }

// leastSpare returns what producers need beyond the reserve. For a writer of large batches, the disk is full earlier.
func (r *diskSpace) leastSpare() int64 { return max(fullBelow, min(r.lacked.Load(), r.reserve)) }

// LeaveRoom makes Append and Finish return a NoSpaceError rather than take disk space that others need. Call it before them.
func (r *Replacement) LeaveRoom() {
	r.room = &replacementRoom{store: r.reader.store, oldStay: r.replaced.any() || slices.ContainsFunc(r.old, isLinked)}
}

// isLinked reports whether the file of a segment also belongs to a fork, or to the copy of a repair.
func isLinked(sp span) bool {
	info, err := os.Stat(sp.seg.path())
	if err != nil {
		return false
	}
	file, ok := info.Sys().(*syscall.Stat_t)
	return ok && file.Nlink > 1
}

// replacementRoom limits the file of a replacement. If it is nil, there is no limit.
type replacementRoom struct {
	store *Store
	// oldStay is set if the old files have other names, or if those that were replaced before them are still there.
	oldStay bool
	taken   int64 // bytes of the file
}

// check returns an error if the file must not grow by n bytes. With 0, it checks the room for an empty file and its index.
func (r *replacementRoom) check(n int64) error {
	if r == nil {
		return nil
	}
	free, _, err := r.store.disk.Space(r.store.opts.Dir)
	if err != nil {
		return err
	}
	reserve := r.store.space.reserve
	spare, left := free+r.taken-reserve, reserve/4 // spare is what producers would have without the file
	switch {
	case n == 0:
	case r.oldStay:
		left = 2 * reserve
	case spare >= r.store.space.leastSpare():
		left = reserve + min(spare/2, reserve)
	}
	if missing := n + left - free; missing > 0 {
		return &NoSpaceError{missing}
	}
	r.taken += n
	return nil
}

// roomWriter asks for room before each write.
type roomWriter struct {
	to   io.Writer
	room *replacementRoom
}

func (w roomWriter) Write(p []byte) (int, error) {
	if err := w.room.check(int64(len(p))); err != nil {
		return 0, err
	}
	return w.to.Write(p)
}

// HasReplaced reports whether segments that were replaced still take disk space.
func (l *Log) HasReplaced() bool { return l.replaced.any() }

func (r *replacedFiles) any() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.list) > 0
}

// FreeReplaced deletes the segments that were replaced, without waiting for the garbage collector, unless an offer is open. Reads in
// progress keep their file, but later reads of earlier readers get ErrCutOff. So the caller must know that no such reader is needed any
// more. It doesn't block. done may be called on any goroutine, when the space is free.
func (l *Log) FreeReplaced(done func()) {
	// The caller knows nothing about the readers of segments that are replaced later.
	manifest := l.manifest.latest
	l.store.runInBackground(func() { // after the manifest that no longer lists them
		_ = l.manifest.whileOpen(func() error { // closing the log has deleted them
			if !l.offers.any() {
				l.discardReplaced(min(manifest, l.manifest.written), nil)
			}
			return nil
		})
		l.store.deleter.worker.run(done)
	})
}

func (q *offers) any() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.open) > 0
}
