package wal

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"

	"github.com/troupe/troupe/wal/record"
)

// FoundPlan describes a log that begins like a fork, with records from outside the store.
type FoundPlan struct {
	// Frames yields the verified frames with the records from Start up to End, which may have gaps. It is nil if the log gets no files.
	Frames     iter.Seq2[Frame, error]
	Start, End int64
	// Bytes is about the size of the frames, and SegmentBytes limits a file further than the store does, unless it is 0.
	Bytes, SegmentBytes int64
	// Compacted is the offset before which compaction may have removed records.
	Compacted int64
	// Term is that of the last entry if there are no frames.
	Term uint64
	// FirstTerm is the least term of the log's hard state, so that its first leader gets a higher one.
	FirstTerm uint64
	// State is that of a ForkPlan.
	State func(last, term uint64) ([]byte, error)
}

// Found creates a log, and returns the index of its last entry, which depends on the frames alone. If it fails, there is no new log.
func (s *Store) Found(name string, p FoundPlan) (last uint64, err error) {
	staged := name + forkSuffix
	if err := errors.Join(s.Discard(staged), s.checkFits(p.Bytes, s.space.reserve)); err != nil {
		return 0, err
	}
	f := &founding{plan: p, open: map[int64]int64{}, fork: fork{store: s, dir: s.incomingPath(staged),
		m: Manifest{First: 2, Last: 1, Base: p.End}}}
	err = os.MkdirAll(f.dir, 0o750)
	if err == nil && p.Frames != nil {
		err = f.writeFiles()
	}
	if err == nil {
		f.describe()
		err = f.install(name, p.FirstTerm)
	}
	if err != nil {
		return 0, errors.Join(err, s.Discard(staged))
	}
	return f.m.Last, nil
}

// founding is a fork whose files are written, not linked.
type founding struct {
	fork
	plan FoundPlan
	// open has the first offsets of the open transactions, by producer.
	open    map[int64]int64
	aborted []AbortedTransaction

	// The current file. It gets its name when it is complete, since that of a rewritten one has its checksum.
	file *os.File
	out  *bufio.Writer
	g    spanBuilder
}

func (f *founding) writeFiles() error {
	defer func() { f.file.Close() }() // harmless if it is nil or closed
	limit := min(f.store.opts.SegmentBytes, cmp.Or(f.plan.SegmentBytes, f.store.opts.SegmentBytes))
	for frame, err := range f.plan.Frames {
		switch {
		case err != nil:
		case f.file == nil:
			f.m.Base = min(f.plan.Start, frame.BaseOffset())
			err = f.beginFile(f.m.Base)
		case f.g.end >= limit:
			if err = f.endFile(); err == nil {
				err = f.beginFile(f.g.next)
			}
		}
		if err == nil {
			err = f.add(frame)
		}
		if err != nil {
			return err
		}
	}
	if f.file == nil {
		return nil
	}
	if f.g.next < f.plan.End {
		f.g.next, f.g.seg.rewritten = f.plan.End, true
	}
	return f.endFile()
}

func (f *founding) beginFile(base int64) (err error) {
	f.g = newSpanBuilder(newSegment(f.dir, f.m.Last+1, f.m.Last+1, base, f.store.opts.Now()), f.g.lastTerm)
	f.file, err = os.OpenFile(filepath.Join(f.dir, "next"+tempSuffix), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o640)
	f.out = bufio.NewWriterSize(io.NewOffsetWriter(diskFile{f.store.disk, f.file}, 0), 256<<10)
	return err
}

func (f *founding) add(frame Frame) error {
	g := &f.g
	if frame.BaseOffset() < g.next || frame.NextOffset() > f.plan.End || frame.Term() < g.lastTerm {
		return fmt.Errorf("got a frame of term %d with offsets %d to %d, want at least term %d and offsets from %d to %d: %w",
			frame.Term(), frame.BaseOffset(), frame.NextOffset(), g.lastTerm, g.next, f.plan.End, ErrRefused)
	}
	if err := errors.Join(f.store.Room(len(frame)), f.noteAborts(frame)); err != nil {
		return err
	}
	g.seg.rewritten = g.seg.rewritten || frame.BaseOffset() > g.next || frame.BaseOffset() < f.plan.Compacted
	n, _ := f.out.Write(binary.AppendUvarint(nil, uint64(len(frame)))) // the next write returns the error, too
	_, err := f.out.Write(frame)
	g.add(frame, int64(n+len(frame)))
	return err
}

func (f *founding) noteAborts(frame Frame) error {
	for batches := frame.Payload(); len(batches) > 0; {
		b, rest, err := record.Next(batches)
		if err != nil {
			return err
		}
		a, aborted, err := followTransaction(f.open, b)
		if err != nil {
			return err
		}
		if aborted {
			f.aborted = append(f.aborted, a)
		}
		batches = rest
	}
	return nil
}

// endFile leaves the file as Incoming leaves one that it has verified.
func (f *founding) endFile() error {
	g, seg := &f.g, f.g.seg
	sum := g.summary(termsOf(g.points))
	seg.sum.Store(sum.sum)
	if err := errors.Join(f.out.Flush(), f.store.disk.Sync(f.file), f.file.Close()); err != nil {
		return err
	}
	if err := f.store.disk.Rename(f.file.Name(), seg.path()); err != nil {
		return err
	}
	f.m.Files = append(f.m.Files, ManifestFile{seg.first, g.end, g.last, g.next, seg.createdAt(), sum.sum, seg.rewritten})
	f.m.Last, f.m.Terms = g.last, appendTerms(f.m.Terms, sum.terms...)
	return writeSidecar(f.store.disk, seg, g.points, &sum)
}

// describe completes what fork.install needs. No part counts as compacted, since the frames may have been copied before that.
func (f *founding) describe() {
	m := &f.m
	m.Term = cmp.Or(f.g.lastTerm, f.plan.Term)
	m.IndexedFrom, m.PrevTerm, m.Compacting = m.Last+1, m.Term, min(f.plan.Compacted, f.plan.End)
	f.source = &Offer{state: appendAborted(nil, f.aborted), Manifest: Manifest{Aborted: int64(len(f.aborted))}}
	f.fork.plan = ForkPlan{End: f.plan.End, State: f.plan.State}
}
