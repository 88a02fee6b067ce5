package wal

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// corruptFile, in the directory of a log, has a line "SEGMENT BYTE" for each place that is known to be corrupt. It is a hint: each place
// is verified when it is read, and earlier releases ignore the file.
const corruptFile = "corrupt"

// holeSearch is how many bytes after a reported place are searched for the start of a hole, and after that for its end.
const holeSearch = 4 << 20

// Patcher finds the entries that the damage of an open log affects, and replaces them with those of another replica (patch.go). It
// belongs to the log's owner.
type Patcher struct {
	log   *Log
	holes map[Damage]*Hole // what was found at each place; nil if its entries are valid
	// patched has the files that were written to, and where the last patch of each has ended.
	patched map[*segment]point
	stored  string // the content of corruptFile
	failing bool   // the last attempt to write it has failed, which was logged
}

// Hole is a run of entries in one segment that begins with a corrupt one.
type Hole struct {
	EntryRange
	// Offset is that of its first record, and FileEnd the one after the segment.
	Offset, FileEnd int64

	damage   Damage
	seg      *segment
	from, to int64 // bytes
	cause    error
	// sum, if it is set, is the checksum that the first entry must have.
	sum []byte
}

// Corruption describes all known damage of a log.
type Corruption struct {
	// Holes can be patched. A log with a compacted segment has none.
	Holes []*Hole
	// Last is the index of the last entry that is affected.
	Last uint64
	// Structural is set if more than the content of entries is in doubt, or the log can't be written.
	Structural bool
}

// Patcher returns the log's patcher, and restores the damage that an earlier one knew of. Call it once.
func (l *Log) Patcher() *Patcher {
	p := &Patcher{log: l}
	text, _ := os.ReadFile(filepath.Join(l.dir, corruptFile)) // without it, the damage has to be found again
	p.stored = string(text)
	for line := range strings.Lines(p.stored) {
		var d Damage
		if _, err := fmt.Sscan(line, &d.File, &d.From); err != nil {
			continue
		}
		d.File = filepath.Join(l.dir, d.File)
		if sp := l.spanIn(d.File); sp != nil {
			if h := p.findHole(sp, d); h != nil {
				_ = l.damage.add(damageAt(sp.seg, h.from, sp.end, h.First, h.cause))
			}
		}
	}
	if len(l.Damage()) == 0 {
		p.store("")
	}
	return p
}

// Patched reports whether any entries were replaced.
func (p *Patcher) Patched() bool { return len(p.patched) > 0 }

// Assess describes the known damage, and records it durably. It forgets damage that was patched, or has left the log.
func (p *Patcher) Assess() Corruption {
	l := p.log
	found := Corruption{Structural: l.damage.atRecovery}
	var places strings.Builder
	for _, d := range l.Damage() {
		sp := l.spanIn(d.File)
		h := p.holeAt(sp, d)
		switch {
		case h == nil && p.isResolved(sp, d):
			p.replaceDamage(d)
		case sp == nil:
			found.Structural = true
		case h == nil: // a reader has rejected entries whose checksums match
			found.Last = max(found.Last, sp.last)
		default:
			fmt.Fprintln(&places, sp.seg.name(), h.from)
			found.Last = max(found.Last, h.Last)
			if h.Term != 0 && !slices.ContainsFunc(l.sealed, func(s span) bool { return s.seg.rewritten }) {
				found.Holes = append(found.Holes, h)
			}
		}
	}
	p.store(places.String())
	return found
}

// isResolved reports whether there is an explanation why no entry is corrupt at a place. sp is nil if the file is no segment of the log.
func (p *Patcher) isResolved(sp *span, d Damage) bool {
	atRecovery := p.log.damage.atRecovery
	if sp == nil {
		number, _, _ := strings.Cut(filepath.Base(d.File), "-")
		_, wasSegment := parseName(number, "")
		return wasSegment && filepath.Ext(d.File) == "" && !atRecovery
	}
	if _, patched := p.patched[sp.seg]; patched || atRecovery {
		return patched
	}
	info, err := os.Stat(d.File)
	return d.From >= sp.end || err == nil && isShared(info) // it was truncated, or patched through a fork
}

// replaceDamage removes an element of the log's list, and adds what remains of it.
func (p *Patcher) replaceDamage(old Damage, rest ...Damage) {
	maps.DeleteFunc(p.holes, func(d Damage, _ *Hole) bool { return d.File == old.File })
	list := p.log.damage
	list.mu.Lock()
	defer list.mu.Unlock()
	list.found = append(slices.DeleteFunc(list.found, func(d Damage) bool { return d == old }), rest...)
}

