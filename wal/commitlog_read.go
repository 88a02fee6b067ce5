package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// commitLogReader reads the cycles that a start after a crash needs.
type commitLogReader struct {
	disk Disk
	file *os.File
	size int64
	mark commitMark
	buf  []byte
	// unreadable is the last error of the disk. What can't be read is treated like a cycle with a wrong checksum.
	unreadable error
}

// readCommitLog calls fn for each append in the commit log of the data directory dir, in order. The entries are valid during the call.
// If acknowledged cycles are missing, fn gets the appends of all that are left, and the error wraps ErrCommitLogCorrupt.
func readCommitLog(d Disk, dir string, mark commitMark, fn func(committed) error) error {
	if mark.salt == 0 {
		return nil
	}
	path := filepath.Join(dir, commitLogFile)
	r := &commitLogReader{disk: d, mark: mark}
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) { // its name was durable before the journal got the mark
		return fmt.Errorf("%s does not exist: %w", path, ErrCommitLogCorrupt)
	}
	if err == nil {
		defer f.Close()
		defer evictPages(f, 0) // each direct write would have to drop them
		r.file = f
		r.size, err = f.Seek(0, io.SeekEnd)
	}
	if err != nil {
		return fmt.Errorf("opening the commit log: %w", err)
	}
	end, err := r.readChain(fn)
	if err != nil || !r.lacksCycles(end) {
		return err
	}
	for _, at := range r.findCycles(end.number, 0, r.size) {
		if err := visitAppends(r.cycleAt(at.offset, at.number), fn); err != nil {
			return err
		}
	}
	reason := "it is missing, or its checksum does not match"
	if r.unreadable != nil {
		reason = r.unreadable.Error()
	}
	return fmt.Errorf("reading cycle %d at byte %d of %s: %s: %w", end.number, end.offset, path, reason, ErrCommitLogCorrupt)
}

// readChain reads the cycles from the first one on, and returns where the next one should be.
func (r *commitLogReader) readChain(fn func(committed) error) (end cyclePlace, err error) {
	for at := (cyclePlace{number: r.mark.first, offset: r.mark.offset}); ; at.number++ {
		cycle := r.cycleAt(at.offset, at.number)
		if cycle == nil {
			if cycle = r.cycleAt(0, at.number); cycle == nil {
				return at, nil
			}
			at.offset, r.unreadable = 0, nil // no cycle needs the end of the file
		}
		if err := visitAppends(cycle, fn); err != nil {
			return at, err
		}
		at.offset += wholeBlocks(int64(len(cycle)))
	}
}

// lacksCycles reports whether the cycle that should be at end was complete once. Otherwise its write is torn, or never began. The
// journal may know that it was acknowledged. And a later cycle proves it, because one write is in flight at a time.
func (r *commitLogReader) lacksCycles(end cyclePlace) bool {
	if end.number <= r.mark.last || r.unreadable != nil {
		return true
	}
	const reach = maxCycleBytes + commitBlock
	return len(r.findCycles(end.number, end.offset, end.offset+reach)) > 0 || len(r.findCycles(end.number, 0, reach)) > 0
}

// cycleAt returns the cycle at an offset, if it is whole and has that number. It is valid until the next call.
func (r *commitLogReader) cycleAt(offset int64, number uint64) []byte {
	found, length, ok := parseCycleHeader(r.read(offset, commitBlock), r.mark.salt)
	if !ok || found != number {
		return nil
	}
	if length > int64(len(r.buf)) {
		r.read(offset, length)
	}
	if length > int64(len(r.buf)) || !cycleIsWhole(r.buf[:length]) {
		return nil
	}
	return r.buf[:length]
}

// findCycles returns the cycles with a number above after that begin between two offsets, in order. They may be incomplete.
func (r *commitLogReader) findCycles(after uint64, from, to int64) (found []cyclePlace) {
	defer func(known error) { r.unreadable = known }(r.unreadable) // blocks that no cycle needs may be unreadable
	for offset := from; offset < min(to, r.size); offset += commitBlock {
		if number, _, ok := parseCycleHeader(r.read(offset, cycleHeader), r.mark.salt); ok && number > after {
			found = append(found, cyclePlace{number: number, offset: offset})
		}
	}
	slices.SortFunc(found, func(a, b cyclePlace) int { return cmp.Compare(a.number, b.number) })
	return found
}

// read fills r.buf with n bytes of the file, or with fewer at its end.
func (r *commitLogReader) read(offset, n int64) []byte {
	n = max(0, min(n, r.size-offset))
	r.buf = slices.Grow(r.buf[:0], int(n))[:n]
	if n == 0 {
		return nil
	}
	got, err := r.disk.ReadAt(r.file, r.buf, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		r.unreadable = err
	}
	r.buf = r.buf[:got]
	return r.buf
}

// visitAppends calls fn for each append of a cycle, which may be nil.
func visitAppends(cycle []byte, fn func(committed) error) error {
	for rest := cycle[min(len(cycle), cycleHeader):]; len(rest) > 0; {
		a, after, err := nextCommitted(rest)
		if err == nil {
			err = fn(a)
		}
		if err != nil {
			return err
		}
		rest = after
	}
	return nil
}
