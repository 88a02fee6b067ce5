package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
)

// The file "clean" exists between a clean stop and the next start:
//
//	stopped cleanly
//	journal CRC-32C, and the same with all bits inverted
//
// The checksum reveals a journal that was cut or replaced by an older copy, which its own records can't. It is ignored unless the file
// is whole. Earlier releases write only the first line, and read nothing.
const cleanFormat = "stopped cleanly\njournal %08x %08x\n"

// writeCleanMark marks the stop as clean. The journal must be durable.
func (s *Store) writeCleanMark() error {
	journal, err := os.ReadFile(s.journal.path)
	if err != nil {
		return err
	}
	sum := crc32.Checksum(journal, castagnoli)
	return replaceFile(s.disk, filepath.Join(s.opts.Dir, cleanFile), fmt.Appendf(nil, cleanFormat, sum, ^sum), s.opts.Dir)
}

// readJournalFile returns the bytes of the journal in a data directory, and checks them against the mark of a clean stop.
func readJournalFile(dir string) ([]byte, error) {
	mark, _ := os.ReadFile(filepath.Join(dir, cleanFile))
	text, err := os.ReadFile(filepath.Join(dir, journalFile))
	var sum, inverted uint32
	if _, invalid := fmt.Sscanf(string(mark), cleanFormat, &sum, &inverted); err != nil || invalid != nil || sum != ^inverted {
		return text, err
	}
	again, _ := os.ReadFile(filepath.Join(dir, cleanFile)) // a node may have started during an inspection
	if crc32.Checksum(text, castagnoli) != sum && bytes.Equal(mark, again) {
		return text, fmt.Errorf("it has changed since the node was stopped: %w", ErrJournalCorrupt)
	}
	return text, nil
}

// dropJournalChecksum empties the mark of a clean stop, durably, so that the journal may change while the mark stays.
func dropJournalChecksum(d Disk, dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, cleanFile), os.O_WRONLY, 0)
	if err != nil {
		return ignoreMissing(err)
	}
	defer f.Close()
	if err := d.Truncate(f, 0); err != nil {
		return err
	}
	return d.Sync(f)
}

// hasCleanMark reports whether the last process stopped cleanly.
func hasCleanMark(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, cleanFile))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// removeCleanMark removes the mark of the last clean stop, durably, since it must not be there after the next crash. It
// must run after checkBoot: if the process crashes before that, nothing was lost to a restart of the machine.
func (s *Store) removeCleanMark() error {
	if !s.clean {
		return nil
	}
	if _, err := s.updateCachedOwners(func(o *Owner) { o.Cached = false }); err != nil { // a clean stop has synced all of them
		return err
	}
	err := ignoreMissing(os.Remove(filepath.Join(s.opts.Dir, cleanFile)))
	if err == nil {
		err = syncDir(s.disk, s.opts.Dir)
	}
	if err != nil {
		return fmt.Errorf("removing the marker of the last clean stop: %w", err)
	}
	return nil
}
