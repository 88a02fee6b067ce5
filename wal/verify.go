package wal

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"
)

// Verify reads and checks all entries of the log, and returns their size in bytes. Damage is recorded, and reported to the
// log's owner, as if a reader had found it. After damage, Verify continues with the next file. pace is called with the size
// of each entry; its error ends Verify. The result includes what recovery has found, such as missing files.
func (r *Reader) Verify(pace func(bytes int64) error) (bytes int64, damage []Damage, err error) {
	for i := range r.spanCount() {
		sp := r.span(i)
		err := r.verifySpan(sp, 0, func(_ Frame, size int64) error {
			bytes += size
			return pace(size)
		})
		var damaged *DamagedError
		switch {
		case errors.As(err, &damaged):
			damage = append(damage, damaged.Damage)
		case errors.Is(err, ErrCutOff): // retention has deleted the file, or compaction has replaced it
		case err != nil:
			return bytes, damage, err
		}
	}
	for _, known := range r.damage.list() {
		deleted := !r.damage.atRecovery && known.FirstIndex != 0 && known.FirstIndex < r.span(0).seg.first
		if !deleted && !slices.Contains(damage, known) {
			damage = append(damage, known)
		}
	}
	return bytes, damage, nil
}

// Scrub is a step of Verify. It checks about maxBytes from the record at offset on, and returns where to continue, unless it has reached
// the end. That may be done with a later reader: an offset stays valid when files are replaced.
func (r *Reader) Scrub(offset, maxBytes int64) (next, bytes int64, more bool) {
	first, pos := 0, int64(0)
	if offset > r.start {
		first = r.spanAt(offset)
		if sp := r.span(first); offset > sp.seg.base && sp.end > 0 && (sp.points == nil || len(sp.points) > 0) {
			start, _ := r.store.startPoint(sp, offset) // verifySpan reports a file that can't be read
			pos = start.pos
		}
	}
	for i := first; i < r.spanCount() && !more; i, pos = i+1, 0 {
		// Other errors are recorded as damage, or mean that the file has left the log.
		more = errors.Is(r.verifySpan(r.span(i), pos, func(f Frame, size int64) error {
			// A step ends before records, since entries without any can't be found by their offset.
			if bytes >= maxBytes && f.Kind() == KindRecords && f.BaseOffset() > max(offset, r.start) {
				next = f.BaseOffset()
				return errStepDone
			}
			if f.BaseOffset() >= offset { // the index point may be before it
				bytes += size
			}
			return nil
		}), errStepDone)
	}
	return next, bytes, more
}

var errStepDone = errors.New("the step is done")

// verifySpan checks the entries from pos on, and passes each one's header and size to visit. It opens the file anew, since a cached
// descriptor would hide that it is gone.
func (r *Reader) verifySpan(sp *span, pos int64, visit func(header Frame, size int64) error) error {
	if sp.end == 0 {
		return nil
	}
	f, err := openForReading(sp.seg.path())
	if err != nil {
		return r.verifyFailure(sp, 0, err)
	}
	defer f.Close()
	for sc := newScanner(bufferedDisk{r.store.readerDisk, sp.seg}, f, pos, sp.end); sc.pos < sp.end; {
		e, header, err := sc.next()
		if err != nil {
			return r.verifyFailure(sp, e.pos, err)
		}
		if err := visit(header, e.size); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) verifyFailure(sp *span, pos int64, err error) error {
	switch {
	case outOfDescriptors(err):
		return err
	case sp.seg.replaced.Load(), sp.seg.closed.Load() && errors.Is(err, os.ErrNotExist):
		return ErrCutOff
	}
	return (&cursor{r: r}).readFailure(sp, pos, err)
}

// HasDamage reports whether damage is known in the log.
func (r *Reader) HasDamage() bool { return len(r.damage.list()) > 0 }

// Pace returns a function that keeps a reader below rate bytes per second: it waits until the bytes that were read are
// due, or ctx ends. A rate of 0 means no limit.
func Pace(ctx context.Context, rate int64) func(bytes int64) error {
	began, sum := time.Now(), int64(0)
	return func(bytes int64) error {
		sum += bytes
		if rate <= 0 {
			return ctx.Err()
		}
		early := time.Duration(float64(sum)/float64(rate)*float64(time.Second)) - time.Since(began)
		if early < minPause {
			return ctx.Err()
		}
		select {
		case <-time.After(early):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// minPause is the shortest pause that is worth a timer.
const minPause = 5 * time.Millisecond
