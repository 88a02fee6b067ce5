package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Pending returns what a replay would do. It changes nothing.
func (r *Repairer) Pending() *PendingReplay {
	if r.pending == nil {
		r.pending = readPendingReplay(r.store.disk, r.dir, "")
	}
	return r.pending
}

// Replay completes the repairs, installations and removals that a crash has interrupted, replays the commit log, and discards it, so that
// no start writes it into a repaired log. If it is corrupt, the rest is replayed, and the journal notes that the logs which have used it
// may lack acknowledged entries. It returns that damage and these logs. A corrupt journal or format file is replaced first, and returned
// likewise.
//
// The marks of the boot and of a clean stop stay as they are, so the next start still finds out what else a crash may have lost.
func (r *Repairer) Replay() (damage *Damage, affected []string, err error) {
	if r.replayed {
		return nil, nil, nil
	}
	if err := r.store.finishSwaps(); err != nil {
		return nil, nil, err
	}
	if damage, affected, err = r.replaceCorruptFiles(); err != nil {
		return nil, nil, err
	}
	if err := r.openForWriting(); err != nil {
		return nil, nil, err
	}
	s := r.store
	s.deleter = newDeleter(s)
	defer s.deleter.close()
	if err := s.finishInstalls(); err != nil {
		return nil, nil, err
	}
	if err := s.emptyTrash(); err != nil {
		return nil, nil, err
	}
	if err := s.replayCommitLog(); errors.Is(err, ErrCommitLogCorrupt) {
		if r.journalErr == nil {
			damage, affected = fileDamage(r.dir, commitLogFile, err), logsWithGeneration(&s.journal.entries)
		}
	} else if err != nil {
		return nil, nil, err
	}
	for _, name := range affected { // the rewrite that discards the commit log stores these, too
		r.markForgot(name)
	}
	if format, _ := os.ReadFile(filepath.Join(r.dir, formatFile)); string(format) == commitLogFormatText ||
		string(format) == tieredFormatText || s.journal.magic == commitLogJournalMagic {
		if err := s.endCommitLog(); err != nil {
			return nil, nil, fmt.Errorf("discarding the commit log of %s: %w", r.dir, err)
		}
	}
	r.replayed, r.pending = true, &PendingReplay{data: r.dir, known: r.journal}
	return damage, affected, nil
}

// replaceCorruptFiles replaces the format file and the journal, if they are corrupt.
func (r *Repairer) replaceCorruptFiles() (damage *Damage, affected []string, err error) {
	if _, err = readFormat(r.dir); errors.Is(err, ErrFormatCorrupt) {
		damage = fileDamage(r.dir, formatFile, err)
		err = replaceFile(r.store.disk, damage.File, []byte(commitLogFormatText), r.dir) // until the commit log is replayed
	}
	if err != nil || r.journalErr == nil {
		return damage, nil, err
	}
	return fileDamage(r.dir, journalFile, r.journalErr), r.journal.entries.names(), r.replaceJournal()
}

// openForWriting gives the store what the steps of a start need, and replaces the journal that was only read.
func (r *Repairer) openForWriting() (err error) {
	s := r.store
	if s.journal != nil {
		return nil
	}
	if err := dropJournalChecksum(s.disk, r.dir); err != nil {
		return err
	}
	for _, d := range []string{partitionsDir, trashDir, incomingDir} {
		if err := os.MkdirAll(filepath.Join(r.dir, d), 0o750); err != nil {
			return err
		}
	}
	if s.clean, err = hasCleanMark(r.dir); err != nil {
		return fmt.Errorf("looking for the marker of the last clean stop: %w", err)
	}
	if s.space, err = newDiskSpace(s); err != nil {
		return err
	}
	s.flushPageCache()
	if s.journal, err = s.openJournal(); err == nil {
		r.journal = s.journal
	}
	return err
}

// markForgot adds to the journal's next write that a log may lack acknowledged entries.
func (r *Repairer) markForgot(name string) {
	known, _ := r.journal.lookup(name)
	known.owner.Forgot = true
	r.journal.addOwner(name, known.owner)
}
