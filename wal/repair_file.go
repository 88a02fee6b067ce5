package wal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/troupe/troupe/wal/record"
)

// salvage is a log of which the intact entries are kept.
type salvage struct {
	disk     replayedDisk
	dir, to  string // to is "" while the log is only examined
	manifest logManifest
	found    logFiles
	point    position // up to which the log was durable
	torn     bool     // the end of the log was found

	damage []Damage
	lost   []LostEntries
	files  []span
	terms  []termStart
}

// fileSalvage is a file of a log of which the intact entries are kept.
type fileSalvage struct {
	*salvage
	part
	g   spanBuilder
	out *bufio.Writer // nil while the file is only examined
	// index is that of the next entry in the file. If it isn't the one after g, the entries in between are lost. lostNext is
	// the offset after the last lost record, as far as a damaged header tells.
	index    uint64
	lostNext int64
}

// file adds a file to the repaired log. One that is intact is linked.
func (s *salvage) file(p part) error {
	if s.torn {
		return nil
	}
	end := span{last: s.manifest.firstFile() - 1, next: s.manifest.head.offset}
	if n := len(s.files); n > 0 {
		end = s.files[n-1]
	}
	if !s.isListed(p) {
		p.seg.first, p.seg.base = end.last+1, end.next
	}
	damages, lost := len(s.damage), len(s.lost)
	r := s.newFile(p, p.seg)
	if err := r.read(); err != nil {
		return err
	}
	switch damaged := len(s.damage) > damages; {
	case r.g.last < r.g.seg.first && !p.seg.rewritten:
		return nil // it has no entries
	case s.to == "":
	case damaged:
		s.damage, s.lost = s.damage[:damages], s.lost[:lost]
		seg := newSegment(s.to, p.seg.number, p.seg.first, p.seg.base, p.seg.createdAt())
		seg.rewritten = p.seg.rewritten
		r = s.newFile(p, seg)
		if err := r.write(); err != nil {
			return err
		}
	default:
		if err := errors.Join(s.link(p.seg.name()), s.link(p.seg.name()+indexSuffix)); err != nil {
			return err
		}
	}
	sp := r.g.span
	sp.points, sp.recent = nil, nil
	s.files = append(s.files, sp)
	return nil
}

func (s *salvage) isListed(p part) bool { return p.seg.number < s.manifest.unlisted }

func (s *salvage) newFile(p part, seg *segment) *fileSalvage {
	return &fileSalvage{salvage: s, part: p, g: newSpanBuilder(seg, 0), index: seg.first}
}

// write writes the repaired file, durably.
func (r *fileSalvage) write() error {
	tmp := segmentPath(r.to, r.seg.number) + tempSuffix
	f, err := os.Create(tmp)
	if err != nil {
		return err
	}
	defer f.Close()
	r.out = bufio.NewWriterSize(f, 256<<10)
	if err := r.read(); err != nil {
		return err
	}
	r.g.seg.sum.Store(r.g.checksum())
	sum := r.g.summary(termsOf(r.g.points))
	return errors.Join(r.out.Flush(), r.disk.Sync(f), os.Rename(tmp, r.g.seg.path()), writeSidecar(r.disk, r.g.seg, r.g.points, &sum))
}

