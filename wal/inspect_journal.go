package wal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The files of a log can't tell that its end or its directory is missing. Only the journal's recovery points do.

// MissingLogs returns the names of the logs that had durable entries and have no directory, in order.
func (p *PendingReplay) MissingLogs() (names []string) {
	if p.known == nil {
		return nil
	}
	for name := range p.known.entries.byName {
		if _, err := os.Stat(filepath.Join(p.data, partitionsDir, name)); errors.Is(err, os.ErrNotExist) && p.wasDurable(name, 1) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// wasDurable reports whether a log should have the entry at index. A running node may have cut, replaced or removed the log meanwhile,
// so the journal is read again, and last: it changes before the traces of these steps are deleted.
func (p *PendingReplay) wasDurable(name string, index uint64) bool {
	if known, _ := p.known.lookup(name); known.recoveryPoint.last < index || isBeingInstalled(p.data, name) {
		return false
	}
	trashed, _ := listDirs(filepath.Join(p.data, trashDir))
	if slices.ContainsFunc(trashed, func(dir string) bool { return strings.HasPrefix(dir, name+" ") }) {
		return false
	}
	now, err := p.latest.read(p.data)
	if err != nil { // nothing shows that the log was cut on purpose
		return true
	}
	known, _ := now.lookup(name)
	return known.recoveryPoint.last >= index
}

// latestJournal reads a journal again only if it has changed, as a directory may have thousands of corrupt logs.
type latestJournal struct {
	journal *journal
	file    os.FileInfo // from before journal was read
}

// read relies on a journal being only appended to, or replaced.
func (l *latestJournal) read(data string) (*journal, error) {
	file, _ := os.Stat(filepath.Join(data, journalFile))
	if !os.SameFile(file, l.file) || file.Size() != l.file.Size() || !file.ModTime().Equal(l.file.ModTime()) {
		j, err := peekJournal(data)
		if err != nil {
			return nil, err
		}
		l.journal, l.file = j, file
	}
	return l.journal, nil
}
