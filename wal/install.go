package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// install describes a log whose collected files are to take its place. It is stored next to them, in
// "incoming/NAME.install". From the moment that this file is durable, the new log is the valid one:
//
//	 0  4  CRC-32C of everything after this field
//	 4  4  "INST"
//	 8  8  term of the hard state
//	16  8  vote
//	24  8  commit
//	32  8  number of the last segment
//	40  8  bytes in it
//	48  8  index of the last entry
//
// All integers are big-endian. The old directory is then moved to the trash and the new one renamed, the journal gets
// the hard state and the recovery point, and the file is removed. Each step can be repeated, so the next start
// completes what a crash has interrupted.
type install struct {
	state HardState
	end   position
}

const installSize = 56

func (i install) encode() []byte {
	b := make([]byte, 8, installSize)
	copy(b[4:], "INST")
	for _, v := range []uint64{i.state.Term, i.state.Vote, i.state.Commit, i.end.file, uint64(i.end.pos), i.end.last} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

func parseInstall(b []byte) (install, error) {
	if len(b) != installSize || string(b[4:8]) != "INST" {
		return install{}, fmt.Errorf("it has %d bytes, or does not begin with \"INST\"", len(b))
	}
	if crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b) {
		return install{}, errChecksum
	}
	u := func(at int) uint64 { return binary.BigEndian.Uint64(b[at:]) }
	return install{HardState{u(8), u(16), u(24)}, position{u(32), int64(u(40)), u(48)}}, nil
}

// Seal turns the collected files into a log: it adds the manifest and the owner's state, and makes everything durable. It
// fails if anything is missing. The Incoming can't be used afterwards.
func (in *Incoming) Seal() error {
	if file, off, _, more := in.At(); more {
		return fmt.Errorf("sealing the received files of %s: byte %d of file %d is missing", in.name, off, file)
	}
	in.closeFile()
	d, m := in.store.disk, &in.m
	own, err := in.logManifest()
	if err == nil {
		err = replaceFile(d, filepath.Join(in.dir, manifestFileName), own.encode(), in.dir)
	}
	if err != nil {
		return fmt.Errorf("writing the manifest of the received log %s: %w", in.name, err)
	}
	if err := in.writeAborted(); err != nil {
		return fmt.Errorf("writing the aborted transactions of the received log %s: %w", in.name, err)
	}
	if state := in.state[m.Aborted*abortedSize:]; len(state) > 0 {
		path := filepath.Join(in.dir, segmentName(m.Last)+stateSuffix)
		if err := replaceFile(d, path, encodeState(m.Last, state), in.dir); err != nil {
			return fmt.Errorf("writing the state of the received log %s: %w", in.name, err)
		}
	}
	if err := errors.Join(syncDir(d, in.dir), syncDir(d, filepath.Dir(in.dir))); err != nil {
		in.store.syncer.fail(err)
		return fmt.Errorf("making the received files of %s durable: %w", in.name, err)
	}
	return nil
}

// logManifest returns the manifest of the new log. All received files are sealed in it.
func (in *Incoming) logManifest() (*logManifest, error) {
	m := &in.m
	head := logHead{first: max(m.First, m.IndexedFrom), term: m.PrevTerm, offset: m.Base, compacted: m.Compacted,
		compacting: m.Compacting}
	own := &logManifest{head: head, unlisted: m.First, terms: m.Terms}
	for i := range m.Files {
		f, seg := &m.Files[i], in.segment(i)
		sum, ok := in.summaryOf(seg)
		if !ok || sum.end != f.Bytes {
			return nil, fmt.Errorf("%s has no usable index", seg.path())
		}
		seg.sum.Store(sum.sum)
		sp := span{seg: seg, end: f.Bytes, last: f.Last, next: f.Next, maxTS: sum.maxTS}
		own.files, own.unlisted = append(own.files, sp), nextNumber(&sp)
		for _, t := range sum.terms {
			if n := len(own.terms); m.Terms == nil && (n == 0 || own.terms[n-1].term < t.term) {
				own.terms = append(own.terms, t)
			}
		}
	}
	return own, own.check()
}

// writeAborted writes the received aborted transactions beside the files that hold their markers.
func (in *Incoming) writeAborted() error {
	list, err := parseAborted(in.state[:in.m.Aborted*abortedSize])
	if err != nil {
		return err
	}
	for i := range in.m.Files {
		f := &in.m.Files[i]
		n, _ := slices.BinarySearchFunc(list, f.Next, byLastOffset)
		if n == 0 {
			continue
		}
		file := abortedFile{in.segment(i), list[:n]}
		if err := file.write(in.store.disk); err != nil {
			return err
		}
		list = list[n:]
	}
	return nil
}

