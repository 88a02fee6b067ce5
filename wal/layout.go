package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"syscall"
)

// The names in a data directory, see doc.go.
const (
	lockFile      = "LOCK"
	formatFile    = "format"
	cleanFile     = "clean"
	journalFile   = "journal"
	commitLogFile = "commitlog"
	ballastFile   = "ballast"
	partitionsDir = "partitions"
	trashDir      = "trash"
	incomingDir   = "incoming"
	damagedDir    = "damaged"

	// Files in the directory of a log.
	manifestFileName  = "manifest"
	moreFileName      = "manifest.more"
	headFile          = "head" // only in format 1
	indexSuffix       = ".index"
	abortedSuffix     = ".aborted"
	abortedMarkSuffix = ".txn"
	stateSuffix       = ".state"
	stateMarkSuffix   = ".saved"
	tempSuffix        = ".tmp"

	// A file next to the directory of a log that is being received.
	installSuffix = ".install"
	// The directory of a fork that is being made. It has files of another log.
	forkSuffix = ".fork"
)

// formatText is the content of the format file. Directories in the old format are upgraded.
const (
	formatText    = "troupe log format 2\n"
	oldFormatText = "troupe log format 1\n"
	// commitLogFormatText is there while the commit log is in use. Releases that don't know it show it in their error.
	commitLogFormatText = "troupe log format 3: in use, or not stopped cleanly. To go back to an earlier release, start and stop " +
		"the node with the release that ran last\n"
	// tieredFormatText replaces the other two once a log uses tiered storage. The journal still says whether the commit log is in use.
	tieredFormatText = "troupe log format 4: with tiered storage\n"
)

// segmentName is tidwall/wal's name for a file. It appends to the one with the greatest number.
func segmentName(number uint64) string { return fmt.Sprintf("%020d", number) }

// parseName returns the number at the start of a file name, if that has the suffix of a kind of file. Segments have none.
func parseName(name, suffix string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	if !ok || len(digits) != 20 {
		return 0, false
	}
	first, err := strconv.ParseUint(digits, 10, 64)
	return first, err == nil && first > 0
}

// lockDir locks the data directory until the returned file is closed or the process ends.
func lockDir(dir string, flag int) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, lockFile), flag, 0o640)
	if err != nil {
		return nil, fmt.Errorf("opening the lock of the data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s: %w", dir, ErrInUse)
		}
		return nil, fmt.Errorf("locking the data directory %s: %w", dir, err)
	}
	return f, nil
}

// IsDataDirectory reports whether a store was ever opened in dir.
func IsDataDirectory(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, formatFile))
	return err == nil
}

// checkFormat refuses a directory in another format, and writes the format file in a new one.
func checkFormat(d Disk, dir string) error {
	_, err := readFormat(dir)
	if errors.Is(err, os.ErrNotExist) {
		return replaceFile(d, filepath.Join(dir, formatFile), []byte(formatText), dir)
	}
	return err
}

// laterFormat matches what a later release may write.
var laterFormat = regexp.MustCompile(`^troupe log format ([4-9]|[1-9]\d)`)

// readFormat returns the content of the format file. The error is os.ErrNotExist only for a new directory.
func readFormat(dir string) (string, error) {
	path := filepath.Join(dir, formatFile)
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, os.ErrNotExist) && !isMissing(filepath.Join(dir, partitionsDir)):
		return "", fmt.Errorf("%s is missing: %w", path, ErrFormatCorrupt)
	case err != nil, slices.Contains([]string{formatText, oldFormatText, commitLogFormatText, tieredFormatText}, string(text)):
		return string(text), err
	case laterFormat.Match(text):
		return "", fmt.Errorf("%s contains %q, and this version requires %q: %w", path, text, formatText, ErrVersion)
	}
	return "", fmt.Errorf("%s contains %q: %w", path, text, ErrFormatCorrupt)
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist)
}

// upgradeFormat changes the format file of a directory in the old format, so that earlier releases refuse it from now on.
// Its logs are read as they are. Each gets a manifest when its files next change.
func (s *Store) upgradeFormat() error {
	text, err := os.ReadFile(filepath.Join(s.opts.Dir, formatFile))
	if err != nil || string(text) != oldFormatText {
		return err
	}
	return s.setFormat(formatText)
}

// setFormat changes the format file, durably. It never lowers tieredFormatText.
func (s *Store) setFormat(format string) error {
	s.formatMu.Lock()
	defer s.formatMu.Unlock()
	path := filepath.Join(s.opts.Dir, formatFile)
	if text, err := os.ReadFile(path); err != nil || string(text) == format || string(text) == tieredFormatText {
		return err
	}
	return replaceFile(s.disk, path, []byte(format), s.opts.Dir)
}

// checkLogName refuses names that can't be directory names.
func checkLogName(name string) error {
	if name == "" || len(name) > 230 || name[0] == '.' || strings.ContainsAny(name, "/\\\x00") || strings.HasSuffix(name, installSuffix) {
		return fmt.Errorf("%q can't be the name of a log: it becomes a directory", name)
	}
	return nil
}

// logFiles lists the files in the directory of a log by kind. Each list of indexes is sorted.
type logFiles struct {
	segments, indexes, states []uint64
	rewritten, aborted        []string // rewritten segments and their indexes; the segments of .aborted files
	abortedMarks              []string // the segments of .txn files
	stateMark                 uint64   // the index of the .saved file, or 0
	hasManifest, hasHead      bool
	rest                      []string // temporary files left by a crash
}

// withAborted returns the names of the segments that have a file of aborted transactions, or should have one, in order.
func (f *logFiles) withAborted() []string {
	names := slices.Concat(f.aborted, f.abortedMarks)
	slices.Sort(names)
	return slices.Compact(names)
}

func listLog(dir string) (files logFiles, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return files, err
	}
	for _, e := range entries {
		name := e.Name()
		if i, ok := parseName(name, ""); ok {
			files.segments = append(files.segments, i)
		} else if i, ok := parseName(name, indexSuffix); ok {
			files.indexes = append(files.indexes, i)
		} else if segment, ok := strings.CutSuffix(name, abortedSuffix); ok {
			files.aborted = append(files.aborted, segment)
		} else if segment, ok := strings.CutSuffix(name, abortedMarkSuffix); ok {
			files.abortedMarks = append(files.abortedMarks, segment)
		} else if i, ok := parseName(name, stateSuffix); ok {
			files.states = append(files.states, i)
		} else if i, ok := parseName(name, stateMarkSuffix); ok {
			files.stateMark = i
		} else if strings.HasSuffix(name, tempSuffix) {
			files.rest = append(files.rest, name)
		} else if number, _, ok := strings.Cut(name, "-"); ok && len(number) == 20 {
			files.rewritten = append(files.rewritten, name)
		}
		files.hasManifest = files.hasManifest || name == manifestFileName
		files.hasHead = files.hasHead || name == headFile
	}
	for _, list := range [][]uint64{files.segments, files.indexes, files.states} {
		sort.Slice(list, func(i, j int) bool { return list[i] < list[j] })
	}
	return files, nil
}

func listDirs(path string) (names []string, err error) {
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}
