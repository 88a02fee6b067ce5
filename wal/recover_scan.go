package wal

import (
	"fmt"
	"os"
)

// recoverByScan reads a file from its last index point within the durable part, and verifies every entry from there on.
func (r *recovery) recoverByScan(f *os.File, size, durable int64, next uint64) (cut bool, err error) {
	g := &r.tail
	points := loadPoints(g.seg)
	sc := newScanner(r.store.disk, f, 0, size)
	kept := r.resumeScan(sc, points, min(durable, size))
	if torn, _ := r.judge.checkEntries(sc, points, durable, next, r.noteEntry); torn { // noteEntry never fails
		return true, r.cutTornEnd(f, g.end, kept)
	}
	if next != 0 || g.needsIndex() || len(r.files.indexes) > 0 {
		r.updateSidecar(kept, next)
	}
	return false, nil
}

// resumeScan starts the scan at the last point up to end whose entry matches, and returns the number of points that it
// kept.
func (r *recovery) resumeScan(sc *scanner, points []point, end int64) int {
	g := &r.tail
	if len(points) > 0 && !r.judge.offsetUnknown && points[0].base != g.seg.base {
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
	g.seg.base, r.judge.offsetUnknown = points[0].base, false
	g.end, g.last, g.next, g.maxTS, g.lastTerm = p.pos, p.index-1, p.base, p.maxTS, p.term
	g.points = points[:len(points):len(points)]
	g.hasSum = p.pos == 0
	sc.pos = p.pos
	return len(points)
}

// noteEntry prepares for a whole entry. If the scan was resumed at this entry, its point already exists.
func (r *recovery) noteEntry(_ entry, header Frame) error {
	g := &r.tail
	if n := len(g.points); n > 0 && g.points[n-1].pos == g.end {
		g.points = g.points[:n-1]
		g.sincePoint = pointEvery
	}
	r.addTerm(termStart{header.Term(), g.last + 1, header.BaseOffset()})
	return nil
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
