package wal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"

	"golang.org/x/sync/semaphore"

	"github.com/troupe/troupe/wal/record"
)

// searchMemory bounds the large frames and decoders of all searches by time that run at once. A search that needs more runs alone.
const searchMemory = 32 << 20

var searching = semaphore.NewWeighted(searchMemory)

// searchShare is the part of searchMemory that one search holds.
type searchShare int64

// raise waits until the search has that many bytes. It holds nothing meanwhile, and holders wait for nothing else, so that is brief.
func (s *searchShare) raise(bytes int64) {
	if bytes = min(bytes, searchMemory); bytes > max(int64(*s), 1<<20) {
		s.release()
		_ = searching.Acquire(context.Background(), bytes) // fails only when its context ends
		*s = searchShare(bytes)
	}
}

func (s *searchShare) release() {
	if *s > 0 {
		searching.Release(int64(*s))
		*s = 0
	}
}

// ForTime returns the first record with an offset from from up to limit whose timestamp is at least ts. ok is false if
// there is none.
func (r *Reader) ForTime(ts, from, limit int64) (offset, timestamp int64, ok bool, err error) {
	for i := r.spanAt(from); i < r.spanCount() && !ok && err == nil; i++ {
		sp := r.span(i)
		if sp.end == 0 || sp.maxTS < ts || sp.seg.base >= limit {
			continue
		}
		points, perr := r.store.pointsOf(sp)
		if perr != nil {
			return 0, 0, false, perr
		}
		at := max(pointBeforeTime(points, ts).pos, pointAtOffset(points, from).pos)
		err = r.visitBatches(sp, at, from, limit, func(b record.Batch) (bool, error) {
			if b.MaxTimestamp() < ts {
				return true, nil
			}
			var berr error
			offset, timestamp, ok, berr = b.FirstAtOrAfter(ts, from)
			return !ok, berr
		})
	}
	return offset, timestamp, ok, err
}

// MaxTimestamp returns the first record with the greatest timestamp, with an offset from from up to limit.
func (r *Reader) MaxTimestamp(from, limit int64) (offset, timestamp int64, ok bool, err error) {
	greatest := int64(-1)
	for i := r.spanAt(from); i < r.spanCount(); i++ {
		sp := r.span(i)
		if sp.end == 0 || sp.maxTS <= greatest || sp.seg.base >= limit {
			continue
		}
		ts, err := r.maxTimestampIn(sp, from, limit)
		if err != nil {
			return 0, 0, false, err
		}
		greatest = max(greatest, ts)
	}
	if greatest < 0 {
		return 0, 0, false, nil
	}
	return r.ForTime(greatest, from, limit)
}

// maxTimestampIn returns the greatest timestamp in sp between from and limit, or -1. It reads only the end of the
// range, and its start if that is inside the segment.
func (r *Reader) maxTimestampIn(sp *span, from, limit int64) (int64, error) {
	if from <= sp.seg.base && limit >= sp.next {
		return sp.maxTS, nil
	}
	points, err := r.store.pointsOf(sp)
	if err != nil {
		return 0, err
	}
	greatest, at := int64(-1), pointAtOffset(points, from)
	if from <= sp.seg.base {
		at = pointAtOffset(points, limit-1)
		greatest = at.maxTS
	}
	err = r.visitBatches(sp, at.pos, from, limit, func(b record.Batch) (bool, error) {
		if b.MaxTimestamp() <= greatest {
			return true, nil
		}
		ts, err := maxTimestampInBatch(b, from)
		greatest = max(greatest, ts)
		return true, err
	})
	return greatest, err
}

// visitBatches calls f for the batches of sp from the position pos on that end after the offset from and start before
// limit, until f returns false.
func (r *Reader) visitBatches(sp *span, pos, from, limit int64, f func(record.Batch) (bool, error)) error {
	var share searchShare
	defer share.release()
	buf := newReadBuffer(readAhead)
	defer buf.release()
	c := cursor{r: r, buf: buf}
	defer c.close()
	if err := c.open(sp, pos, readAhead); err != nil {
		return err
	}
	for {
		_, size, err := c.readHeader()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if size > largeFrame {
			share.raise(searchMemory)
		}
		frame, err := c.frame(size)
		if err != nil {
			return err
		}
		if frame.BaseOffset() >= limit {
			return nil
		}
		if frame.Kind() != KindRecords || frame.NextOffset() <= from {
			continue
		}
		more, err := eachBatch(frame.Payload(), from, limit, func(b record.Batch) (bool, error) {
			memory := b.DecoderMemory()
			share.raise(int64(memory))
			if memory > 2*searchMemory {
				defer debug.FreeOSMemory() // the collector is too late for such garbage: the next decoder would come on top of it
			}
			return f(b)
		})
		if err != nil {
			return fmt.Errorf("looking for a time in %s, in the frame at byte %d of %s: %w", r.name(), c.pos-size, sp.seg.path(), err)
		}
		if !more {
			return nil
		}
	}
}

func eachBatch(p []byte, from, limit int64, f func(record.Batch) (bool, error)) (more bool, err error) {
	for len(p) > 0 {
		base, next, size, err := batchBounds(p, len(p))
		if err != nil {
			return false, err
		}
		if base >= limit {
			return false, nil
		}
		if next > from {
			if more, err := f(record.Batch(p[:size])); err != nil || !more {
				return false, err
			}
		}
		p = p[size:]
	}
	return true, nil
}

// maxTimestampInBatch returns the greatest timestamp of a batch's records from the offset from on. The header of a batch
// whose records were removed still has one.
func maxTimestampInBatch(b record.Batch, from int64) (int64, error) {
	if b.BaseOffset() >= from && b.Count() > 0 {
		return b.MaxTimestamp(), nil
	}
	greatest := int64(-1)
	err := b.VisitTimestamps(func(offset, timestamp int64) bool {
		if offset >= from {
			greatest = max(greatest, timestamp)
		}
		return true
	})
	return greatest, err
}
