package wal

import (
	"os"
)

// Section is a part of a segment file that contains whole batches.
type Section struct {
	File *os.File // for ReadAt and the like; the receiver must not close it
	At   int64    // bytes
	Size int64
	// Records is the number of offsets if the section is a whole frame, and so includes those that compaction has removed.
	Records int64
}

// Pieces are whole batches in order: first those in the sections, then those in the chunks. Both are valid until
// Release is called, which is never nil. If a section can't be read completely, it has been truncated; that never
// happens to committed batches.
type Pieces struct {
	Sections []Section
	Chunks   [][]byte
	Bytes    int
	Release  func()
	// NoMemory means that the read has ended at a frame for which ReadOptions.Memory had no room.
	NoMemory bool
}

const (
	// minSectionBytes is the average size of frames from which on system calls for each cost less than to copy and verify them.
	minSectionBytes = 16 << 10
	// smallSections is for how many smaller frames a read has room at its beginning, if those of the segment are large on average.
	smallSections = 8
)

// ReadOptions are what ReadPieces offers beyond Read.
type ReadOptions struct {
	// Sections is for callers that can send file contents directly.
	Sections bool
	// Unverified is for callers that verify what they read of a section. They also get sections of frames that were not verified recently.
	Unverified bool
	// Memory, if set, is asked before a frame of more than largeFrame bytes is read beyond maxBytes. If it returns false, the read ends
	// without that frame.
	Memory interface{ ReserveFrame(bytes int) bool }
}

// largeFrame equals msg.LargeFrame.
const largeFrame = 4 << 20

// ReadPieces is like Read. With o.Sections, large frames that were verified recently
// (verified.go) are returned as sections, without reading or copying their records, and so are a few small ones between them.
// From the first other frame on, it works like Read.
//
// A frame's header is stored before its batches, so each frame is a separate section:
//
//	| head | batch batch batch | head | batch batch | head | batch |
//	       |--- a section ----|       |- a section -|      copied
//
// To find the bounds of the sections, the headers of frames are read, and those of batches if only a part of a frame is
// requested.
func (r *Reader) ReadPieces(offset, limit int64, maxBytes int, atLeastOne bool, o ReadOptions) (Pieces, error) {
	q := &query{offset: max(offset, r.start), limit: limit, maxBytes: maxBytes, atLeastOne: atLeastOne, ReadOptions: o}
	err := r.read(q)
	return Pieces{q.sections, q.chunks(), q.bytes, q.release(), q.noMemory}, err
}

// readSections adds sections of a span to q, starting at from, and returns the position to continue reading from. q is
// full if there is nothing more to read. Anything unusual is left to collectBatches, which verifies what it reads.
func (r *Reader) readSections(sp *span, q *query, from point) point {
	if sp.end-from.pos < minSectionBytes || q.maxBytes < minSectionBytes && !q.Unverified {
		return from
	}
	buf := newReadBuffer(sectionWindow)
	defer buf.release()
	c := cursor{r: r, buf: buf}
	defer c.close()
	if c.open(sp, from.pos, sectionWindow) != nil {
		return from
	}
	q.collectSections(&c)
	if q.bytes == 0 {
		return from
	}
	from.pos = c.pos
	return from
}

// sectionWindow is the number of bytes to read at a time when only headers are needed.
const sectionWindow = 1 << minReadClass

// collectSections reads frames as long as they can be sent directly or be skipped.
func (q *query) collectSections(c *cursor) {
	now := c.r.store.opts.Now()
	for !q.full {
		header, size, err := c.readHeader()
		if err != nil {
			return
		}
		before := header.NextOffset() <= q.offset
		switch {
		case before:
			c.pos += size
			continue
		case header.BaseOffset() >= q.limit:
			q.full = q.bytes > 0
			return
		case !q.Unverified && !c.sp.seg.verified.covers(c.pos, c.pos+size, now) || q.bytes == 0 && header.BaseOffset() > q.offset:
			return
		case header.Kind() != KindRecords:
			c.pos += size
			continue
		case !q.isWorthSection(c.sp, size) || !c.sp.seg.buffer.fileHas(c.pos+size) || c.wouldPassPacer(size):
			return
		}
		if !q.addSection(c, header, size) {
			return
		}
	}
}

// isWorthSection reports whether a frame of a span is to be a section, too. Frames differ in size even under steady load, and all
// that follow the first one that is copied have to be copied as well.
func (q *query) isWorthSection(sp *span, size int64) bool {
	sections := int64(len(q.sections) + 1)
	if entries := int64(sp.last + 1 - sp.seg.first); sp.end >= entries*minSectionBytes {
		sections -= smallSections
	}
	return size >= minSectionBytes || int64(q.bytes)+size >= sections*minSectionBytes
}

// addSection adds the requested part of the current frame, whose entry has size bytes, and advances past it.
func (q *query) addSection(c *cursor, header Frame, size int64) bool {
	length := int64(header.payloadLength())
	payload := c.pos + size - length
	from, to, records := int64(0), length, header.NextOffset()-header.BaseOffset()
	if !q.wantsAll(header, int(length)) {
		a, b, err := q.selectBatches(int(length), func(at int) ([]byte, error) { return c.peek(payload+int64(at), batchHeader) })
		if err != nil {
			return false
		}
		from, to, records = int64(a), int64(b), q.selected
	}
	c.pos = payload + length
	if from == to {
		return q.bytes > 0 // collectBatches handles a batch that is too large by itself
	}
	if q.handle == nil {
		q.handle = c.h.acquire()
	}
	q.sections = append(q.sections, Section{c.h.File, payload + from, to - from, records})
	q.addBytes(int(to - from))
	if !q.Unverified {
		c.r.store.stats.sent.Add(to - from)
	}
	return true
}
