package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// maxReplayFiles is how many files replay writes before it syncs and closes them, if the process may open that many.
const maxReplayFiles = 4096

// replay writes the appends in the commit log to their segments, and syncs these. It runs before any log is opened, and can be repeated
// after a crash at any point.
//
// It never compares before it writes: after a failed sync, the page cache shows bytes that the device lacks.
type replay struct {
	store *Store
	logs  map[uint64]*replayedLog // by generation
	open  []*replayedFile
	plan  syncPlan

	appends, bytes int64
}

// replayedLog is a log whose generation the journal has. Appends of other generations belong to files that were synced, or are gone.
type replayedLog struct {
	name string
	// synced is the recovery point. durable is how far the log has no hole, once the open files are synced.
	synced, durable position
	unlisted        uint64 // the first segment that the manifest doesn't list; 0 until that is read
	file            *replayedFile
}

// replayedFile is a segment that is being written.
type replayedFile struct {
	*os.File
	log    *replayedLog
	number uint64
}

// replayCommitLog makes everything that the commit log holds durable in the logs. The commit log stays as it is.
func (s *Store) replayCommitLog() error {
	began := time.Now()
	r := &replay{store: s, logs: s.journal.entries.replayedLogs()}
	r.plan.inOrder = s.opts.Driver != nil
	defer r.closeFiles()
	err := readCommitLog(s.disk, s.opts.Dir, s.journal.entries.commit, r.write)
	if err != nil && !errors.Is(err, ErrCommitLogCorrupt) {
		return fmt.Errorf("replaying the commit log of %s: %w", s.opts.Dir, err)
	}
	if err := r.syncFiles(); err != nil {
		return fmt.Errorf("replaying the commit log of %s: %w", s.opts.Dir, err)
	}
	if r.appends > 0 {
		s.log.Info().Str("data", s.opts.Dir).Int64("appends", r.appends).Int64("bytes", r.bytes).Dur("took", time.Since(began)).
			Msg("replayed the commit log")
	}
	return err
}

// replayedLogs returns the logs that may have appends in the commit log, by their generations.
func (k *journalEntries) replayedLogs() map[uint64]*replayedLog {
	logs := map[uint64]*replayedLog{}
	for name, e := range k.byName {
		if e.generation != 0 {
			logs[e.generation] = &replayedLog{name: name, synced: e.recoveryPoint, durable: e.recoveryPoint}
		}
	}
	return logs
}

// needs reports whether an append may be missing from the log in the data directory dir. The files that a manifest lists were synced, and
// others before them were dropped or truncated.
func (l *replayedLog) needs(dir string, a *committed) bool {
	if !l.synced.before(a.end) {
		return false
	}
	if l.unlisted == 0 {
		l.unlisted = 1
		path := filepath.Join(dir, partitionsDir, l.name)
		if files, err := listLog(path); err == nil { // else recovery reports what is wrong
			if m, err := readLogManifest(path, &files); err == nil {
				l.unlisted = m.unlisted
			}
		}
	}
	return a.end.file >= l.unlisted
}

// write writes one append.
func (r *replay) write(a committed) error {
	l := r.logs[a.generation]
	if l == nil || !l.needs(r.store.opts.Dir, &a) {
		return nil
	}
	if l.file == nil || l.file.number != a.end.file {
		err := r.openFile(l, a.end.file)
		if errors.Is(err, os.ErrNotExist) { // its name was not durable, so nothing in it was acknowledged
			return nil
		}
		if err != nil {
			return err
		}
	}
	_, err := r.store.disk.WriteAt(l.file.File, a.entries, a.start())
	if outOfSpace(err) && r.store.space.releaseBallast() {
		_, err = r.store.disk.WriteAt(l.file.File, a.entries, a.start())
	}
	if err != nil {
		return fmt.Errorf("%w; if only this file is unusable, move it away, and the log counts as corrupt after the next start", err)
	}
	if l.durable.file == a.end.file && l.durable.pos == a.start() {
		l.durable = a.end
	}
	r.appends++
	r.bytes += int64(len(a.entries))
	return nil
}

// openFile opens a segment for the log's next appends.
func (r *replay) openFile(l *replayedLog, number uint64) error {
	if len(r.open) >= min(maxReplayFiles, tailLimit()) {
		if err := r.syncFiles(); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(segmentPath(filepath.Join(r.store.opts.Dir, partitionsDir, l.name), number), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if f, err = r.prepareFile(l, f, number); err != nil {
		f.Close()
		return err
	}
	l.file = &replayedFile{f, l, number}
	r.open = append(r.open, l.file)
	return nil
}

// prepareFile returns a file that belongs to this log alone, and whose next sync stores all that it shows.
func (r *replay) prepareFile(l *replayedLog, f *os.File, number uint64) (*os.File, error) {
	s := r.store
	info, err := f.Stat()
	if err != nil {
		return f, err
	}
	if isShared(info) {
		return s.reopenAsCopy(f)
	}
	from := int64(0)
	if l.synced.file == number {
		from = min(l.synced.pos, info.Size())
	}
	known, _ := s.journal.lookup(l.name)
	if !known.owner.Cached {
		return s.uncacheFile(f, from)
	}
	f, lost, err := s.uncacheAndCompare(f, from, endOfData(f, from, info.Size()))
	if lost && err == nil { // recovery can't see that any more
		known.owner.Forgot = true
		s.journal.addOwner(l.name, known.owner)
		err = s.journal.writeAndSync()
	}
	return f, err
}

// syncFiles syncs and closes the open files, and adds their recovery points to the journal's next write.
func (r *replay) syncFiles() error {
	defer r.closeFiles()
	if len(r.open) == 0 {
		return nil
	}
	files := make([]*os.File, len(r.open))
	for i, f := range r.open {
		files[i] = f.File
	}
	if _, err := r.plan.sync(r.store.disk, files[0], files, 0, &counters{}); err != nil {
		return err
	}
	for _, f := range r.open {
		if l := f.log; l.synced != l.durable {
			l.synced = l.durable
			r.store.journal.addRecoveryPoint(l.name, l.synced)
		}
	}
	return nil
}

func (r *replay) closeFiles() {
	for _, f := range r.open {
		f.Close()
		f.log.file = nil
	}
	r.open = nil
}
