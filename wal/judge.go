package wal

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"
)

// judge decides what is whole, torn, corrupt or left over in the files of a log, by the rules in doc.go. It changes nothing. Its users
// differ in how much they have it read, and in what they do about a fault: recovery, and the survey for inspections and repairs.
type judge struct {
	dir string
	// point is the position up to which the log is known to have been durable. It is zero if there is none.
	point position
	// file is what has been judged of the current file.
	file *spanBuilder
	// offsetUnknown is set after a fault. The next entry may then begin at any offset.
	offsetUnknown bool

	// endsAt reports whether the log is taken to end at a fault, whose To is not known yet. Otherwise the fault is passed to report, and
	// the judge continues after it.
	endsAt func(fault) bool
	report func(fault)
}

// fault is a part of a log that is not whole.
type fault struct {
	Damage
	// torn means that nothing from here on was durable, so a crash explains the fault. Otherwise it is corruption.
	torn bool
	// invalid is the scanner's error, if that has found the fault.
	invalid error
	// nextOffset is what the header of a bad entry claims, if the entry ends with its file.
	nextOffset int64
	// missing is the number of the file that should come next, if entries are missing after a file. following is that of the file that
	// comes instead, or 0 at the end of the log.
	missing, following uint64
}

// wasDurable reports whether the entry at index is known to have been durable.
func (j *judge) wasDurable(index uint64) bool { return j.point.last >= index }

// durableEnd returns the position up to which a file of size bytes is known to have been durable.
func (j *judge) durableEnd(number uint64, size int64) int64 {
	switch {
	case number > j.point.file:
		return 0
	case number == j.point.file:
		return j.point.pos
	}
	return size
}

// withoutManifest reports an unreadable manifest, and returns that of a new log. Whatever was removed from the log then shows as a gap:
// only the manifest tells it from what is lost.
func (j *judge) withoutManifest(cause error) logManifest {
	j.report(fault{Damage: manifestDamage(j.dir, cause)})
	return logManifest{head: logHead{first: 1}, unlisted: 1}
}

func manifestDamage(dir string, cause error) Damage {
	return Damage{File: filepath.Join(dir, manifestFileName), FirstIndex: 1, Reason: cause.Error()}
}

// checkStates returns the damage that LoadState would find, once all segments are judged.
func (j *judge) checkStates(m *logManifest, files *logFiles) []Damage {
	found, _ := findState(j.dir, files.states, files.stateMark, j.file.last)
	if !found.leavesGap(m.head.first) {
		return nil
	}
	if now, err := listLog(j.dir); err != nil || !slices.Equal(now.states, files.states) { // a running node has saved another one
		return nil
	}
	return []Damage{found.damage(j.dir, m.head.first)}
}

// checkSize checks that a file of size bytes is as long as the manifest lists it. firstLost returns the first index that it may lack.
func (j *judge) checkSize(listed *span, size int64, firstLost func() uint64) {
	if size < listed.end {
		j.report(fault{Damage: Damage{File: listed.seg.path(), From: size, To: listed.end, FirstIndex: firstLost(),
			Reason: fmt.Sprintf("the file has %d bytes, and the manifest lists %d", size, listed.end)}})
	}
}

// passListed continues after the files that the manifest lists. They were durable when it was written.
func (j *judge) passListed(m *logManifest, now time.Time) {
	first, base, lastTerm := m.head.first, m.head.offset, m.head.term
	if n := len(m.files); n > 0 {
		end := &m.files[n-1]
		first, base, j.offsetUnknown = end.last+1, end.next, false
		if p := (position{end.seg.number, end.end, end.last}); j.point.before(p) {
			j.point = p
		}
	}
	if n := len(m.terms); n > 0 {
		lastTerm = m.terms[n-1].term
	}
	*j.file = newSpanBuilder(newSegment(j.dir, m.unlisted, first, base, now), lastTerm)
}

// splitAt splits the segments at the first number that the manifest doesn't list. Older ones are listed, or else left over.
func (f *logFiles) splitAt(number uint64) (older, unlisted []uint64) {
	i, _ := slices.BinarySearch(f.segments, number)
	return f.segments[:i], f.segments[i:]
}

