package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// recoverByScan reads a file from its last index point within the durable part, and verifies every entry from there on.
func (r *recovery) recoverByScan(f *os.File, size, durable int64, next uint64) (cut bool, err error) {
	g := &r.tail
	points := loadPoints(g.seg)
	sc := newScanner(r.store.disk, f, 0, size)
	kept := r.resumeScan(sc, points, min(durable, size))
	for {
		e, header, err := sc.next()
		if err == nil {
			err = r.checkFollows(header)
		}
		if err == nil {
			r.addEntry(header, e.size)
			continue
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if r.isUnused(sc, e.pos, durable, next) {
			break
		}
		var unreadable *readError
		if e.pos >= durable && !r.hasDamage && !errors.As(err, &unreadable) {
			return true, r.cutTornEnd(f, e.pos, kept)
		}
		if !r.skipDamage(sc, e, header, points, next, err) {
			break
		}
	}
	r.updateSidecar(kept, next)
	return false, nil
}

// resumeScan starts the scan at the last point up to end whose entry matches, and returns the number of points that it
// kept.
func (r *recovery) resumeScan(sc *scanner, points []point, end int64) int {
	g := &r.tail
	if len(points) > 0 && !r.offsetUnknown && points[0].base != g.seg.base {
		points = nil
	}
	for len(points) > 0 {
		p := points[len(points)-1]
		if p.pos <= end && sc.matches(p) {
			break
		}
		points = points[:len(points)-1]
	}
	sc.pos = 0
	if len(points) == 0 {
		return 0
	}
	for _, p := range points {
		r.addTerm(termStart{p.term, p.index, p.base})
	}
	p := points[len(points)-1]
	g.seg.base, r.offsetUnknown = points[0].base, false
	g.end, g.last, g.next, g.maxTS, g.lastTerm = p.pos, p.index-1, p.base, p.maxTS, p.term
	g.points = points[:len(points):len(points)]
	g.hasSum = p.pos == 0
	sc.pos = p.pos
	return len(points)
}

// checkFollows checks that a frame can follow the previous entries.
func (r *recovery) checkFollows(header Frame) error {
	g := &r.tail
	if r.offsetUnknown {
		if g.end == 0 {
			g.seg.base = header.BaseOffset()
		}
		g.next, r.offsetUnknown = header.BaseOffset(), false
	}
	switch {
	case header.BaseOffset() != g.next:
		return fmt.Errorf("its base offset is %d where %d is next", header.BaseOffset(), g.next)
	case header.Term() < g.lastTerm:
		return fmt.Errorf("its term %d is below the term %d before it", header.Term(), g.lastTerm)
	}
	return nil
}

// addEntry adds a valid entry. If the scan was resumed at this entry, its point already exists.
func (r *recovery) addEntry(header Frame, size int64) {
	g := &r.tail
	if n := len(g.points); n > 0 && g.points[n-1].pos == g.end {
		g.points = g.points[:n-1]
		g.sincePoint = pointEvery
	}
	index := g.last + 1
	g.add(header, size)
	r.addTerm(termStart{header.Term(), index, header.BaseOffset()})
}

// isUnused reports whether the file has only preallocated space from pos on (doc.go): zeros, where no entry is missing.
// Either the next file continues after the last entry, or there is none, and nothing from pos on was durable.
func (r *recovery) isUnused(sc *scanner, pos, durable int64, next uint64) bool {
	if next == 0 && pos < durable || next != 0 && next != nextNumber(&r.tail.span) {
		return false
	}
	return sc.onlyZeros(pos)
}

// cutTornEnd removes a torn end: everything from pos on, none of which was durable.
func (r *recovery) cutTornEnd(f *os.File, pos int64, kept int) error {
	r.store.log.Info().Str("log", r.name).Str("file", f.Name()).Int64("at", pos).Msg("cut a torn write off the end of the log")
	if err := r.store.disk.Truncate(f, pos); err != nil {
		return fmt.Errorf("cutting %s at byte %d: %w", f.Name(), pos, err)
	}
	r.updateSidecar(kept, 0)
	return nil
}

// skipDamage records the entry at e, and any unreadable ones after it, as damage. It reports whether the scan can
// continue.
func (r *recovery) skipDamage(sc *scanner, e entry, header Frame, points []point, next uint64, reason error) bool {
	g := &r.tail
	bad := g.last + 1
	to, index, found := sc.findValid(e, header, points, bad)
	r.addDamage(damageAt(g.seg, e.pos, to, bad, reason))
	r.offsetUnknown, g.hasSum = true, false
	g.end, g.sincePoint, sc.pos = to, pointEvery, to
	switch {
	case found:
		g.last = index - 1
	case next != 0:
		g.last = next - 1
	default:
		g.last = max(g.last, r.recoveryPoint.last)
	}
	return found
}

// updateSidecar updates the sidecar. Its first kept points were valid.
func (r *recovery) updateSidecar(kept int, next uint64) {
	g := &r.tail
	if r.hasDamage {
		return
	}
	var err error
	if next != 0 && nextNumber(&g.span) == next {
		sum := g.summary(r.terms)
		err = writeSidecar(r.store.disk, g.seg, g.points, &sum)
		r.store.indexes.put(g.seg, g.points)
		g.points = nil
	} else {
		r.sidecar.keepPoints(kept)
		if err = r.sidecar.trim(); err == nil {
			err = r.sidecar.flush(g.points, nil)
		}
	}
	if err != nil {
		r.store.log.Warn().Err(err).Str("log", r.name).Msg("could not rewrite an index; the next start scans more")
	}
}
