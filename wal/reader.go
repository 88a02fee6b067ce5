package wal

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sort"
)

// Reader reads the log as it was when the reader was created. It is immutable, safe for concurrent use, and holds
// neither locks nor descriptors. Creating one takes one allocation.
type Reader struct {
	store   *Store
	damage  *damageList
	start   int64 // offset of the first record, which a damaged log may lack
	sealed  []span
	tail    span
	terms   []termStart
	aborted []AbortedTransaction
}

// Reader returns a reader of the log's current content. It can be used on any goroutine.
func (l *Log) Reader() *Reader {
	return &Reader{store: l.store, damage: l.damage, start: l.head.offset, sealed: l.sealed, tail: l.tail.span, terms: l.terms,
		aborted: l.aborted}
}

func (r *Reader) name() string { return filepath.Base(r.tail.seg.dir) }

// spanCount returns the number of segments, and span one of them. The oldest is number 0.
func (r *Reader) spanCount() int { return len(r.sealed) + 1 }

func (r *Reader) span(i int) *span {
	if i < len(r.sealed) {
		return &r.sealed[i]
	}
	return &r.tail
}

// spanAt returns the number of the first segment that ends after offset.
func (r *Reader) spanAt(offset int64) int {
	return sort.Search(len(r.sealed), func(i int) bool { return r.sealed[i].next > offset })
}

// TermAt returns the term of the frame that contains offset, or 0 if there is none.
func (r *Reader) TermAt(offset int64) uint64 {
	if offset < r.start || offset >= r.tail.next {
		return 0
	}
	i := sort.Search(len(r.terms), func(i int) bool { return r.terms[i].offset > offset })
	if i == 0 {
		return 0
	}
	return r.terms[i-1].term
}

// EndOffsetForTerm returns the greatest term in the log that is not greater than term, and its end offset: the start of
// the next term, or the end of the log. ok is false if there is none.
func (r *Reader) EndOffsetForTerm(term uint64) (found uint64, end int64, ok bool) {
	i := sort.Search(len(r.terms), func(i int) bool { return r.terms[i].term > term })
	if i == 0 {
		return 0, 0, false
	}
	if i == len(r.terms) {
		return r.terms[i-1].term, r.tail.next, true
	}
	return r.terms[i-1].term, r.terms[i].offset, true
}

// cursor reads the entries of one span in order, with read-ahead.
type cursor struct {
	r   *Reader
	sp  *span
	buf *readBuffer
	h   *handle
	end int64 // end of the readable part, which is less than the span's end if the file was cut since
	pos int64 // position of the current entry
	win []byte
	at  int64 // position of win in the file
	// isPaced is set if the pacer was active when win was read.
	isPaced bool
	// forOwner is set if the log's owner waits for the reads.
	forOwner bool
}

// open positions c at pos in sp, and reads about ahead bytes.
func (c *cursor) open(sp *span, pos int64, ahead int) error {
	h, err := c.r.store.files.acquire(sp.seg)
	switch {
	case outOfDescriptors(err):
		return fmt.Errorf("reading %s: %w", c.r.name(), err) // the process has too few descriptors; the disk is fine
	case err != nil:
		return c.readFailure(sp, pos, err)
	}
	c.sp, c.h, c.pos = sp, h, pos
	c.end = min(sp.end, sp.seg.valid.Load())
	if pos >= c.end && c.end < sp.end {
		return c.readFailure(sp, pos, ErrCutOff)
	}
	return c.load(pos, int64(ahead))
}

func (c *cursor) close() {
	if c.h != nil {
		c.h.release()
		c.h = nil
	}
}

// load fills the window with n bytes from pos on, or fewer at the end.
func (c *cursor) load(pos, n int64) error {
	n = min(n, c.end-pos)
	c.win, c.at, c.isPaced = c.buf.alloc(int(n)), pos, c.r.store.pacer.isActive()
	c.h.allowReadAhead(!c.isPaced)
	disk := c.r.store.readerDisk
	if c.forOwner {
		disk = c.r.store.disk
	}
	m, err := bufferedDisk{disk, c.sp.seg}.ReadAt(c.h.File, c.win, pos)
	c.r.store.stats.read.Add(int64(m))
	if m < len(c.win) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return c.readFailure(c.sp, pos, err)
	}
	return nil
}