// checkUnlisted goes through the files after passListed, and checks that each starts where the previous one ends, and that the last
// one reaches the recovery point. It returns those that are left over after the end of the log.
//
// read fills j.file with a file that begins with the entry at first, and reports whether the log ends in it. next is the number of the
// next file, or 0 for the last one.
func (j *judge) checkUnlisted(list []uint64, read func(number, first, next uint64) (ends bool, err error)) (leftOver []uint64, _ error) {
	g, want := j.file, j.file.seg.number
	for i, number := range list {
		next, first := uint64(0), g.last+1
		if i+1 < len(list) {
			next = list[i+1]
		}
		if number != want {
			gap := fault{torn: !j.wasDurable(min(number, first)), missing: want, following: number}
			gap.Damage = Damage{File: segmentPath(j.dir, first), FirstIndex: first,
				Reason: fmt.Sprintf("entries from %d on are missing: the next file is %d", first, number)}
			if j.endsAt(gap) {
				return list[i:], nil
			}
			j.report(gap)
			first, j.offsetUnknown = number, true
		}
		if ends, err := read(number, first, next); ends || err != nil {
			return list[i+1:], err
		}
		want = nextNumber(&g.span)
	}
	if j.wasDurable(g.last + 1) {
		j.report(fault{missing: want, Damage: Damage{File: g.seg.path(), From: g.end, To: g.end, FirstIndex: g.last + 1,
			Reason: fmt.Sprintf("entries up to %d were durable, but the log ends before them", j.point.last)}})
		g.last = j.point.last
	}
	return nil, nil
}

// checkEntries adds the entries that sc has left to j.file, and calls whole for each before that. The file was durable up to the byte
// durable, and next is as in checkUnlisted. It reports whether the log ends at a fault, which is then at j.file.end.
func (j *judge) checkEntries(sc *scanner, points []point, durable int64, next uint64, whole func(entry, Frame) error) (ends bool, _ error) {
	for g := j.file; ; {
		e, header, invalid := sc.next()
		err := invalid
		if err == nil && !g.seg.rewritten {
			err = j.checkFollows(header)
		}
		if err == nil {
			if err := whole(e, header); err != nil {
				return false, err
			}
			g.add(header, e.size)
			continue
		}
		if errors.Is(err, io.EOF) || j.isUnused(sc, e.pos, durable, next) {
			return false, nil
		}
		bad := fault{Damage: damageAt(g.seg, e.pos, sc.end, g.last+1, err), invalid: invalid}
		bad.torn = e.pos >= durable && !errors.As(err, new(*readError))
		if j.endsAt(bad) {
			return true, nil
		}
		if header != nil && e.pos+e.size == sc.end {
			bad.nextOffset = header.NextOffset()
		}
		to, index, found := sc.findValid(e, header, points, bad.FirstIndex)
		bad.To, sc.pos = to, to
		if !found {
			j.skipRest(bad, next)
			return false, nil
		}
		j.skip(bad, index-1)
	}
}

// checkFollows checks that a frame can follow the previous entries.
func (j *judge) checkFollows(header Frame) error {
	g := j.file
	if j.offsetUnknown {
		if g.end == 0 {
			g.seg.base = header.BaseOffset()
		}
		g.next, j.offsetUnknown = header.BaseOffset(), false
	}
	switch {
	case header.BaseOffset() != g.next:
		return fmt.Errorf("its base offset is %d where %d is next", header.BaseOffset(), g.next)
	case header.Term() < g.lastTerm:
		return fmt.Errorf("its term %d is below the term %d before it", header.Term(), g.lastTerm)
	}
	return nil
}

// isUnused reports whether the file has only preallocated space from pos on (doc.go): zeros, where no entry is missing.
// Either the next file continues after the last entry, or there is none, and nothing from pos on was durable.
func (j *judge) isUnused(sc *scanner, pos, durable int64, next uint64) bool {
	if next == 0 && pos < durable || next != 0 && next != nextNumber(&j.file.span) {
		return false
	}
	return sc.onlyZeros(pos)
}

// checkEmptied checks a file after its entries, and reports whether the log ends at its start. No file is empty when it is sealed. One
// that is has lost its only entry, even if the next file has the number that follows it.
func (j *judge) checkEmptied(next uint64) (ends bool) {
	seg := j.file.seg
	if next == 0 || j.file.end > 0 {
		return false
	}
	empty := fault{Damage: damageAt(seg, 0, 0, seg.first, errors.New("it has no entries")), torn: !j.wasDurable(seg.first)}
	ends = j.endsAt(empty)
	if !ends && next == seg.number+1 { // otherwise it shows as a gap
		j.skip(empty, seg.first)
	}
	return ends
}

// skip reports a fault in the current file, and continues after it. last is the index of its last entry.
func (j *judge) skip(f fault, last uint64) {
	j.report(f)
	g := j.file
	j.offsetUnknown, g.hasSum = true, false
	g.end, g.last, g.sincePoint = f.To, last, pointEvery
}

// skipRest is skip for a fault that hides how many entries the file has.
func (j *judge) skipRest(f fault, next uint64) {
	if next != 0 {
		j.skip(f, next-1)
	} else {
		j.skip(f, max(j.file.last, j.point.last))
	}
}
