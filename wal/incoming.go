package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
)

// Incoming collects the files of a log that another replica offers, until they are complete and replace the local log
// (install.go). The data has to be written in order; At returns what is next. A complete file is verified, entry by
// entry, and made durable before the next one starts. If a crash leaves an incomplete file, it is verified when the
// transfer continues. Incoming is not safe for concurrent use.
type Incoming struct {
	store *Store
	name  string
	dir   string
	m     Manifest

	i     int   // the current file; len(m.Files) for the state, and greater if everything is complete
	off   int64 // bytes of it received so far
	term  uint64
	file  *os.File
	state []byte
	// known has the summaries of complete files that are known already, by their first entries.
	known map[uint64]summary
	// shrinks is set if the files are much smaller than the log that they replace. They may use most of the disk's reserve then,
	// since that is how a full follower of a tiered partition gets room.
	shrinks bool
}

// ErrRefused means that the received data doesn't match the manifest. It was discarded, and At returns where to start
// again.
var ErrRefused = errors.New("the received data is corrupt, or does not match the offer")

// Receive starts collecting the files of m for the log with that name, or continues with those that are already there.
// The log itself may be open and in use. It returns a NoSpaceError rather than fill the disk with a part of the files.
func (s *Store) Receive(name string, m Manifest) (*Incoming, error) {
	in, err := s.receive(name, m, nil)
	if err != nil {
		return nil, err
	}
	in.shrinks = 2*m.Bytes() < s.SegmentBytes(name)
	if err := in.checkFits(m.Bytes() - in.Received()); err != nil {
		in.Close()
		return nil, fmt.Errorf("receiving the files of %s: %w", name, err)
	}
	return in, nil
}

// NoSpaceError means that a data directory lacks Missing bytes for what another replica sends.
type NoSpaceError struct{ Missing int64 }

func (e *NoSpaceError) Error() string {
	return fmt.Sprintf("the disk needs %d more free bytes beside its reserve: free space, or move the replica elsewhere", e.Missing)
}

// checkFits is like Room, but its failure does not affect producers.
func (s *Store) checkFits(bytes, reserve int64) error {
	free, _, err := s.disk.Space(s.opts.Dir)
	if missing := bytes + reserve - free; err == nil && bytes > 0 && missing > 0 {
		return &NoSpaceError{missing}
	}
	return err
}

func (in *Incoming) checkFits(bytes int64) error {
	reserve := in.store.space.reserve
	if in.shrinks {
		reserve /= 4
	}
	return in.store.checkFits(bytes, reserve)
}

// SegmentBytes returns the size of a log's segments, as far as they can be listed. The log may be in use.
func (s *Store) SegmentBytes(name string) (n int64) {
	dir := filepath.Join(s.opts.Dir, partitionsDir, name)
	files, _ := listLog(dir)
	for _, number := range files.segments {
		if info, err := os.Stat(segmentPath(dir, number)); err == nil {
			n += info.Size()
		}
	}
	return n
}

func (s *Store) receive(name string, m Manifest, known map[uint64]summary) (*Incoming, error) {
	if err := checkLogName(name); err != nil {
		return nil, err
	}
	in := &Incoming{store: s, name: name, dir: s.incomingPath(name), m: m, known: known}
	if m.IndexedFrom == 0 {
		in.term = m.PrevTerm
	}
	if err := in.resume(); err != nil {
		in.closeFile()
		return nil, fmt.Errorf("receiving the files of %s: %w", name, err)
	}
	return in, nil
}

func (s *Store) incomingPath(name string) string {
	return filepath.Join(s.opts.Dir, incomingDir, name)
}

// resume determines how much of the manifest's files is already there, and removes other files.
func (in *Incoming) resume() error {
	if err := os.MkdirAll(in.dir, 0o750); err != nil {
		return err
	}
	if err := in.removeUnlisted(); err != nil {
		return err
	}
	return in.openNextFile()
}

// openNextFile finds the first incomplete file and opens it for writing.
func (in *Incoming) openNextFile() error {
	for in.i < len(in.m.Files) {
		whole, err := in.isComplete()
		if err != nil {
			return err
		}
		if whole {
			in.i++
			continue
		}
		if err := in.reopen(); err != nil || in.off < in.m.Files[in.i].Bytes {
			return err
		}
		// The file was complete when the last transfer stopped, but had not been recorded as such.
		if err := in.completeFile(); err != nil && !errors.Is(err, ErrRefused) {
			return err
		}
	}
	return nil
}

