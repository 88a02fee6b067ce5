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
	*survey
	to       string // "" while the log is only examined
	manifest logManifest
	found    logFiles
	// faulty has the files with a fault in or after them, and the offset after each, as far as a corrupt header tells.
	faulty map[*part]int64

	damage []Damage
	lost   []LostEntries
	files  []span
	terms  []termStart
}

// fileSalvage is a file of a log of which the intact entries are kept.
type fileSalvage struct {
	*salvage
	*part
	g   spanBuilder
	out *bufio.Writer // nil while the file is only examined
	// later has the files after this one.
	later []*part
}

func (s *salvage) addFault(f fault) {
	if f.missing != 0 {
		f.Damage = Damage{File: segmentPath(s.dir, f.missing), FirstIndex: f.FirstIndex,
			Reason: fmt.Sprintf("entries from %d on are missing, and those up to %d were durable", f.FirstIndex, s.point.last)}
	}
	p := s.parts[len(s.parts)-1]
	s.damage, s.faulty[p] = append(s.damage, f.Damage), max(s.faulty[p], f.nextOffset)
}

// addFile adds a file to the repaired log. One that is intact is linked.
func (s *salvage) addFile(p *part, later []*part) error {
	if _, faulty := s.faulty[p]; !faulty {
		if p.last < p.seg.first { // it has no entries
			return nil
		}
		s.files, s.terms = append(s.files, p.span), appendTerms(s.terms, p.termStarts...)
		if s.to == "" {
			return nil
		}
		return errors.Join(s.link(p.seg.name()), s.link(p.seg.name()+indexSuffix))
	}
	seg := newSegment(s.to, p.seg.number, p.seg.first, p.seg.base, p.seg.createdAt())
	seg.rewritten = p.seg.rewritten
	if n := len(s.files); n > 0 {
		seg.first, seg.base = s.files[n-1].last+1, s.files[n-1].next
	}
	r := &fileSalvage{salvage: s, part: p, g: newSpanBuilder(seg, 0), later: later}
	build := r.write
	if s.to == "" {
		build = r.build
	}
	if err := build(); err != nil || r.g.last < seg.first {
		return err
	}
	r.g.points, r.g.recent = nil, nil
	s.files = append(s.files, r.g.span)
	return nil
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
	if err := r.build(); err != nil {
		return err
	}
	r.g.seg.sum.Store(r.g.checksum())
	sum := r.g.summary(termsOf(r.g.points))
	return errors.Join(r.out.Flush(), r.disk.Sync(f), os.Rename(tmp, r.g.seg.path()), writeSidecar(r.disk, r.g.seg, r.g.points, &sum))
}

// build adds the whole entries of the file, and fills the gaps between and after them.
func (r *fileSalvage) build() error {
	for _, x := range r.whole {
		if err := r.keep(x); err != nil {
			return err
		}
	}
	last, next, known := r.findEnd()
	if r.seg.rewritten {
		if n := len(r.whole); n == 0 || r.whole[n-1].to < r.end {
			r.loseCompacted(next)
		}
		r.g.last, r.g.next = last, next
	}
	if last <= r.g.last {
		return nil
	}
	if err := r.fill(last, next); err != nil {
		return err
	}
	r.lost[len(r.lost)-1].EndMissing = !known
	return nil
}

// findEnd returns the index of the file's last entry and the offset after it. Unless that is known, there may have been further records.
func (r *fileSalvage) findEnd() (last uint64, next int64, known bool) {
	if r.listed {
		return r.last, r.next, true
	}
	next = max(r.g.next, r.faulty[r.part])
	if len(r.later) > 0 {
		following := r.later[0]
		if len(following.whole) > 0 && following.whole[0].from == 0 {
			next = following.seg.base
		}
		return following.seg.first - 1, next, true
	}
	if sum, ok := readSummary(r.seg); ok && sum.end == r.end {
		return max(sum.last, r.file.last), max(r.g.next, sum.next), sum.last >= r.file.last
	}
	return r.file.last, next, false
}

// keep adds whole entries.
func (r *fileSalvage) keep(x extent) error {
	f, err := os.Open(r.seg.path())
	if err != nil {
		return err
	}
	defer f.Close()
	for sc, index := newScanner(r.disk, f, x.from, x.to), x.index; sc.pos < x.to; index++ {
		e, header, err := sc.next()
		if err == nil {
			err = r.fill(index-1, header.BaseOffset())
		}
		if err != nil {
			return err
		}
		if r.seg.rewritten && e.pos == x.from && e.pos > 0 {
			r.loseCompacted(header.BaseOffset())
		}
		r.add(header, e.size)
	}
	if r.out != nil {
		_, err = io.Copy(r.out, io.NewSectionReader(f, x.from, x.to-x.from))
	}
	return err
}

// loseCompacted notes that a rewritten file has lost its records between those that were kept so far and the offset next.
func (r *fileSalvage) loseCompacted(next int64) {
	r.lost = append(r.lost, LostEntries{FirstIndex: r.seg.first, LastIndex: r.last, FirstOffset: r.g.next, NextOffset: next,
		Compacted: true})
}

func (r *fileSalvage) add(header Frame, size int64) {
	r.g.add(header, size)
	if !r.listed {
		r.terms = appendTerms(r.terms, termStart{header.Term(), r.g.last, header.BaseOffset()})
	}
}

// fill adds entries without records up to the index last. They cover the offsets before next. The entries of a rewritten
// file may have gaps between them.
func (r *fileSalvage) fill(last uint64, next int64) error {
	g := &r.g
	if last <= g.last && next == g.next || r.seg.rewritten {
		return nil
	}
	if last <= g.last || next < g.next {
		return fmt.Errorf("entry %d begins at offset %d, and the previous one ends at %d", last+1, next, g.next)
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
