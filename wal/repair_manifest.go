package wal

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// manifestRebuild derives a log's manifest from its other files. It is for repairs only: the terms of entries that compaction has removed
// are lost, which is harmless only for a replica that no other one compares its log with.
type manifestRebuild struct {
	*survey
	state savedState
	m     logManifest
}

// foundSegment is a file that may belong to the log. Unless it is rewritten, only its number and first index are known.
type foundSegment struct {
	span
	terms []termStart
}

// rebuildManifest lists the files up to the tail, or up to the first one that is not whole. The rest is left to the judge.
func rebuildManifest(s *survey, files *logFiles, state savedState) (logManifest, error) {
	chain, err := chainSegments(s.dir, files)
	if err != nil {
		return logManifest{}, err
	}
	b := &manifestRebuild{survey: s, state: state}
	m, first := &b.m, chain[0].seg
	if !first.rewritten {
		first.base = state.logStart // unless it has an entry
		b.scan(&chain[0], first.first)
	}
	m.head = logHead{first: first.first, offset: first.base}
	m.unlisted = first.number
	for ; len(chain) > 0; chain = chain[1:] {
		f := &chain[0]
		if !f.seg.rewritten && (len(chain) == 1 || !b.scan(f, chain[1].seg.first-1)) {
			m.unlisted = f.seg.number
			break
		}
		m.files, m.terms, m.unlisted = append(m.files, f.span), appendTerms(m.terms, f.terms...), nextNumber(&f.span)
		if len(chain) > 1 && chain[1].seg.first != f.last+1 {
			chain = chain[1:]
			break
		}
	}
	if slices.ContainsFunc(chain, func(f foundSegment) bool { return f.seg.rewritten }) {
		return *m, fmt.Errorf("file %d is corrupt or missing, too", m.unlisted)
	}
	b.completeHead()
	return *m, m.check()
}

// completeHead sets the first entry that can be read by its index. That is as late as the saved state allows, since the log may be a fork.
func (b *manifestRebuild) completeHead() {
	m := &b.m
	for i := range m.files {
		sp := &m.files[i]
		if sp.seg.rewritten || sp.last <= b.state.index {
			m.head.first = sp.last + 1
		}
		if sp.seg.rewritten {
			m.head.compacting = m.files[len(m.files)-1].next
		}
	}
	if len(m.terms) > 0 {
		m.terms[0].index, m.terms[0].offset = m.firstFile(), m.head.offset
	}
	switch before := termsUpTo(m.terms, m.head.first-1); {
	case m.head.first-1 == b.state.index:
		m.head.term = b.state.term
	case len(before) > 0:
		m.head.term = before[len(before)-1].term
	case m.head.first > 1:
		m.head.term = 1
	}
}

// scan fills f with its entries up to the index last, and reports whether they are whole. Further ones were truncated, or belong to the
// source of a fork.
func (b *manifestRebuild) scan(f *foundSegment, last uint64) bool {
	file, size, modified, err := b.open(f.seg.path())
	if err != nil {
		return false
	}
	defer file.Close()
	g := newSpanBuilder(f.seg, 0)
	for sc := newScanner(b.disk, file, 0, size); g.last < last; {
		e, header, err := sc.next()
		if err != nil {
			return false
		}
		if e.pos == 0 {
			f.seg.base, f.seg.created = header.BaseOffset(), modified.UnixMilli()
		}
		g.add(header, e.size)
	}
	f.seg.sum.Store(g.checksum())
	f.span, f.terms = g.span, termsOf(g.points)
	f.points, f.recent = nil, nil
	return g.end > 0
}

// chainSegments returns the segments in dir, in order, without those that compaction has replaced. Of several with one number, the latest
// covers the most entries, and has the fewest bytes. An earlier one could bring deleted keys back.
func chainSegments(dir string, files *logFiles) (chain []foundSegment, _ error) {
	var all []foundSegment
	for _, number := range files.segments {
		seg := newSegment(dir, number, number, 0, time.Time{})
		seg.first = firstIndexOf(seg)
		all = append(all, foundSegment{span: span{seg: seg}})
	}
	for _, name := range files.rewritten {
		if strings.HasSuffix(name, indexSuffix) {
			continue
		}
		f, err := describeRewritten(dir, name)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b foundSegment) int {
		return cmp.Or(cmp.Compare(a.seg.number, b.seg.number), cmp.Compare(b.last, a.last), cmp.Compare(a.end, b.end))
	})
	for _, f := range all {
		if n := len(chain); n == 0 || f.seg.first > chain[n-1].last {
			chain = append(chain, f)
		}
	}
	if len(chain) == 0 {
		return nil, fmt.Errorf("%s has no segment", dir)
	}
	return chain, nil
}

// describeRewritten reads from its sidecar which indexes and offsets a rewritten segment covers.
func describeRewritten(dir, name string) (foundSegment, error) {
	number, _ := parseName(name[:20], "")
	checksum, _ := strconv.ParseUint(name[21:], 16, 32) // with an invalid name, no sidecar is found
	seg := newSegment(dir, number, number, 0, time.Time{})
	seg.rewritten = true
	seg.sum.Store(uint32(checksum))
	seg.first = firstIndexOf(seg)
	sum, ok := readSummary(seg)
	if !ok {
		return foundSegment{}, fmt.Errorf("%s is corrupt or missing, too", filepath.Join(dir, name+indexSuffix))
	}
	seg.base, seg.created = sum.base, sum.created.UnixMilli()
	return foundSegment{span{seg: seg, end: sum.end, last: sum.last, next: sum.next, maxTS: sum.maxTS}, sum.terms}, nil
}

// firstIndexOf returns the index of a segment's first entry as its sidecar has it, or else the segment's number. They differ after a
// truncation.
func firstIndexOf(seg *segment) uint64 {
	if text, _ := os.ReadFile(seg.indexPath()); len(text) >= pointRecord {
		first := binary.BigEndian.Uint64(text[9:])
		if kind, _, _, ok := nextSidecarRecord(text, first); ok && kind == sidecarPoint {
			return first
		}
	}
	return seg.number
}
