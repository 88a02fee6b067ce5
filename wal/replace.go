package wal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"runtime"
	"slices"
	"sync"
)

// Replacement is the new content of some consecutive sealed segments, from which records were removed. The log's owner
// starts it and puts it in place with Replace. In between, any goroutine may write it:
//
//	r, err := log.NewReplacement(first, last)
//	for f, err := range r.Frames() {
//		err = r.Append(f) // unless it is removed
//	}
//	err = r.Finish()
//	err = log.Replace(r) // or r.Discard()
//
// The new file covers the same indexes and offsets. Its frames are at increasing offsets, with gaps between them. Their
// indexes are no longer known, so none of these entries can be read by its index, and FirstIndex moves behind them.
//
// As long as the new file begins like the old one, nothing is written. So a segment in which nothing changes stays as it
// is, and costs no write.
type Replacement struct {
	manifest *manifestWriter // of the log
	reader   *Reader
	old      []span
	g        spanBuilder
	// aborted are the aborted transactions of the new segment, once SetAborted was called.
	aborted    []AbortedTransaction
	setAborted bool
	room       *replacementRoom // nil until LeaveRoom is called
	replaced   *replacedFiles   // of the log

	file *os.File // nil as long as nothing is written
	out  *bufio.Writer
	// current is the frame that Frames has returned last, and currentAt its position in the first old segment, or -1.
	current   Frame
	currentAt int64
}

// LastReplaceable returns the index of the last entry that can be replaced. The segments after it are not known to be
// durable, or not sealed.
func (l *Log) LastReplaceable() uint64 {
	durable, _ := l.durableSegments(l.sealed)
	if len(durable) == 0 {
		return 0
	}
	return durable[len(durable)-1].last
}

// NewReplacement starts to replace the segments that hold the entries from first to last. These must be all entries of
// some sealed segments. They must be committed, and included in a saved state of the owner.
func (l *Log) NewReplacement(first, last uint64) (*Replacement, error) {
	if err := l.checkUsable("rewriting"); err != nil {
		return nil, err
	}
	from, to := 0, 0
	durable, _ := l.durableSegments(l.sealed)
	for i := range durable {
		if l.sealed[i].seg.first == first {
			from = i
		}
		if l.sealed[i].last == last {
			to = i + 1
		}
	}
	if from >= to || l.sealed[from].seg.first != first {
		return nil, fmt.Errorf("rewriting entries %d to %d of %s, which are not those of some durable sealed segments: %w", first, last,
			l.name, ErrOutOfRange)
	}
	r := &Replacement{manifest: &l.manifest, replaced: &l.replaced, reader: l.Reader(), old: l.sealed[from:to:to], currentAt: -1}
	seg := r.old[0].seg
	r.g = newSpanBuilder(newSegment(l.dir, seg.number, seg.first, seg.base, seg.createdAt()), 0)
	r.g.seg.rewritten = true
	return r, nil
}

// Frames iterates over the frames with records in the replaced segments. A frame is valid until the next step. The
// iteration ends after an error.
func (r *Replacement) Frames() iter.Seq2[Frame, error] {
	return func(yield func(Frame, error) bool) {
		buf := newReadBuffer(framesBuffer)
		defer buf.release()
		defer func() { r.current, r.currentAt = nil, -1 }()
		for i := range r.old {
			visit := func(f Frame, pos int64) bool {
				r.current, r.currentAt = f, pos
				if i > 0 {
					r.currentAt = -1
				}
				return yield(f, nil)
			}
			if more, err := r.reader.visitFrames(&r.old[i], buf, 0, math.MaxInt64, visit); err != nil {
				yield(nil, err)
				return
			} else if !more {
				return
			}
		}
	}
}

// Append adds a sealed frame. Its offsets must lie after those of the previous one, and within the replaced segments.
func (r *Replacement) Append(f Frame) error {
	path := r.g.seg.path()
	if err := f.checkHeader(len(f)); err != nil {
		return fmt.Errorf("rewriting %s: %w", path, err)
	}
	if f.BaseOffset() < r.g.next || f.NextOffset() > r.old[len(r.old)-1].next || f.Term() < r.g.lastTerm {
		return fmt.Errorf("rewriting %s: a frame of term %d with offsets %d to %d does not follow offset %d and term %d", path,
			f.Term(), f.BaseOffset(), f.NextOffset(), r.g.next, r.g.lastTerm)
	}
	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(len(f)))
	if r.file == nil && r.currentAt == r.g.end && len(f) == len(r.current) && &f[0] == &r.current[0] {
		r.g.add(f, int64(n+len(f))) // the same as in the old segment so far
		return nil
	}
	err := r.create()
	if err == nil {
		_, err = r.out.Write(length[:n])
	}
	if err == nil {
		_, err = r.out.Write(f)
	}
	if err != nil {
		return fmt.Errorf("rewriting %s: %w", path, err)
	}
	r.g.add(f, int64(n+len(f)))
	return nil
}

