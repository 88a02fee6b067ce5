package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// maxReopenBytes is the maximum length of a tail that tidwall/wal may read into memory, in order to open
// it. A longer tail is sealed and a new segment started.
const maxReopenBytes = 1 << 20

// Append writes frames at the indexes first, first+1 and so on, where first must be LastIndex+1. Small frames share one
// write, large ones get one each; see also AllowBuffering. It doesn't sync. After an error, the log is unchanged.
//
// It checks the frames' headers, and that terms and offsets continue from the last entry. It doesn't verify checksums:
// a leader has just computed them, and a follower verifies received frames with Frame.Check before it appends them.
func (l *Log) Append(first uint64, frames []Frame) error {
	if len(frames) == 0 {
		return nil
	}
	if err := l.checkAppend(first, frames); err != nil {
		return err
	}
	if end := l.tail.end; end >= l.store.opts.SegmentBytes ||
		end >= maxReopenBytes && l.writer.readsToOpen(l.tail.seg, end) && !l.writer.isOpen() {
		if err := l.Roll(); err != nil {
			return err
		}
	}
	if l.appendBuffered(first, frames) {
		return nil
	}
	h, err := l.writer.write(l.tail.seg, l.tail.end, first, frames)
	if outOfSpace(err) {
		err = l.undoWrite(err)
		if l.failed == nil && l.store.space.releaseBallast() {
			h, err = l.writer.write(l.tail.seg, l.tail.end, first, frames)
		}
	}
	if outOfSpace(err) {
		return l.undoWrite(err)
	}
	if err != nil {
		if h, err = l.appendAfterDamage(first, frames, err); err != nil {
			return err
		}
	}
	l.recordAppend(h, frames)
	l.assertIntact()
	return nil
}

// appendAfterDamage writes frames to a new segment if the tail can't be written because it is damaged. The tail's end
// is known, so the log can continue. The damage is reported, and the owner decides what to do.
func (l *Log) appendAfterDamage(first uint64, frames []Frame, cause error) (*handle, error) {
	if cause = l.undoWrite(cause); l.failed != nil || !l.tailDamaged() {
		return nil, cause
	}
	if err := l.Roll(); err != nil {
		return nil, err
	}
	h, err := l.writer.write(l.tail.seg, l.tail.end, first, frames)
	if err != nil {
		return nil, l.undoWrite(err)
	}
	return h, nil
}

// tailDamaged reports whether an entry in the tail is damaged. tidwall/wal fails if it reads such a file in order to open
// it.
func (l *Log) tailDamaged() bool {
	seg, end := l.tail.seg, l.tail.end
	f, err := os.Open(seg.path())
	if err != nil {
		return false
	}
	defer f.Close()
	for sc, index := newScanner(l.store.disk, f, 0, end), seg.first; ; index++ {
		e, header, err := sc.next()
		if errors.Is(err, io.EOF) {
			return false
		}
		if err != nil {
			to, _, _ := sc.findValid(e, header, l.tail.points, index)
			_ = l.damage.add(damageAt(seg, e.pos, to, index, err))
			return true
		}
	}
}

func (l *Log) checkAppend(first uint64, frames []Frame) error {
	if err := l.checkUsable("appending to"); err != nil {
		return err
	}
	if first != l.tail.last+1 {
		return fmt.Errorf("appending to %s at index %d: the next index is %d", l.name, first, l.tail.last+1)
	}
	term, next := l.tail.lastTerm, l.tail.next
	for i, f := range frames {
		err := f.checkHeader(len(f))
		switch {
		case err != nil:
		case f.Term() < term:
			err = fmt.Errorf("term %d follows term %d", f.Term(), term)
		case f.BaseOffset() != next:
			err = fmt.Errorf("base offset is %d where %d is next", f.BaseOffset(), next)
		}
		if err != nil {
			return fmt.Errorf("appending to %s at index %d: the frame is not valid: %w", l.name, first+uint64(i), err)
		}
		if f.Kind() == KindRemote {
			if err := l.MarkTiered(); err != nil {
				return err
			}
		}
		term, next = f.Term(), f.NextOffset()
	}
	return nil
}

// recordAppend updates the log's state for frames that have been written.
func (l *Log) recordAppend(h *handle, frames []Frame) {
	if l.unsyncedTail == nil {
		l.unsyncedTail = h
	} else {
		h.release()
	}
	l.copyAppended(frames)
	before := l.tail.end
	for _, f := range frames {
		index := l.tail.last + 1
		l.tail.add(f, int64(uvarintSize(uint64(len(f)))+len(f)))
		l.addTerm(termStart{f.Term(), index, f.BaseOffset()})
	}
	l.tail.seg.verified.add(before, l.tail.end, l.store.opts.Now())
	l.store.stats.appended.Add(l.tail.end - before)
	l.unrequested += int(l.tail.end - before)
	l.eviction.cached += l.tail.end - before
	if len(l.tail.points)-l.sidecar.written >= minFlushPoints {
		if err := l.sidecar.flush(l.tail.points, nil); err != nil {
			l.store.log.Warn().Err(err).Str("log", l.name).
				Msg("could not write the index of the tail; it is tried again, or the next start scans more")
		}
	}
}

// undoWrite restores the log after a failed write: it closes the file and cuts it to the last good length. The next
// write opens it again, so nothing is ever written after the remains of a failed write.
func (l *Log) undoWrite(cause error) error {
	if l.failed != nil {
		return l.failed
	}
	if l.failed = l.writer.flush(); l.failed != nil { // cutting would put zeros in place of the buffered entries
		return l.failed
	}
	l.dropCopy()
	l.needsFileSync = true // or what is cut off could be back after a power failure, behind the next entries
	l.writer.close()
	err := cutFile(l.store.disk, l.tail.seg.path(), l.tail.end)
	cause = fmt.Errorf("appending to %s: %w", l.name, cause)
	if err != nil {
		l.failed = fmt.Errorf("cutting %s back to byte %d after a failed write: the log can't be written until the node is "+
			"started again: %w", l.tail.seg.path(), l.tail.end, errors.Join(cause, err))
		return l.failed
	}
	return cause
}

// cutFile cuts a file to size, and checks that it has that size.
func cutFile(d Disk, path string, size int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := d.Truncate(f, size); err != nil {
		return err
	}
	if is, err := f.Seek(0, io.SeekEnd); err != nil || is != size {
		return errors.Join(err, fmt.Errorf("the file has %d bytes where %d should be", is, size))
	}
	return nil
}

func outOfSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
