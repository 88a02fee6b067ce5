package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// A fork is a new log that begins with the records of another one in the same store. The two share files by hard links.
// A shared file is sealed, durable, and wholly committed, so neither log ever writes to it. The manifest of the fork says
// how much of the last one belongs to it.
//
// The entries that a fork begins with can't be read by their index: they include changes of the members of another
// group. Other replicas receive them as files.

// ForkPlan describes the beginning of a fork.
type ForkPlan struct {
	// End is the offset after the last record of the source that belongs to the fork.
	End int64
	// Cut returns the part of a frame before End.
	Cut func(Frame) (Frame, error)
	// After, if it is set, returns a frame of this term that follows the source's records, or nil. A fork without records has none.
	After func(term uint64) Frame
	// State returns the owner's state as of the last entry, which has this index and term.
	State func(last, term uint64) ([]byte, error)
	// Remote is set if the records before End are in object storage. The fork then shares no file.
	Remote *RemoteBeginning
}

// RemoteBeginning describes the last records of a fork whose records are all in object storage.
type RemoteBeginning struct {
	// Term is that of the last record.
	Term uint64
	// Frame is the one that has to be cut, or nil. Aborted are the transactions whose markers are in it.
	Frame   Frame
	Aborted []AbortedTransaction
}

// Base returns the offset at which the files of a fork at end begin.
func (b *RemoteBeginning) Base(end int64) int64 {
	if b.Frame == nil {
		return end
	}
	return b.Frame.BaseOffset()
}

// FileWith returns the index of the last entry in the file that holds the last record before the offset end. sealed
// reports whether that file is sealed. Without such a record, the index is 0.
func (l *Log) FileWith(end int64) (last uint64, sealed bool) {
	if l.tail.seg.base < end && l.tail.end > 0 {
		return l.tail.last, false
	}
	for i := len(l.sealed) - 1; i >= 0; i-- {
		if sp := &l.sealed[i]; sp.seg.base < end {
			return sp.last, true
		}
	}
	return 0, true
}

// Fork creates a log with the records of an offer, and returns the index and the term of its last entry. These depend on
// the source's records only, so they are the same on each of its replicas. The offer must end with a sealed file that is
// durable. If Fork fails, there is no new log.
func (s *Store) Fork(name string, from *Offer, p ForkPlan) (last, term uint64, err error) {
	staged := name + forkSuffix
	if err := s.Discard(staged); err != nil {
		return 0, 0, err
	}
	f := &fork{store: s, source: from, plan: p, dir: s.incomingPath(staged), m: Manifest{First: from.First, Base: from.Base},
		linked: map[uint64]summary{}}
	err = f.linkFiles()
	if err == nil {
		err = f.complete()
	}
	if err == nil {
		err = f.install(name, 0)
	}
	if err != nil {
		return 0, 0, errors.Join(fmt.Errorf("forking %s: %w", from.log.name, err), s.Discard(staged))
	}
	return f.m.Last, f.m.Term, nil
}

// fork is a fork that is being made. Its files are collected like those that another replica sends.
type fork struct {
	store  *Store
	source *Offer
	plan   ForkPlan
	dir    string
	m      Manifest
	terms  []termStart
	// linked has the summaries of the linked files, by their first entries.
	linked map[uint64]summary
	cut    []byte // the entry with the last records, if only the first part of it belongs to the fork
	after  []byte // the entry of ForkPlan.After
}

// linkFiles links the files with records before the end.
func (f *fork) linkFiles() error {
	if err := os.MkdirAll(f.dir, 0o750); err != nil {
		return err
	}
	if f.plan.Remote != nil {
		return f.beginRemote(f.plan.Remote)
	}
	for i := range f.source.Files {
		file, old := f.source.Files[i], f.source.segments[i]
		if f.source.base(i) >= f.plan.End {
			return nil
		}
		seg := newSegment(f.dir, file.First, file.First, f.source.base(i), file.Created)
		seg.rewritten = file.Rewritten
		seg.sum.Store(file.Sum)
		var err error
		sum, ok := readSummary(old)
		if ok && sum.end == file.Bytes && (file.Next < f.plan.End || file.Rewritten && file.Next == f.plan.End) {
			err = os.Link(old.indexPath(), seg.indexPath())
		} else {
			sum, err = f.indexPart(old, seg, &file)
		}
		if err != nil || file.Last < file.First { // even its first entry is cut
			return err
		}
		if err := os.Link(old.path(), seg.path()); err != nil {
			return err
		}
		f.m.Files = append(f.m.Files, file)
		if len(sum.terms) > 0 {
			f.linked[file.First] = sum
		}
		f.terms = appendTerms(f.terms, sum.terms...)
	}
	return nil
}

