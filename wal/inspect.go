package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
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
	return new(PendingReplay).Inspect(dir, fn)
}

// Inspect is like the function Inspect, for the log as it is after the replay. It also reports a log that ends before its recovery point.
func (p *PendingReplay) Inspect(dir string, fn func(Entry) error) ([]Damage, error) {
	_, name := DataDirectoryOf(dir)
	in := &inspection{survey: p.newSurvey(dir, name), pending: p, name: name, hasJournal: p.known != nil && name != "", fn: fn}
	in.endsAt, in.report, in.visit = in.wasBeingWritten, in.addFault, in.entry
	files, err := listLog(dir)
	switch {
	case errors.Is(err, os.ErrNotExist) && in.hasJournal && p.wasDurable(name, 1):
		return []Damage{{File: dir, FirstIndex: 1,
			Reason: fmt.Sprintf("the directory is missing, and entries up to %d were durable", in.point.last)}}, nil
	case err != nil:
		return nil, err
	case len(files.segments) == 0 && !files.hasManifest && !in.hasJournal:
		return nil, fmt.Errorf("%s holds no segment: it is not the directory of a log", dir)
	}
	m, err := readLogManifest(dir, &files)
	if errors.Is(err, ErrVersion) || errors.Is(err, os.ErrPermission) {
		return nil, fmt.Errorf("reading the manifest of %s: %w", dir, err)
	}
	if err != nil {
		m = in.withoutManifest(err)
	}
	err = in.run(&m, &files)
	return append(in.damages, in.checkStates(&m, &files)...), err
}

// tornRemark ends the reason of a fault that is no corruption.
const tornRemark = "; this looks like a torn write, at which the next start cuts the log"

// inspection is the state of an Inspect call.
type inspection struct {
	*survey
	pending    *PendingReplay
	name       string
	hasJournal bool // without it, a torn write can't be told from corruption
	fn         func(Entry) error
	damages    []Damage
	buf        []byte
}

func (in *inspection) addFault(f fault) {
	switch {
	case f.following != 0:
		f.File, f.Reason = segmentPath(in.dir, f.following), fmt.Sprintf("it follows where file %d is missing", f.missing)
	case f.missing != 0 && !(in.hasJournal && in.pending.wasDurable(in.name, f.FirstIndex)):
		return // a running node has cut the log
	case f.missing != 0:
		f.File, f.From, f.To = in.dir, 0, 0
	}
	if f.torn && in.hasJournal && len(in.damages) == 0 {
		f.Reason += tornRemark
	}
	in.damages = append(in.damages, f.Damage)
}

// wasBeingWritten reports whether a running node has completed a torn entry since it was read, or has cut off the space there.
func (in *inspection) wasBeingWritten(bad fault) bool {
	if !bad.torn || bad.invalid == nil {
		return false
	}
	f, size, _, err := in.open(bad.File)
	if err != nil {
		return false
	}
	defer f.Close()
	_, _, err = newScanner(in.disk, f, bad.From, size).next()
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
	index := in.file.last + 1
	if in.file.seg.rewritten {
		index = 0
	}
	return in.fn(Entry{File: f.Name(), From: e.pos, To: e.pos + e.size, Index: index, Frame: Frame(p[n:]),
		Replayed: len(in.disk.between(f.Name(), e.pos, e.pos+e.size)) > 0})
}