// readHeader returns the header and the size of the current entry. It returns io.EOF at the end of the span.
func (c *cursor) readHeader() (header Frame, size int64, err error) {
	switch {
	case c.pos >= c.sp.end:
		return nil, 0, io.EOF
	case c.pos >= c.end:
		return nil, 0, c.readFailure(c.sp, c.pos, ErrCutOff)
	}
	if err := c.ensure(min(maxEntryHeader, c.end-c.pos)); err != nil {
		return nil, 0, err
	}
	p := c.win[c.pos-c.at:]
	length, n, err := entryLength(p)
	if err == nil && int64(n+length) > c.end-c.pos {
		err = errors.New("the entry reaches beyond the end of the log")
	}
	if err == nil {
		header = Frame(p[n : n+FrameHeader])
		err = header.checkHeader(length)
	}
	if err != nil {
		return nil, 0, c.readFailure(c.sp, c.pos, err)
	}
	return header, int64(n + length), nil
}

// inWindow reports whether the window contains all size bytes of the current entry.
func (c *cursor) inWindow(size int64) bool { return c.pos+size <= c.at+int64(len(c.win)) }

// atWindowEnd reports whether the window ends before the current entry's header does. A read that already has data
// stops there.
func (c *cursor) atWindowEnd() bool { return !c.inWindow(min(maxEntryHeader, c.end-c.pos)) }

// ensure makes sure that the window contains n bytes from the current entry on.
func (c *cursor) ensure(n int64) error {
	if c.inWindow(n) {
		return nil
	}
	return c.load(c.pos, max(n, min(int64(cap(c.win)), readAhead)))
}

// frame reads and verifies the current entry, which has size bytes, and advances past it.
func (c *cursor) frame(size int64) (Frame, error) {
	if err := c.ensure(size); err != nil {
		return nil, err
	}
	p := c.win[c.pos-c.at:][:size]
	length, n, err := entryLength(p)
	if err == nil && int64(n+length) != size {
		err = errChecksum
	}
	if err == nil {
		err = Frame(p[n:]).Check()
	}
	if err != nil {
		return nil, c.readFailure(c.sp, c.pos, err)
	}
	c.pos += size
	return Frame(p[n:]), nil
}

// peek returns n bytes from pos on. They are valid until the next call.
func (c *cursor) peek(pos int64, n int) ([]byte, error) {
	if pos < c.at || pos+int64(n) > c.at+int64(len(c.win)) {
		if c.end-pos < int64(n) {
			return nil, io.ErrUnexpectedEOF
		}
		if err := c.load(pos, int64(max(n, cap(c.win)))); err != nil {
			return nil, err
		}
	}
	return c.win[pos-c.at:][:n], nil
}

// markVerified records that all entries from the position from to the current one were verified. A negative from means
// none.
func (c *cursor) markVerified(from int64) {
	if from >= 0 && from < c.pos {
		c.sp.seg.verified.add(from, c.pos, c.r.store.opts.Now())
	}
}

// readFailure returns the error for a failed read at pos. Either the log was cut since the reader was created, or it is
// damaged.
func (c *cursor) readFailure(sp *span, pos int64, cause error) error {
	if errors.Is(cause, ErrCutOff) || sp.seg.valid.Load() < sp.end {
		return fmt.Errorf("reading %s: %w", c.r.name(), ErrCutOff)
	}
	sp.seg.verified.clear()
	return c.r.damage.add(damageAt(sp.seg, pos, sp.end, indexAt(c.r.store, sp, pos), cause))
}

// indexAt returns the index of the last point at or before pos.
func indexAt(s *Store, sp *span, pos int64) uint64 {
	points := sp.points
	if points == nil {
		points = s.indexes.get(sp.seg)
	}
	i := sort.Search(len(points), func(i int) bool { return points[i].pos > pos })
	if i == 0 {
		return sp.seg.first
	}
	return points[i-1].index
}