// Install replaces a log with the files that were collected and sealed for the manifest m, and sets its hard state to
// hs. The log must be closed. If it fails before the new log is valid, the old one is unchanged. If it fails later, the
// installation is completed when the log is next opened.
func (s *Store) Install(name string, m Manifest, hs HardState) error {
	if err := s.reserveName(name); err != nil {
		return fmt.Errorf("installing the log %s: %w", name, err)
	}
	defer s.releaseName(name)
	s.waitForPreviousOwner(name)
	if _, err := os.Stat(s.receivedPath(name)); err != nil { // they were deleted when the log moved to another store
		return fmt.Errorf("installing the log %s: its files are not here: %w", name, err)
	}
	i := install{hs, m.end()}
	if err := replaceFile(s.disk, s.installPath(name), i.encode(), filepath.Join(s.opts.Dir, incomingDir)); err != nil {
		if _, serr := os.Stat(s.installPath(name)); serr == nil {
			// After a crash, either of the two logs may be the valid one, so the old one must not be used any more.
			s.syncer.fail(err)
		}
		return fmt.Errorf("installing the log %s: %w", name, err)
	}
	s.setInstallUnfinished(name, true)
	return s.resumeInstall(name)
}

// receivedPath returns the directory with the files that are to replace a log.
func (s *Store) receivedPath(name string) string {
	path := s.incomingPath(name)
	if _, err := os.Stat(path + forkSuffix); err == nil {
		path += forkSuffix
	}
	return path
}

func (s *Store) installPath(name string) string { return s.incomingPath(name) + installSuffix }

// waitForPreviousOwner waits for the background work of the log's previous owner. That work must not affect another log
// with the same name. Nor may it follow requests of the next owner: it could write an older hard state, or a recovery
// point beyond the current end of the log.
func (s *Store) waitForPreviousOwner(name string) {
	s.mu.Lock()
	_, closed := s.recentlyClosed[name]
	delete(s.recentlyClosed, name)
	s.mu.Unlock()
	if !closed {
		return
	}
	done := make(chan struct{})
	s.runInBackground(func() { close(done) })
	<-done
	s.syncer.promoteDelayed()
	// An error is permanent, so the next user of the syncer gets it.
	_ = s.syncer.requestAndWait(&logSyncs{name: name}, syncRequest{})
}

func (s *Store) setInstallUnfinished(name string, unfinished bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if unfinished {
		s.unfinishedInstalls[name] = true
	} else {
		delete(s.unfinishedInstalls, name)
	}
}

// resumeInstall completes an interrupted installation, if there is one.
func (s *Store) resumeInstall(name string) error {
	s.mu.Lock()
	unfinished := s.unfinishedInstalls[name]
	s.mu.Unlock()
	if !unfinished {
		return nil
	}
	trashed, err := s.finishInstall(name, func(i install) error {
		return s.syncer.requestAndWait(&logSyncs{name: name}, syncRequest{state: i.state, hasState: true, pos: i.end, hasPos: true,
			replaced: true})
	})
	if err != nil {
		return fmt.Errorf("installing the log %s: it is finished when the log is opened: %w", name, err)
	}
	s.setInstallUnfinished(name, false)
	if trashed != "" {
		s.deleter.remove(trashed)
	}
	return nil
}

// finishInstall carries out the steps after the install file is durable. record must update the journal durably.
func (s *Store) finishInstall(name string, record func(install) error) (trashed string, err error) {
	text, err := os.ReadFile(s.installPath(name))
	if errors.Is(err, os.ErrNotExist) { // everything was done except for the last sync
		return "", syncDir(s.disk, filepath.Join(s.opts.Dir, incomingDir))
	}
	if err != nil {
		return "", err
	}
	i, err := parseInstall(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", s.installPath(name), err)
	}
	from, to := s.receivedPath(name), filepath.Join(s.opts.Dir, partitionsDir, name)
	if _, err := os.Stat(from); err == nil {
		if trashed, err = s.moveToTrash(name); err != nil {
			return trashed, err
		}
		if err := s.disk.Rename(from, to); err != nil {
			return trashed, err
		}
	}
	for _, dir := range []string{partitionsDir, incomingDir} {
		if err := syncDir(s.disk, filepath.Join(s.opts.Dir, dir)); err != nil {
			return trashed, err
		}
	}
	if err := record(i); err != nil {
		return trashed, err
	}
	if err := os.Remove(s.installPath(name)); err != nil {
		return trashed, err
	}
	return trashed, syncDir(s.disk, filepath.Join(s.opts.Dir, incomingDir))
}

// finishInstalls completes the installations that were interrupted when the node stopped. It must run before the trash
// is emptied: otherwise the journal would forget a log whose new directory has not been renamed yet.
func (s *Store) finishInstalls() error {
	dir := filepath.Join(s.opts.Dir, incomingDir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), tempSuffix) {
			if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
		name, ok := strings.CutSuffix(e.Name(), installSuffix)
		if !ok {
			continue
		}
		if _, err := s.finishInstall(name, func(i install) error {
			s.journal.endGeneration(name)
			s.journal.addState(name, i.state)
			s.journal.addRecoveryPoint(name, i.end)
			return s.journal.rewrite(s.opts.Dir)
		}); err != nil {
			return fmt.Errorf("finishing the installation of the log %s: %w", name, err)
		}
	}
	return s.discardForks(entries)
}

// discardInstall deletes the files collected for a log that is to be removed.
func (s *Store) discardInstall(name string) error {
	if err := ignoreMissing(os.Remove(s.installPath(name))); err != nil {
		return err
	}
	s.setInstallUnfinished(name, false)
	return s.Discard(name)
}