// removeUnlisted removes the files that don't belong to the manifest. The name of a rewritten file has its checksum.
func (in *Incoming) removeUnlisted() error {
	entries, err := os.ReadDir(in.dir)
	if err != nil {
		return err
	}
	listed := map[string]bool{}
	for i := range in.m.Files {
		listed[in.segment(i).name()] = true
	}
	for _, e := range entries {
		if listed[strings.TrimSuffix(e.Name(), indexSuffix)] {
			continue
		}
		if err := os.RemoveAll(filepath.Join(in.dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// isComplete reports whether the current file was already verified and made durable. It has a sidecar only then.
func (in *Incoming) isComplete() (bool, error) {
	f := &in.m.Files[in.i]
	seg := in.segment(in.i)
	if sum, ok := in.known[f.First]; ok {
		in.term = sum.terms[len(sum.terms)-1].term
		return true, nil
	}
	info, err := os.Stat(seg.path())
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	sum, ok := readSummary(seg)
	if !ok || sum.end != f.Bytes || info.Size() < f.Bytes || f.Sum != 0 && sum.sum != f.Sum {
		return false, nil
	}
	for _, t := range sum.terms {
		in.term = t.term
	}
	return true, nil
}

// summaryOf returns the summary of a complete file.
func (in *Incoming) summaryOf(seg *segment) (summary, bool) {
	if sum, ok := in.known[seg.first]; ok {
		return sum, true
	}
	return readSummary(seg)
}

// segment returns the segment for the i-th file.
func (in *Incoming) segment(i int) *segment {
	f := &in.m.Files[i]
	seg := newSegment(in.dir, f.First, f.First, in.m.base(i), f.Created)
	seg.sum.Store(f.Sum)
	seg.rewritten = f.Rewritten
	return seg
}

// reopen opens the current file for writing, and keeps its valid part.
func (in *Incoming) reopen() error {
	seg := in.segment(in.i)
	if err := unshare(seg.path()); err != nil {
		return err
	}
	f, err := os.OpenFile(seg.path(), os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return err
	}
	in.closeFile()
	in.file, err = in.store.uncacheFile(f, 0)
	if err != nil {
		return err
	}
	info, err := in.file.Stat()
	if err != nil {
		return err
	}
	g, _ := in.scan(min(info.Size(), in.m.Files[in.i].Bytes))
	return in.cutTo(g.end)
}

func (in *Incoming) cutTo(size int64) error {
	in.off = size
	return in.store.disk.Truncate(in.file, size)
}

// scan verifies the entries in the first size bytes of the current file, and that each follows the previous one.
func (in *Incoming) scan(size int64) (spanBuilder, error) {
	g := newSpanBuilder(in.segment(in.i), in.term)
	for sc := newScanner(in.store.disk, in.file, 0, size); g.end < size; {
		e, header, err := sc.next()
		switch {
		case err != nil:
			return g, err
		case header.BaseOffset() != g.next && !(g.seg.rewritten && header.BaseOffset() > g.next):
			return g, fmt.Errorf("its base offset is %d where %d is next", header.BaseOffset(), g.next)
		case header.Term() < g.lastTerm:
			return g, fmt.Errorf("its term %d is below the term %d before it", header.Term(), g.lastTerm)
		}
		g.add(header, e.size)
	}
	return g, nil
}

// At returns the data that is needed next: left bytes, from byte off on, of a file, which is a segment or StateFile.
// more is false if everything has been received.
func (in *Incoming) At() (file uint64, off, left int64, more bool) {
	switch {
	case in.i < len(in.m.Files):
		f := &in.m.Files[in.i]
		return f.First, in.off, f.Bytes - in.off, true
	case in.i == len(in.m.Files) && in.m.StateBytes > int64(len(in.state)):
		return StateFile, int64(len(in.state)), in.m.StateBytes - int64(len(in.state)), true
	}
	return 0, 0, 0, false
}

// Received returns the number of bytes received so far.
func (in *Incoming) Received() int64 {
	n := in.off + int64(len(in.state))
	for _, f := range in.m.Files[:in.i] {
		n += f.Bytes
	}
	return n
}

// Write stores the data that At asked for, or the first part of it. ErrRefused means that a completed file doesn't
// match the manifest. Any other error means that the data could not be stored; clients would see KAFKA_STORAGE_ERROR.
// After any error, At returns what is needed.
func (in *Incoming) Write(p []byte) error {
	file, off, left, more := in.At()
	if !more || int64(len(p)) > left {
		return fmt.Errorf("receiving the files of %s: %d bytes more than requested: %w", in.name, len(p), ErrRefused)
	}
	if file == StateFile {
		in.state = append(in.state, p...)
		return in.checkState()
	}
	if err := in.store.Room(len(p)); err != nil && (!in.shrinks || in.checkFits(int64(len(p))) != nil) {
		return err
	}
	if _, err := in.store.disk.WriteAt(in.file, p, off); err != nil {
		return fmt.Errorf("receiving the files of %s: writing to %s: %w", in.name, in.file.Name(), err)
	}
	in.off += int64(len(p))
	if int64(len(p)) < left {
		return nil
	}
	if err := in.completeFile(); err != nil {
		return err
	}
	if err := in.openNextFile(); err != nil {
		return fmt.Errorf("receiving the files of %s: %w", in.name, err)
	}
	return nil
}

func (in *Incoming) checkState() error {
	if int64(len(in.state)) == in.m.StateBytes && crc32.Checksum(in.state, castagnoli) != in.m.StateSum {
		in.state = nil
		return fmt.Errorf("receiving the files of %s: its state: %w", in.name, ErrRefused)
	}
	return nil
}

// completeFile verifies the current file, which has been received completely, and makes it durable.
func (in *Incoming) completeFile() error {
	f := &in.m.Files[in.i]
	g, err := in.scan(f.Bytes)
	if g.seg.rewritten { // nothing in it says which entries and offsets it covers
		g.last, g.next = f.Last, f.Next
	}
	if err == nil && f.Sum != 0 && g.checksum() != f.Sum {
		err = errChecksum
		g.end = 0
	}
	if err == nil && !g.seg.rewritten && (g.last != f.Last || g.next != f.Next || f.Last == in.m.Last && g.lastTerm != in.m.Term) {
		err = fmt.Errorf("it ends with entry %d of term %d and offset %d", g.last, g.lastTerm, g.next)
		g.end = 0
	}
	if err != nil {
		if cerr := in.cutTo(g.end); cerr != nil {
			return fmt.Errorf("discarding the received part of %s: %w", in.file.Name(), cerr)
		}
		return fmt.Errorf("receiving the files of %s: byte %d of the file that begins with entry %d: %w: %w", in.name, g.end, f.First, err,
			ErrRefused)
	}
	if err := in.finishFile(&g); err != nil {
		return fmt.Errorf("receiving the files of %s: completing %s: %w", in.name, g.seg.path(), err)
	}
	return nil
}

// finishFile makes the current file durable, and writes its sidecar to record that.
func (in *Incoming) finishFile(g *spanBuilder) error {
	if err := in.store.syncLarge(in.file); err != nil {
		return err
	}
	sum := g.summary(termsOf(g.points))
	if err := writeSidecar(in.store.disk, g.seg, g.points, &sum); err != nil {
		return err
	}
	in.closeFile()
	in.term, in.i, in.off = g.lastTerm, in.i+1, 0
	return nil
}

// termsOf returns the terms in a segment. The first entry of each term always has a point.
func termsOf(points []point) (terms []termStart) {
	for _, p := range points {
		terms = appendTerms(terms, termStart{p.term, p.index, p.base})
	}
	return terms
}

func (in *Incoming) closeFile() {
	if in.file != nil {
		in.file.Close()
		in.file = nil
	}
}

// Close closes the files, and keeps them for another Receive.
func (in *Incoming) Close() { in.closeFile() }

// Discard deletes the files that were collected for the log with that name, if there are any.
func (s *Store) Discard(name string) error {
	if err := checkLogName(name); err != nil {
		return err
	}
	if err := os.RemoveAll(s.incomingPath(name)); err != nil {
		return fmt.Errorf("deleting the received files of %s: %w", name, err)
	}
	return nil
}