// create creates the new file, unless it exists, and copies the part that is the same as in the old one.
func (r *Replacement) create() error {
	if r.file != nil {
		return nil
	}
	s, old := r.reader.store, r.old[0].seg
	if err := r.room.check(0); err != nil {
		return err
	}
	err := r.manifest.whileOpen(func() (err error) {
		r.file, err = os.OpenFile(old.path()+"-new"+tempSuffix, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o640)
		return err
	})
	if err != nil {
		r.file = nil
		return err
	}
	r.out = bufio.NewWriterSize(roomWriter{io.NewOffsetWriter(diskFile{s.disk, r.file}, 0), r.room}, 256<<10)
	if r.g.end == 0 {
		return nil
	}
	h, err := s.files.acquire(old)
	if err != nil {
		return err
	}
	defer h.release()
	_, err = io.Copy(r.out, io.NewSectionReader(diskFile{s.disk, h.File}, 0, r.g.end))
	return err
}

// SetAborted sets the aborted transactions whose markers are in the new segment, without those that have no records left.
// If it isn't called, all remain.
func (r *Replacement) SetAborted(list []AbortedTransaction) { r.aborted, r.setAborted = list, true }

// unchanged reports whether the new segment is the same as the old one.
func (r *Replacement) unchanged() bool {
	return r.file == nil && len(r.old) == 1 && r.g.end == r.old[0].end
}

// Finish makes the new file durable. Its name contains its checksum, so another content never gets the same name.
func (r *Replacement) Finish() error {
	if r.unchanged() {
		return nil
	}
	err := r.create()
	last := &r.old[len(r.old)-1]
	r.g.last, r.g.next = last.last, last.next
	r.g.seg.sum.Store(r.g.checksum())
	if !r.setAborted {
		r.aborted = markersBetween(r.reader.aborted, r.g.seg.base, r.g.next)
	}
	if err == nil {
		err = r.out.Flush()
	}
	if err == nil {
		err = r.reader.store.syncLarge(r.file)
	}
	if err == nil {
		err = r.manifest.whileOpen(r.nameFiles)
	}
	if err != nil {
		return fmt.Errorf("completing the rewritten segment %s: %w", r.g.seg.path(), err)
	}
	return r.file.Close()
}

// nameFiles gives the new file its name, after it has written the ones that belong to it.
func (r *Replacement) nameFiles() error {
	seg, disk := r.g.seg, r.reader.store.disk
	sum := r.g.summary(termsOf(r.g.points))
	err := writeSidecar(disk, seg, r.g.points, &sum)
	if err == nil && len(r.aborted) > 0 {
		err = (abortedFile{seg, r.aborted}).write(disk)
	}
	if err == nil {
		err = disk.Rename(r.file.Name(), seg.path())
	}
	if err == nil {
		err = syncDir(disk, seg.dir)
	}
	return err
}

// Discard deletes what was written. After a crash, or if the log is closed, the next start does that.
func (r *Replacement) Discard() {
	if r.file == nil {
		return
	}
	r.file.Close()
	_ = r.manifest.whileOpen(func() error {
		if r.g.seg.path() == r.old[0].seg.path() {
			return os.Remove(r.file.Name())
		}
		return errors.Join(os.Remove(r.file.Name()), r.g.seg.remove())
	})
}

// Replace puts the new file in the place of the old ones. It doesn't block: the manifest is written in the background. If the
// log is closed before that, the next start finds the old files. If some of them were dropped in the meantime, Replace
// discards the new file and returns ErrCutOff.
func (l *Log) Replace(r *Replacement) error {
	if err := l.checkUsable("replacing segments of"); err != nil {
		return err
	}
	i := 0
	for i+len(r.old) <= len(l.sealed) && !sameSegments(l.sealed[i:i+len(r.old)], r.old) {
		i++
	}
	if i+len(r.old) > len(l.sealed) {
		r.Discard()
		return fmt.Errorf("replacing segments of %s: %w", l.name, ErrCutOff)
	}
	if r.unchanged() || len(r.old) == 1 && r.old[0].seg.path() == r.g.seg.path() {
		return nil // it has the same content
	}
	next := r.g.span
	next.points, next.recent = nil, nil
	head := l.head
	if head.first <= next.last {
		term, err := l.Term(next.last)
		if err != nil {
			return err
		}
		head.first, head.term = next.last+1, term
	}
	l.head = head
	l.setSealed(slices.Concat(l.sealed[:i], []span{next}, l.sealed[i+len(r.old):]))
	from, _ := slices.BinarySearchFunc(l.aborted, next.seg.base, byLastOffset)
	to, _ := slices.BinarySearchFunc(l.aborted, next.next, byLastOffset)
	if !slices.Equal(l.aborted[from:to], r.aborted) {
		l.aborted = slices.Concat(l.aborted[:from], r.aborted, l.aborted[to:])
	}
	l.assertIntact()
	number := l.writeManifestLater()
	for i := range r.old {
		l.deleteUnused(r.old[i].seg, number)
	}
	return nil
}

