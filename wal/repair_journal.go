package wal

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// salvageJournal returns what is left of the corrupt journal of a data directory. Any record may be the predecessor of one that is lost.
// So every log may have forgotten a vote, none counts as closed, and none names its replica: a node deletes the log of an earlier one.
func salvageJournal(dir string) (*journal, error) {
	j := &journal{path: filepath.Join(dir, journalFile), magic: commitLogJournalMagic, entries: newJournalEntries()}
	text, _ := os.ReadFile(j.path) // as much as can be read
	for rest, aligned := text[min(len(text), len(journalMagic)):], true; len(rest) > 0; {
		window := rest[:min(len(rest), longestRecord)]
		kind, payload, _, err := nextRecord(window)
		if err != nil && aligned {
			kind, payload, err = correctRecord(window)
		}
		if aligned = err == nil; !aligned {
			rest = rest[1:]
			continue
		}
		_ = j.entries.replay(kind, payload) // the name of its log may be lost
		rest = rest[recordHeader+len(payload):]
	}
	names, err := listDirs(filepath.Join(dir, partitionsDir))
	for _, name := range names {
		j.entries.getOrCreate(name)
	}
	for _, e := range j.entries.byName {
		e.owner, e.closed = Owner{Forgot: true, Missing: e.owner.Missing}, nil
		if _, exists := slices.BinarySearch(names, e.name); !exists { // the record of its removal may be lost
			e.owner.Missing, e.recoveryPoint = true, position{}
		}
	}
	return j, ignoreMissing(err)
}

// longestRecord is more than any record of the journal needs, with the longest name of a log.
const longestRecord = 256

// correctRecord returns the record at the start of p if only one of its bits is flipped. It may be all that ties appends in the commit
// log to their log.
func correctRecord(p []byte) (kind byte, payload []byte, err error) {
	p = bytes.Clone(p)
	for bit := range 8 * len(p) {
		p[bit/8] ^= 1 << (bit % 8)
		if kind, payload, _, err = nextRecord(p); err == nil {
			break
		}
		p[bit/8] ^= 1 << (bit % 8)
	}
	return kind, payload, err
}

// names returns the names of all logs, in order.
func (k *journalEntries) names() []string { return slices.Sorted(maps.Keys(k.byName)) }

// replaceJournal puts the salvaged journal in the place of the corrupt one, which it keeps in the directory damaged. So it does with the
// commit log, whose appends it may no longer be able to assign.
func (r *Repairer) replaceJournal() error {
	clean, err := hasCleanMark(r.dir)
	if err != nil {
		return err
	}
	for _, e := range r.journal.entries.byName {
		if err := r.updateFromLog(e, clean); err != nil {
			return err
		}
	}
	kept := r.copyPath(journalFile)
	if err := os.MkdirAll(kept, 0o750); err != nil {
		return err
	}
	for _, name := range []string{journalFile, commitLogFile} {
		if err := ignoreMissing(os.Link(filepath.Join(r.dir, name), filepath.Join(kept, name))); err != nil {
			return err
		}
	}
	if err := replaceFile(r.store.disk, r.journal.path, r.journal.compact(), r.dir); err != nil {
		return err
	}
	return dropJournalChecksum(r.store.disk, r.dir) // only now, as it may be all that shows the corruption
}

// updateFromLog raises the term to that of the log's last entry or state. After a clean stop the whole log was durable, so it also
// moves the recovery point to the end: no corrupt entry is then cut off as a torn write.
func (r *Repairer) updateFromLog(e *journalEntry, clean bool) error {
	s := r.Pending().newSurvey(filepath.Join(r.dir, partitionsDir, e.name), e.name)
	s.endsAt, s.report = func(fault) bool { return false }, func(fault) {}
	files, err := listLog(s.dir)
	if err != nil {
		return ignoreMissing(err)
	}
	m, err := readLogManifest(s.dir, &files)
	if errors.Is(err, ErrVersion) {
		return err
	}
	if err != nil {
		m = s.withoutManifest(err)
	}
	if err := s.run(&m, &files); err != nil {
		return err
	}
	if term := max(s.file.lastTerm, r.newestState(s.dir, &files).term); term > e.state.Term {
		e.state, e.hasState = HardState{Term: term, Commit: e.state.Commit}, true
	}
	if end := (position{s.file.seg.number, s.file.end, s.file.last}); clean && e.recoveryPoint.before(end) {
		e.recoveryPoint, e.hasRecoveryPoint = end, true
	}
	return nil
}