// beginRemote continues as if the source had dropped its only entry.
func (f *fork) beginRemote(b *RemoteBeginning) error {
	f.m = Manifest{First: 2, Base: b.Base(f.plan.End)}
	f.source = &Offer{state: appendAborted(nil, b.Aborted), Manifest: Manifest{PrevTerm: b.Term, Aborted: int64(len(b.Aborted)),
		Compacted: f.source.Compacted, Compacting: f.source.Compacting}}
	if b.Frame == nil {
		return nil
	}
	frame, err := f.plan.Cut(b.Frame)
	f.cut = entryOf(frame)
	return err
}

// indexPart writes the index of a file that has none, or of the last one. The fork ends with the last record before its
// end, even if entries without records follow, since these may be in another file on another replica.
func (f *fork) indexPart(old, seg *segment, file *ManifestFile) (summary, error) {
	if file.Rewritten && file.Next > f.plan.End {
		return summary{}, fmt.Errorf("the records around offset %d were compacted: %w", f.plan.End, ErrCompacted)
	}
	sp := span{seg: old, end: file.Bytes, last: file.Last, next: file.Next}
	points, err := f.store.pointsOf(&sp)
	if err != nil {
		return summary{}, err
	}
	at := pointAtOffset(points, min(file.Next, f.plan.End)-1)
	g := spanBuilder{span: span{seg: old, end: at.pos, last: at.index - 1, next: at.base, maxTS: at.maxTS}, lastTerm: at.term}
	g.points = slices.Clone(points[:1+pointNumber(points, at)])
	if err := f.scan(&g, file.Bytes); err != nil {
		return summary{}, err
	}
	if n := len(g.points) - 1; g.points[n].pos >= g.end {
		g.points = g.points[:n]
	}
	if g.end < file.Bytes {
		file.Bytes, file.Last, file.Next, file.Sum = g.end, g.last, g.next, 0
	}
	g.last, g.next = file.Last, file.Next
	sum := summarize(&g.span, termsOf(g.points))
	sum.sum = file.Sum
	return sum, writeSidecar(f.store.disk, seg, g.points, &sum)
}

// scan adds the entries of a file that belong to the fork as a whole. Of the next one, it keeps the part before the end.
func (f *fork) scan(g *spanBuilder, size int64) error {
	file, err := os.Open(g.seg.path())
	if err != nil {
		return err
	}
	defer file.Close()
	for sc := newScanner(f.store.disk, file, g.end, size); g.end < size && g.next < f.plan.End; {
		e, header, err := sc.next()
		if err != nil {
			return f.source.log.damage.add(damageAt(g.seg, e.pos, size, g.last+1, err))
		}
		if header.NextOffset() > f.plan.End {
			return f.cutEntry(file, e)
		}
		g.add(header, e.size)
	}
	return nil
}

func (f *fork) cutEntry(file *os.File, e entry) error {
	raw := make([]byte, e.size)
	if _, err := f.store.disk.ReadAt(file, raw, e.pos); err != nil {
		return err
	}
	_, n, err := entryLength(raw)
	if err != nil {
		return err
	}
	frame, err := f.plan.Cut(Frame(raw[n:]))
	if err != nil {
		return err
	}
	f.cut = entryOf(frame)
	return nil
}

func entryOf(f Frame) []byte { return appendEntry(nil, f) }