func sameSegments(a, b []span) bool {
	return slices.EqualFunc(a, b, func(a, b span) bool { return a.seg == b.seg })
}

// Compacted returns the offset up to which compaction has covered the log, or 0.
func (l *Log) Compacted() int64 { return l.head.compacted }

// StartCompacting notes that records are going to be removed because of others before the offset end. That is stored with
// the first segment that is replaced.
func (l *Log) StartCompacting(end int64) { l.head.compacting = max(l.head.compacting, end) }

// CompactingTo returns the offset up to which compaction has begun to cover the log. The value that a key had at an earlier
// offset may be gone.
func (l *Log) CompactingTo() int64 { return max(l.head.compacting, l.head.compacted) }

// SetCompacted stores the offset up to which compaction has covered the log. It doesn't block. After a crash, the previous
// one may be returned, and the log has to be compacted again from there.
func (l *Log) SetCompacted(offset int64) error {
	if err := l.checkUsable("compacting"); err != nil {
		return err
	}
	if offset != l.head.compacted {
		l.head.compacted = offset
		l.writeManifestLater()
	}
	return nil
}

// writeManifestLater has the current manifest written in the background, and returns its number.
func (l *Log) writeManifestLater() (number uint64) {
	durable, unlisted := l.durableSegments(l.sealed)
	number, m := l.nextManifest(l.head, durable, unlisted)
	l.store.runInBackground(func() {
		if err := l.writeManifest(number, m); err != nil && !errors.Is(err, os.ErrNotExist) {
			l.store.log.Warn().Err(err).Str("log", l.name).
				Msg("could not write the manifest of a compacted log; until the next one is written, its old segments take up space")
		}
	})
	return number
}

// deleteUnused deletes a replaced segment once the manifest with that number is written, and no reader and no offer
// refers to the segment. Neither of them reports that, so the garbage collector does. Closing the log deletes the segment in any
// case, as does FreeReplaced, and earlier readers then get ErrCutOff. If the manifest was not written, the next opening finds the
// segment in use.
func (l *Log) deleteUnused(seg *segment, manifest uint64) {
	seg.replaced.Store(true)
	l.store.files.forget(seg)
	l.store.indexes.forget(seg)
	old := &segment{dir: seg.dir, number: seg.number, rewritten: seg.rewritten} // without a reference to seg
	old.sum.Store(seg.sum.Load())
	l.replaced.add(replacedFile{old, manifest})
	if l.store.opts.Driver != nil {
		return // a simulation can't replay the garbage collector
	}
	runtime.AddCleanup(seg, func(old *segment) {
		l.store.runInBackground(func() {
			_ = l.manifest.whileOpen(func() error { l.discardReplaced(l.manifest.written, old); return nil })
		})
	}, old)
}

// replacedFile is a segment that is in no manifest from the one with this number on.
type replacedFile struct {
	seg      *segment
	manifest uint64
}

// replacedFiles lists those that are not deleted yet. It has a lock, since the background no longer orders its work while the store is
// closing, and the garbage collector may report a segment at any time.
type replacedFiles struct {
	mu   sync.Mutex
	list []replacedFile
}

func (r *replacedFiles) add(f replacedFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = append(r.list, f)
}

// take removes and returns a segment, or all of them if only is nil, unless the manifest that was written last lists it.
func (r *replacedFiles) take(written uint64, only *segment) (taken []*segment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(r.list, func(f replacedFile) bool {
		if f.manifest > written || only != nil && f.seg != only {
			return false
		}
		taken = append(taken, f.seg)
		return true
	})
	return taken
}

// discardReplaced deletes the segments that take returns. It runs in the background.
func (l *Log) discardReplaced(written uint64, only *segment) {
	for _, seg := range l.replaced.take(written, only) {
		if err := seg.discard(l.store); err != nil {
			l.store.log.Warn().Err(err).Str("log", l.name).Msg("could not delete a replaced segment; it is tried again at the next start")
		}
	}
}