// read adds the intact entries of the file, and fills the gaps between them.
func (r *fileSalvage) read() error {
	f, err := os.Open(r.seg.path())
	if errors.Is(err, os.ErrPermission) { // its entries must not be dropped for that
		return err
	}
	if err != nil {
		r.damage = append(r.damage, Damage{File: r.seg.path(), To: r.end, FirstIndex: r.index, Reason: err.Error()})
		return r.finish(true)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	points, size := loadPoints(r.seg), min(r.end, r.disk.size(f.Name(), info.Size()))
	for sc := newScanner(r.disk, f, 0, size); ; {
		e, header, err := sc.next()
		switch {
		case errors.Is(err, io.EOF) && size < r.end:
			r.damage = append(r.damage, Damage{File: r.seg.path(), From: size, To: r.end, FirstIndex: r.index,
				Reason: fmt.Sprintf("the file has %d bytes, and the manifest lists %d", size, r.end)})
			return r.finish(true)
		case errors.Is(err, io.EOF), err != nil && !r.isListed(r.part) && sc.onlyZeros(e.pos):
			return r.finish(r.findGap())
		case err == nil:
			if err := r.keep(f, e, header); err != nil {
				return err
			}
		case r.isTorn(e, err):
			r.torn = true
			return r.finish(false)
		default:
			to, index, found := sc.findValid(e, header, points, r.index)
			r.damage = append(r.damage, damageAt(r.seg, e.pos, to, r.index, err))
			if !found {
				return r.finish(true)
			}
			if header != nil {
				r.lostNext = header.NextOffset()
			}
			r.index, sc.pos = index, to
		}
	}
}

// findGap reports whether entries are missing after the end of the file, and adds that as damage. If they were never
// durable, the log ends with this file.
func (r *fileSalvage) findGap() bool {
	next := nextNumber(&r.g.span)
	if r.isListed(r.part) || r.following != 0 && r.following <= next && (r.g.end > 0 || r.index <= r.point.last) {
		return false
	}
	if r.index > r.point.last {
		r.torn = true
		return false
	}
	r.damage = append(r.damage, Damage{File: segmentPath(r.dir, next), FirstIndex: r.index,
		Reason: fmt.Sprintf("entries from %d on are missing, and those up to %d were durable", r.index, r.point.last)})
	return true
}

// isTorn reports whether the log ends before e, because what follows was never durable.
func (r *fileSalvage) isTorn(e entry, cause error) bool {
	var unreadable *readError
	if r.isListed(r.part) || errors.As(cause, &unreadable) || r.seg.number < r.point.file {
		return false
	}
	return r.seg.number > r.point.file || e.pos >= r.point.pos
}

// keep adds an intact entry.
func (r *fileSalvage) keep(f *os.File, e entry, header Frame) error {
	if err := r.fill(r.index-1, header.BaseOffset()); err != nil {
		return err
	}
	if r.out != nil {
		if _, err := io.Copy(r.out, io.NewSectionReader(f, e.pos, e.size)); err != nil {
			return err
		}
	}
	r.add(header, e.size)
	r.index++
	return nil
}

func (r *fileSalvage) add(header Frame, size int64) {
	r.g.add(header, size)
	if n := len(r.terms); !r.isListed(r.part) && (n == 0 || r.terms[n-1].term < header.Term()) {
		r.terms = append(r.terms, termStart{header.Term(), r.g.last, header.BaseOffset()})
	}
}

// finish adds what is lost at the end of the file. missing is set if that is everything up to the next file.
func (r *fileSalvage) finish(missing bool) error {
	if missing {
		r.index = max(r.index, r.last+1)
	}
	if r.seg.rewritten {
		r.g.last, r.g.next = r.last, r.next
		return nil
	}
	if r.index-1 == r.g.last {
		return nil
	}
	if err := r.fill(r.index-1, max(r.g.next, r.lostNext, r.next)); err != nil {
		return err
	}
	r.lost[len(r.lost)-1].EndMissing = r.next == 0 && r.following == 0
	return nil
}

// fill adds entries without records up to the index last. They cover the offsets before next. The entries of a rewritten
// file may have gaps between them.
func (r *fileSalvage) fill(last uint64, next int64) error {
	g := &r.g
	if last <= g.last && next == g.next || r.seg.rewritten {
		return nil
	}
	if last <= g.last || next < g.next {
		return fmt.Errorf("entry %d begins at offset %d, and the previous one ends at %d", r.index, next, g.next)
	}
	r.lost = append(r.lost, LostEntries{FirstIndex: g.last + 1, LastIndex: last, FirstOffset: g.next, NextOffset: next})
	for g.last < last {
		f, kind, count := NewFrame(record.HeaderSize), KindEmpty, min(next-g.next, math.MaxInt32)
		term := r.termAt(g.last + 1)
		if count > 0 {
			b := record.Gap(int32(count))
			b.Stamp(g.next, int32(term))
			f, kind = append(f, b...), KindRecords
		}
		f.Seal(kind, term, g.next, uint32(count), -1)
		if r.out != nil {
			if _, err := r.out.Write(append(binary.AppendUvarint(nil, uint64(len(f))), f...)); err != nil {
				return err
			}
		}
		r.add(f, int64(uvarintSize(uint64(len(f)))+len(f)))
	}
	if g.next < next {
		return fmt.Errorf("%d lost entries can't cover the offsets up to %d", last, next)
	}
	return nil
}

// termAt returns the term of a lost entry, or that of the entry before it.
func (r *fileSalvage) termAt(index uint64) uint64 {
	term := r.manifest.head.term
	for _, t := range r.terms {
		if t.index <= index {
			term = t.term
		}
	}
	return term
}