func (p *Patcher) store(places string) {
	if places == p.stored {
		return
	}
	l := p.log
	var err error
	if path := filepath.Join(l.dir, corruptFile); places == "" {
		err = ignoreMissing(os.Remove(path))
	} else {
		l.SyncLater(new(l.state)) // ends the journal's record of an idle log, which the next start would not open
		err = replaceFile(l.store.disk, path, []byte(places), l.dir)
	}
	switch {
	case ignoreMissing(err) == nil: // every recovery finds a missing directory by itself
		p.stored, p.failing = places, false
	case !p.failing:
		p.failing = true
		l.store.log.Warn().Err(err).Str("log", l.name).Msg("could not record where the log is corrupt; it is tried again")
	}
}

// spanIn returns the span of a file, or nil.
func (l *Log) spanIn(path string) *span {
	for r, i := l.Reader(), 0; i < r.spanCount(); i++ {
		if sp := r.span(i); sp.seg.name() == filepath.Base(path) {
			return sp
		}
	}
	return nil
}

// holeAt is findHole with a cache.
func (p *Patcher) holeAt(sp *span, d Damage) *Hole {
	if sp == nil {
		return nil
	}
	h, known := p.holes[d]
	if !known || h != nil && h.seg != sp.seg { // TruncateBack replaces the segment
		h = p.findHole(sp, d)
		if p.holes == nil {
			p.holes = map[Damage]*Hole{}
		}
		p.holes[d] = h
	}
	return h
}

// findHole returns the first hole near a place, or nil. Readers report where their read began, and don't know the entry's index.
func (p *Patcher) findHole(sp *span, d Damage) *Hole {
	h := &Hole{damage: d, seg: sp.seg, to: sp.end, Offset: sp.seg.base, FileEnd: sp.next}
	h.First, h.Last = sp.seg.first, sp.last
	_ = p.log.writer.flush() // a failure stops the store
	f, err := openWithRetry(sp.seg.path(), os.O_RDONLY)
	if err != nil {
		h.cause = err
		p.identify(h, sp, nil)
		return h
	}
	defer f.Close()
	points := sp.points
	if points == nil {
		points = loadPoints(sp.seg)
	}
	for _, at := range append(slices.Clip(points), p.patched[sp.seg]) {
		if h.from < at.pos && at.pos <= d.From {
			h.First, h.from, h.Offset = at.index, at.pos, at.base
		}
	}
	sc := newScanner(p.log.store.disk, f, h.from, sp.end)
	bad, header := h.skipValid(sc, min(sp.end, d.From+holeSearch))
	if h.cause == nil {
		return nil
	}
	if sp.seg.rewritten {
		return h
	}
	near := slices.DeleteFunc(slices.Clone(points), func(at point) bool { return at.pos > h.from+holeSearch })
	var following Frame
	if to, index, found := sc.findValid(bad, header, near, h.First); found && to < sp.end {
		h.to, h.Last, following = to, index-1, sc.header[:]
	}
	p.identify(h, sp, following)
	if h.Term == 0 && header != nil && h.First == h.Last && p.log.damage.atRecovery {
		// Only the corrupt entry itself has its term. A valid entry with the same checksum proves that term right.
		h.Anchor, h.Term, h.sum = h.Last, header.Term(), header[4:8]
	}
	return h
}

// skipValid moves the start of h to the first corrupt entry before the byte end, and returns what the scanner knows of that.
func (h *Hole) skipValid(sc *scanner, end int64) (entry, Frame) {
	for h.from < end {
		e, header, err := sc.next()
		if err == nil && !h.seg.rewritten && header.BaseOffset() != h.Offset {
			header, err = nil, errors.New("the entry belongs to another place")
		}
		if err != nil {
			h.cause = err
			return e, slices.Clone(header)
		}
		h.First, h.from, h.Offset = h.First+1, sc.pos, header.NextOffset()
	}
	return entry{}, nil
}

// identify sets the anchor of a hole that can be patched. following is the header of the valid entry after it, or nil.
func (p *Patcher) identify(h *Hole, sp *span, following Frame) {
	if sp.seg == p.log.tail.seg {
		if info, err := os.Stat(sp.seg.path()); err != nil || info.Size() < sp.end {
			return // its writer has another file, or another position
		}
	}
	h.Anchor, h.Term = h.Last, p.log.certainTerm(h.Last)
	if h.Term == 0 && following != nil {
		h.Anchor, h.Term = h.Last+1, following.Term()
	}
}
