package wal

import (
	"errors"
	"io"
	"iter"
)

// Frames iterates over the frames with records, in order: from the one that contains the offset from, or the next one if
// that offset is in a gap, up to but not including the offset to. A frame is valid until the next step. The iteration
// ends after an error.
func (r *Reader) Frames(from, to int64) iter.Seq2[Frame, error] {
	return func(yield func(Frame, error) bool) {
		buf := newReadBuffer(framesBuffer)
		defer buf.release()
		for i := r.spanAt(from); i < r.spanCount() && r.span(i).seg.base < to; i++ {
			visit := func(f Frame, _ int64) bool { return yield(f, nil) }
			if more, err := r.visitFrames(r.span(i), buf, from, to, visit); err != nil {
				yield(nil, err)
				return
			} else if !more {
				return
			}
		}
	}
}

// framesBuffer is the minimum size of the reads of Frames.
const framesBuffer = 256 << 10

// visitFrames calls visit for the frames with records in one segment, with their positions in the file, until it returns
// false.
func (r *Reader) visitFrames(sp *span, buf *readBuffer, from, to int64, visit func(f Frame, pos int64) bool) (more bool, err error) {
	if sp.end == 0 {
		return true, nil
	}
	start, err := r.store.startPoint(sp, from)
	if err != nil {
		return false, err
	}
	c := cursor{r: r, buf: buf}
	defer c.close()
	if err := c.open(sp, start.pos, framesBuffer); err != nil {
		return false, err
	}
	for {
		pos := c.pos
		_, size, err := c.readHeader()
		switch {
		case errors.Is(err, io.EOF):
			return true, nil
		case err != nil:
			return false, err
		}
		if !c.inWindow(size) { // read as much as the buffer holds
			if err := c.load(pos, max(size, int64(len(buf.mem)))); err != nil {
				return false, err
			}
		}
		// Frames that are skipped are verified, too: with a corrupt header, compaction would drop their records.
		switch f, err := c.frame(size); {
		case err != nil:
			return false, err
		case f.BaseOffset() >= to:
			return false, nil
		case f.Kind() != KindRecords || f.NextOffset() <= from:
		case !visit(f, pos) || f.NextOffset() >= to:
			return false, nil
		}
	}
}
