package wal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sort"
)

// A patch writes the bytes that a segment had before it became corrupt, in place. So it needs no space, changes no index or manifest,
// and is right for forks that share the file. If a crash tears it, valid bytes are still valid, and the others fail their checksums.

// EntryRange identifies the entries from First to Last on any replica. Logs that have an entry of Term at the index Anchor, which is not
// below Last, are equal up to there.
type EntryRange struct{ First, Last, Anchor, Term uint64 }

// certainTerm returns the term of an entry, also of one that a fork has inherited. It is 0 if the log lacks the entry, or if recovery had
// to skip entries, among which a term may have begun.
func (l *Log) certainTerm(index uint64) uint64 {
	sp := l.spanOf(index)
	i := sort.Search(len(l.terms), func(i int) bool { return l.terms[i].index > index })
	if sp == nil || i == 0 || l.damage.atRecovery && sp.seg.number >= l.unlisted {
		return 0
	}
	return l.terms[i-1].term
}

// Entries returns the first entries of a range, verified, for the Patch of another replica: at least one, and about maxBytes at most.
func (p *Patcher) Entries(want EntryRange, maxBytes int) ([]byte, error) {
	l := p.log
	sp := l.spanOf(want.First)
	if sp == nil || sp.seg.rewritten || want.Anchor < want.Last || want.Term == 0 || l.certainTerm(want.Anchor) != want.Term {
		return nil, fmt.Errorf("reading entries %+v of %s: they are not in this log", want, l.name)
	}
	points, err := l.store.pointsOf(sp)
	if err != nil {
		return nil, err
	}
	start := point{index: sp.seg.first}
	if len(points) > 0 && points[0].index <= want.First {
		start = pointAtIndex(points, want.First)
	}
	c := cursor{r: l.Reader(), buf: &readBuffer{}, forOwner: true}
	defer c.close()
	if err := c.open(sp, start.pos, maxBytes+pointEvery); err != nil {
		return nil, err
	}
	frames, err := c.collectFrames(start.index, want.First, min(want.Last, sp.last)+1, maxBytes)
	var entries []byte
	for _, f := range frames {
		entries = appendEntry(entries, f)
	}
	return entries, err
}

// Patch durably replaces the first entries of a hole from the last Assess with what Entries has returned for it. The next Assess finds
// what remains. A log whose damage was found by recovery has to be opened again before it can be written.
func (p *Patcher) Patch(h *Hole, entries []byte) error {
	end, err := h.checkPatch(entries)
	if err == nil {
		err = p.log.store.overwrite(h.seg, entries, h.from)
	}
	if err != nil {
		return fmt.Errorf("patching %s from entry %d on: %w", h.seg.path(), h.First, err)
	}
	if p.patched == nil {
		p.patched = map[*segment]point{}
	}
	p.patched[h.seg] = end
	rest := h.damage
	rest.From, rest.To, rest.FirstIndex = end.pos, max(rest.To, end.pos), end.index
	p.replaceDamage(h.damage, rest)
	return nil
}

// checkPatch verifies that entries fit into the start of the hole, and returns where they end.
func (h *Hole) checkPatch(entries []byte) (point, error) {
	at := point{index: h.First, pos: h.from, base: h.Offset}
	for len(entries) > 0 {
		size, n, err := entryLength(entries)
		if err != nil || n+size > len(entries) {
			return at, ErrRefused
		}
		f := Frame(entries[n : n+size])
		otherTerm := f.Term() > h.Term || at.index == h.Anchor && f.Term() != h.Term
		if f.Check() != nil || f.BaseOffset() != at.base || otherTerm || !bytes.HasPrefix(f[4:], h.sum) {
			return at, ErrRefused
		}
		at, entries = point{index: at.index + 1, pos: at.pos + int64(n+size), base: f.NextOffset()}, entries[n+size:]
	}
	part, all := h.from < at.pos && at.pos < h.to && at.index <= h.Last, at.pos == h.to && at.index == h.Last+1
	if !part && !all {
		return at, ErrRefused
	}
	return at, nil
}

// overwrite writes to a segment, whose file may be too short or missing, and syncs it.
func (s *Store) overwrite(seg *segment, p []byte, pos int64) error {
	grows := pos + int64(len(p))
	if info, err := os.Stat(seg.path()); err == nil {
		grows -= info.Size()
	}
	if err := s.checkFits(grows, s.space.reserve); err != nil {
		return err
	}
	f, err := os.OpenFile(seg.path(), os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := s.disk.WriteAt(f, p, pos); err != nil {
		return err
	}
	s.files.forget(seg) // readers may have a deleted file open
	return errors.Join(s.disk.Sync(f), syncDir(s.disk, seg.dir))
}
