package wal

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"time"
)

// Entry is an entry of a log, as found by Inspect.
type Entry struct {
	File     string
	From, To int64  // bytes
	Index    uint64 // 0 in a rewritten segment, where it is unknown
	Frame    Frame  // valid until the next call
	// Replayed is set if the segment lacks the entry, and the next start writes it there from the commit log.
	Replayed bool
}

// Inspect calls fn for each entry of the log in dir, and returns a list of the damage. It takes no lock and changes
// nothing, so it can be used on the log of a running node, whose last entry may be incomplete. It returns an error if
// fn does, or if the directory can't be read. Damage at the very end may be a torn write, which the next start cuts off
// if it was never durable. It ignores the commit log, unlike PendingReplay.Inspect.
func Inspect(dir string, fn func(Entry) error) ([]Damage, error) {
	return (&inspection{fn: fn, durable: math.MaxUint64}).log(dir)
}

// log inspects the log in dir.
func (in *inspection) log(dir string) ([]Damage, error) {
	files, err := listLog(dir)
	if err != nil {
		return nil, err
	}
	if len(files.segments) == 0 {
		return nil, fmt.Errorf("%s holds no segment: it is not the directory of a log", dir)
	}
	m, err := readLogManifest(dir, &files)
	if errors.Is(err, ErrVersion) || errors.Is(err, os.ErrPermission) {
		return nil, fmt.Errorf("reading the manifest of %s: %w", dir, err)
	}
	if err != nil {
		in.damages = append(in.damages, Damage{File: filepath.Join(dir, manifestFileName), Reason: err.Error()})
		m.head.first, m.unlisted = files.segments[0], files.segments[0]
	}
	in.next = m.firstFile()
	for i := range m.files {
		if err := in.segment(m.files[i].seg, m.files[i].end); err != nil {
			return in.damages, err
		}
		in.next = m.files[i].last + 1
	}
	want := m.unlisted
	for _, number := range files.segments {
		if number < m.unlisted {
			continue
		}
		if err := in.unlisted(newSegment(dir, number, in.next, 0, time.Time{}), want); err != nil {
			return in.damages, err
		}
		want = max(in.next, number+1)
	}
	return in.damages, nil
}

// inspection is the state of an Inspect call.
type inspection struct {
	disk    replayedDisk
	fn      func(Entry) error
	durable uint64 // the index up to which the journal says that the log was durable
	next    uint64 // the expected next index, or 0 if unknown
	noIndex bool   // the segment was rewritten
	damages []Damage
	buf     []byte
}

// unlisted inspects a segment that the manifest doesn't list. It should be the one with the number want.
func (in *inspection) unlisted(seg *segment, want uint64) error {
	if seg.number != want && in.next != 0 {
		in.damages = append(in.damages, Damage{File: seg.path(), FirstIndex: in.next,
			Reason: fmt.Sprintf("it follows where file %d is missing", want)})
	}
	if seg.number != want || in.next == 0 {
		seg.first, in.next = seg.number, seg.number
	}
	return in.segment(seg, math.MaxInt64)
}

// segment inspects a file, up to the byte end if it is longer.
func (in *inspection) segment(seg *segment, end int64) error {
	f, err := os.Open(seg.path())
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if end != math.MaxInt64 && info.Size() < end {
		in.damages = append(in.damages, Damage{File: seg.path(), From: info.Size(), To: end, FirstIndex: seg.first,
			Reason: fmt.Sprintf("the file has %d bytes, and the manifest lists %d", info.Size(), end)})
	}
	in.noIndex = seg.rewritten
	points := loadPoints(seg)
	for sc := newScanner(in.disk, f, 0, min(in.disk.size(f.Name(), info.Size()), end)); ; {
		e, header, err := sc.next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err == nil:
			err = in.entry(f, e)
			if err != nil {
				return err
			}
			in.next++
		case end == math.MaxInt64 && sc.onlyZeros(e.pos):
			return nil // space that was allocated in advance
		case end == math.MaxInt64 && !isDiskError(err) && in.wasBeingWritten(f, e.pos):
			in.next = 0
			return nil
		default:
			to, index, found := sc.findValid(e, header, points, in.next)
			d := damageAt(seg, e.pos, to, in.next, err)
			if end == math.MaxInt64 && in.next > in.durable && len(in.damages) == 0 && !isDiskError(err) {
				d.Reason += "; this looks like a torn write, at which the next start cuts the log"
			}
			in.damages = append(in.damages, d)
			if !found {
				in.next = 0
				return nil
			}
			in.next, sc.pos = index, to
		}
	}
}

// isDiskError reports whether a read has failed for another reason than the end of the file.
func isDiskError(err error) bool {
	var failed *readError
	return errors.As(err, &failed) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF)
}

// wasBeingWritten reports whether a running node has completed the entry at pos since it was read, or has cut off the space there.
func (in *inspection) wasBeingWritten(f *os.File, pos int64) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	_, _, err = newScanner(in.disk, f, pos, in.disk.size(f.Name(), info.Size())).next()
	return err == nil || err == io.EOF // a failed read wraps it
}

// entry reads a valid entry and passes it to fn.
func (in *inspection) entry(f *os.File, e entry) error {
	if int64(cap(in.buf)) < e.size {
		in.buf = make([]byte, e.size)
	}
	p := in.buf[:e.size]
	if _, err := in.disk.ReadAt(f, p, e.pos); err != nil {
		return fmt.Errorf("reading the entry at byte %d of %s: %w", e.pos, f.Name(), err)
	}
	_, n, err := entryLength(p)
	if err != nil {
		return fmt.Errorf("reading the entry at byte %d of %s: %w", e.pos, f.Name(), err)
	}
	index := in.next
	if in.noIndex {
		index = 0
	}
	return in.fn(Entry{File: f.Name(), From: e.pos, To: e.pos + e.size, Index: index, Frame: Frame(p[n:]),
		Replayed: len(in.disk.between(f.Name(), e.pos, e.pos+e.size)) > 0})
}