// addFile adds a file of one entry, which ends before the offset next.
func (f *fork) addFile(entry []byte, next int64) {
	m := &f.m
	m.Last++
	m.Files = append(m.Files, ManifestFile{First: m.Last, Bytes: int64(len(entry)), Last: m.Last, Next: next, Created: f.store.opts.Now()})
}

// complete adds what the linked files don't have: the last entry if it was cut, what follows it, and the description of the log.
func (f *fork) complete() error {
	m := &f.m
	m.Last, m.Term = m.First-1, f.source.PrevTerm
	if n := len(m.Files); n > 0 {
		m.Last = m.Files[n-1].Last
	}
	if f.cut != nil {
		_, n, _ := entryLength(f.cut)
		frame := Frame(f.cut[n:])
		f.terms = appendTerms(f.terms, []termStart{{frame.Term(), m.Last + 1, frame.BaseOffset()}}...)
		f.addFile(f.cut, frame.NextOffset())
	}
	hasRecords := len(m.Files) > 0 || f.plan.Remote != nil
	if !hasRecords { // the fork begins at their end
		*m = Manifest{First: 2, Last: 1, Term: 1, Base: f.plan.End}
	}
	if f.source.Terms != nil {
		f.terms = termsUpTo(f.source.Terms, m.Last)
	}
	if n := len(f.terms); n > 0 && len(m.Files) > 0 {
		m.Term = f.terms[n-1].term
	}
	if f.plan.After != nil && hasRecords {
		if frame := f.plan.After(m.Term); frame != nil {
			f.after = entryOf(frame)
			f.terms = appendTerms(f.terms, termStart{m.Term, m.Last + 1, frame.BaseOffset()})
			f.addFile(f.after, frame.NextOffset())
		}
	}
	m.IndexedFrom, m.PrevTerm, m.Terms = m.Last+1, m.Term, f.terms
	m.Compacted, m.Compacting = min(f.source.Compacted, f.plan.End), min(f.source.Compacting, f.plan.End)
	return nil
}

// install puts the log in place, as if another replica had sent it.
func (f *fork) install(name string, firstTerm uint64) error {
	state, err := f.state()
	if err != nil {
		return err
	}
	f.m.StateBytes, f.m.StateSum = int64(len(state)), crc32.Checksum(state, castagnoli)
	in, err := f.store.receive(name+forkSuffix, f.m, f.linked)
	if err != nil {
		return err
	}
	defer in.Close()
	for _, rest := range [][]byte{f.cut, f.after, state} {
		if len(rest) == 0 {
			continue
		}
		if err := in.Write(rest); err != nil {
			return err
		}
	}
	if err := in.Seal(); err != nil {
		return err
	}
	return f.store.Install(name, f.m, HardState{Term: max(f.m.Term, firstTerm), Commit: f.m.Last})
}

// state returns the aborted transactions that end before the fork does, and the owner's state.
func (f *fork) state() ([]byte, error) {
	aborted, err := parseAborted(f.source.state[:f.source.Aborted*abortedSize])
	if err != nil {
		return nil, err
	}
	n, _ := slices.BinarySearchFunc(aborted, f.plan.End, byLastOffset)
	own, err := f.plan.State(f.m.Last, f.m.Term)
	if err != nil {
		return nil, err
	}
	f.m.Aborted = int64(n)
	return append(appendAborted(nil, aborted[:n]), own...), nil
}

// discardForks deletes what a crash has left of forks that were not complete.
func (s *Store) discardForks(incoming []os.DirEntry) error {
	for _, e := range incoming {
		if strings.HasSuffix(e.Name(), forkSuffix) {
			if err := os.RemoveAll(filepath.Join(s.opts.Dir, incomingDir, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// isShared reports whether other logs have the same file. Such a file must not be written to, nor cut.
func isShared(info os.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && st.Nlink > 1
}

// unshare removes this log's name of a file that other logs have, too, so that the file can be written anew.
func unshare(path string) error {
	info, err := os.Lstat(path)
	if err != nil || !isShared(info) {
		return ignoreMissing(err)
	}
	return errors.Join(os.Remove(path), ignoreMissing(os.Remove(filepath.Clean(path)+indexSuffix)))
}
