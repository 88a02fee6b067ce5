package wal

import (
	"errors"
	"os"
	"time"
)

// survey has a judge read every entry of a log that is not open, as it is after the replay.
type survey struct {
	judge
	disk replayedDisk
	// visit is called for each whole entry, if it is set.
	visit func(*os.File, entry) error
	// parts are the files so far.
	parts []*part
}

// part is a file as a survey has found it. Its span is that of the manifest, if it is listed.
type part struct {
	span
	listed     bool
	termStarts []termStart // unless it is listed
	whole      []extent
}

// extent is a range of bytes with whole entries, and the index of the first.
type extent struct {
	from, to int64
	index    uint64
}

// newSurvey returns a survey of the log with a name, which is "" outside of a data directory. The caller completes its judge.
func (p *PendingReplay) newSurvey(dir, name string) *survey {
	point, replayed := p.points[name]
	if !replayed && p.known != nil {
		known, _ := p.known.lookup(name)
		point = known.recoveryPoint
	}
	return &survey{judge: judge{dir: dir, point: point, file: new(spanBuilder)}, disk: p.disks[name]}
}

func (s *survey) run(m *logManifest, files *logFiles) error {
	for _, listed := range m.files {
		*s.file, s.offsetUnknown = newSpanBuilder(listed.seg, 0), false
		if _, err := s.read(&part{span: listed, listed: true}, 0); err != nil {
			return err
		}
	}
	s.passListed(m, time.Time{})
	_, unlisted := files.splitAt(m.unlisted)
	if len(unlisted) == 0 || unlisted[0] != m.unlisted { // a repair needs a file for the entries that are missing here
		s.parts = append(s.parts, &part{span: s.file.span})
	}
	_, err := s.checkUnlisted(unlisted, s.readUnlisted)
	return err
}

func (s *survey) readUnlisted(number, first, next uint64) (ends bool, err error) {
	g, p := s.file, &part{}
	*g = newSpanBuilder(newSegment(s.dir, number, first, g.next, time.Time{}), g.lastTerm)
	ends, err = s.read(p, next)
	ends = ends || err == nil && s.checkEmptied(next)
	p.span, p.termStarts = g.span, termsOf(g.points)
	p.points, p.recent = nil, nil
	return ends, err
}

// read judges the entries of the current file, and adds it to the parts.
func (s *survey) read(p *part, next uint64) (ends bool, _ error) {
	s.parts = append(s.parts, p)
	seg := s.file.seg
	f, size, modified, err := s.open(seg.path())
	if errors.Is(err, os.ErrPermission) { // that says nothing about its entries
		return false, err
	}
	if err != nil {
		s.skipRest(fault{Damage: damageAt(seg, 0, p.end, seg.first, err)}, next)
		return false, nil
	}
	defer f.Close()
	durable, unread := p.end, seg.first
	if p.listed {
		size = min(size, p.end)
	} else {
		durable, seg.created = s.durableEnd(seg.number, size), modified.UnixMilli()
	}
	ends, err = s.checkEntries(newScanner(s.disk, f, 0, size), loadPoints(seg), durable, next, func(e entry, _ Frame) error {
		index := s.file.last + 1
		if n := len(p.whole); n == 0 || p.whole[n-1].to != e.pos {
			p.whole = append(p.whole, extent{from: e.pos, index: index})
		}
		p.whole[len(p.whole)-1].to, unread = e.pos+e.size, index+1
		if s.visit == nil {
			return nil
		}
		return s.visit(f, e)
	})
	if p.listed {
		s.checkSize(&p.span, size, func() uint64 { return unread })
	}
	return ends, err
}

// open opens a segment, and returns its size after the replay.
func (s *survey) open(path string) (f *os.File, size int64, modified time.Time, err error) {
	if f, err = os.Open(path); err != nil {
		return nil, 0, modified, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, modified, err
	}
	return f, s.disk.size(path, info.Size()), info.ModTime(), nil
}
