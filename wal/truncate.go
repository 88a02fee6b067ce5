package wal

import (
	"fmt"
	"os"
)

// TruncateBack removes all entries after index, durably. It seals the remaining segment and starts a new one. Existing
// files never change, so an earlier reader finds either what it had or the end.
func (l *Log) TruncateBack(index uint64) error {
	if err := l.checkUsable("truncating"); err != nil {
		return err
	}
	if index >= l.tail.last {
		return nil
	}
	if index+1 < l.head.first {
		return fmt.Errorf("truncating %s after index %d: %w", l.name, index, ErrCompacted)
	}
	if err := l.writer.flush(); err != nil {
		return err
	}
	keep, err := l.spanUpTo(index)
	if err != nil {
		return err
	}
	if err := l.truncateAfter(index, keep); err != nil {
		l.failed = fmt.Errorf("truncating %s after index %d: the log can't be written until the node is started again: %w", l.name, index,
			err)
		return l.failed
	}
	l.assertIntact()
	return nil
}

// spanUpTo returns the content of the segment that contains index after it is cut there, or nil if it need not be
// cut.
func (l *Log) spanUpTo(index uint64) (*spanBuilder, error) {
	sp := l.spanOf(index)
	if sp == nil || sp.last == index {
		return nil, nil
	}
	points, err := l.store.pointsOf(sp)
	if err != nil {
		return nil, err
	}
	at := pointAtIndex(points, index)
	g := &spanBuilder{span: *sp} // its checksum stays unknown
	g.points = append([]point(nil), points[:1+pointNumber(points, at)]...)
	g.recent = nil
	g.end, g.last, g.next, g.maxTS = at.pos, at.index-1, at.base, at.maxTS
	g.lastTerm = at.term
	f, err := os.Open(sp.seg.path())
	if err != nil {
		return nil, fmt.Errorf("truncating %s: %w", l.name, err)
	}
	defer f.Close()
	for sc := newScanner(l.store.disk, f, at.pos, sp.end); g.last < index; {
		e, header, err := sc.next()
		if err != nil {
			return nil, l.damage.add(damageAt(sp.seg, e.pos, sp.end, g.last+1, err))
		}
		g.add(header, e.size)
	}
	return g, nil
}

func pointNumber(points []point, p point) int {
	for i := range points {
		if points[i] == p {
			return i
		}
	}
	return 0
}

// spanOf returns the span that contains index, or nil.
func (l *Log) spanOf(index uint64) *span {
	if index >= l.tail.seg.first && index <= l.tail.last {
		return &l.tail.span
	}
	for i := len(l.sealed) - 1; i >= 0; i-- {
		if sp := &l.sealed[i]; index >= sp.seg.first && index <= sp.last {
			return sp
		}
	}
	return nil
}

// truncateAfter carries out TruncateBack. It first moves the recovery point back, because entries below it must not be
// missing. The new manifest then removes the entries, so that there is a valid log after a crash at any step. keep is
// the new content of the segment that contains index, or nil if that is cut nowhere.
func (l *Log) truncateAfter(index uint64, keep *spanBuilder) error {
	spans := append(l.sealed[:len(l.sealed):len(l.sealed)], l.tail.span)
	n := len(spans)
	for n > 0 && spans[n-1].seg.first > index {
		n--
	}
	kept, removed := append([]span(nil), spans[:n]...), spans[n:]
	if keep != nil {
		kept[n-1] = keep.span
	}
	end := span{last: index, next: l.head.offset, seg: &segment{}}
	if n > 0 {
		end = kept[n-1]
	}
	if err := l.moveBackRecoveryPoint(position{end.seg.number, end.end, index}); err != nil {
		return err
	}
	l.writer.close()
	l.states.dropAfter(index)
	if keep != nil {
		kept[n-1].seg = newSegment(l.dir, keep.seg.number, keep.seg.first, keep.seg.base, keep.seg.createdAt())
		kept[n-1].points = nil
	}
	unlisted := max(index+1, l.tail.seg.number+1)
	l.head.compacted, l.head.compacting = min(l.head.compacted, end.next), min(l.head.compacting, end.next)
	number, m := l.nextManifest(l.head, kept, unlisted)
	if err := l.writeManifest(number, m); err != nil {
		return err
	}
	l.setSealed(kept)
	l.terms, l.unlisted = termsUpTo(l.terms, index), unlisted
	l.removeTruncated(removed)
	if keep != nil {
		l.replaceCutSegment(keep, &kept[n-1])
	}
	return l.startTailAfter(&end, unlisted)
}

// startTailAfter creates an empty tail after a truncation.
func (l *Log) startTailAfter(end *span, number uint64) error {
	l.tail.lastTerm = l.head.term
	if n := len(l.terms); n > 0 {
		l.tail.lastTerm = l.terms[n-1].term
	}
	seg, err := l.createSegment(number, end.last+1, end.next)
	if err != nil {
		return err
	}
	l.setTail(seg)
	l.keepAborted()
	return nil
}

// moveBackRecoveryPoint waits until the journal has moved the recovery point back, and all earlier requests are
// complete.
func (l *Log) moveBackRecoveryPoint(back position) error {
	more := syncRequest{pos: back, hasPos: true, truncating: true, files: l.unsyncedFiles}
	if l.unsyncedTail != nil {
		more.files = append(more.files, l.unsyncedTail)
	}
	l.unsyncedFiles, l.unsyncedTail = nil, nil
	l.dropCopy()
	return l.store.syncer.requestAndWait(l.syncs, more)
}

// removeTruncated deletes segments that were truncated as a whole. Readers must not find them from now on.
func (l *Log) removeTruncated(removed []span) {
	for i := range removed {
		removed[i].seg.valid.Store(0)
	}
	l.store.runInBackground(func() { l.deleteSegments(removed) })
}

// replaceCutSegment replaces a segment of which only the first part belongs to the log now. The file stays as it is.
// Readers of the old segment must see that it was cut.
func (l *Log) replaceCutSegment(keep *spanBuilder, sp *span) {
	keep.seg.valid.Store(keep.end)
	l.store.files.forget(keep.seg)
	l.store.indexes.forget(keep.seg)
	sum := summarize(sp, l.terms)
	if err := writeSidecar(l.store.disk, sp.seg, keep.points, &sum); err != nil {
		l.store.log.Warn().Err(err).Str("log", l.name).
			Msg("could not write the index of a segment that was cut; it is scanned when it is read")
	}
	l.store.indexes.put(sp.seg, keep.points)
}
