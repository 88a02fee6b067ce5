package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
)

// A state, INDEX.state, is a snapshot of the owner's state as of that index:
//
//	 0  4  CRC-32C of everything after this field
//	 4  4  "STAT"
//	 8  8  index, big-endian
//	16     the owner's bytes
//
// The empty file INDEX.saved names the newest state, so that its loss is noticed: a log may also lack a state because the disk was full
// when its head was dropped. Earlier releases neither write nor read it, and recovery adds it.
const stateHeader = 16

// statesKept is the number of snapshots that a log keeps. If the newest one is damaged, the previous one is used.
const statesKept = 2

// stateFiles manages the states of a log. They are written in the background.
type stateFiles struct {
	log *Log

	mu     sync.Mutex
	kept   []uint64 // on disk, oldest first
	marked uint64   // index of the .saved file, or 0
	queued uint64   // index of the snapshot that waits to be written, or 0

	// abortedTo is the offset up to which all aborted transactions are on disk (aborted.go).
	abortedTo atomic.Int64
}

// SaveState stores a snapshot of the partition's state as of index, durably and in the background, with the aborted
// transactions added so far. The newest two are kept. done may be nil. It is called on another goroutine once the
// snapshot is on disk or saving has failed, and not at all if a newer snapshot follows first or the log is removed.
func (l *Log) SaveState(index uint64, state []byte, done func(error)) {
	s := &l.states
	s.mu.Lock()
	s.queued = index
	s.mu.Unlock()
	l.store.states.add(&pendingState{of: s, index: index, state: state, aborted: l.unsavedAborted(), done: done})
}

func (s *stateFiles) path(index uint64) string { return segmentPath(s.log.dir, index) + stateSuffix }

func (s *stateFiles) markPath(index uint64) string {
	return segmentPath(s.log.dir, index) + stateMarkSuffix
}

// markNewest moves the mark forward to the newest state. That needs no sync and may fail, since an older mark never claims too much.
func (s *stateFiles) markNewest() {
	n := len(s.kept)
	if n == 0 || s.kept[n-1] <= s.marked {
		return
	}
	path := s.markPath(s.kept[n-1])
	if s.marked != 0 && os.Rename(s.markPath(s.marked), path) == nil || os.WriteFile(path, nil, 0o640) == nil {
		s.marked = s.kept[n-1]
	}
}

// keep notes a state that is durable, and removes old ones. If that fails, the next call tries again. The caller holds mu.
func (s *stateFiles) keep(index uint64) {
	if n := len(s.kept); n == 0 || s.kept[n-1] != index {
		s.kept = append(s.kept, index)
	}
	s.markNewest()
	for len(s.kept) > statesKept && ignoreMissing(os.Remove(s.path(s.kept[0]))) == nil {
		s.kept = s.kept[1:]
	}
}

func encodeState(index uint64, state []byte) []byte {
	b := make([]byte, stateHeader, stateHeader+len(state))
	copy(b[4:], "STAT")
	binary.BigEndian.PutUint64(b[8:], index)
	b = append(b, state...)
	binary.BigEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b
}

// dropAfter removes the states after index, because their indexes will be used again for different entries.
func (s *stateFiles) dropAfter(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queued > index {
		s.queued = 0
	}
	if s.marked > index {
		os.Remove(s.markPath(s.marked))
		s.marked = 0
	}
	for n := len(s.kept); n > 0 && s.kept[n-1] > index; n-- {
		os.Remove(s.path(s.kept[n-1]))
		s.kept = s.kept[:n-1]
	}
}

// LoadState returns the newest readable snapshot at or below LastIndex, and index 0 if there is none. If a newer one
// can't be read, and the log no longer reaches back to the returned one, the state in between is lost. That is recorded
// as damage.
func (l *Log) LoadState() (index uint64, state []byte, err error) {
	s := &l.states
	s.mu.Lock()
	defer s.mu.Unlock()
	found, err := findState(l.dir, s.kept, s.marked, l.tail.last)
	if found.lost > 0 {
		l.store.log.Warn().Err(err).Str("log", l.name).Uint64("index", found.lost).
			Msg("a snapshot of the state can't be read; an older one is used")
	}
	gap := found.leavesGap(l.head.first)
	if err != nil && (found.index == 0 || gap) {
		return 0, nil, err
	}
	if gap {
		_ = l.damage.add(found.damage(l.dir, l.head.first))
	}
	return found.index, found.state, nil
}

// foundState is the newest readable state of a log. Its index is 0 if there is none.
type foundState struct {
	index uint64
	state []byte
	lost  uint64 // index of a newer one that is unreadable or missing, or 0
}

// findState reads the states up to the index last. The error is that of a newer state which may not be corrupt.
func findState(dir string, kept []uint64, marked, last uint64) (found foundState, err error) {
	for _, index := range slices.Backward(kept) {
		if index > last {
			continue
		}
		state, cause := readState(dir, index)
		if cause == nil {
			found.index, found.state = index, state
			break
		}
		found.lost = max(found.lost, index)
		if !errors.Is(cause, errBadState) {
			err = cause
		}
	}
	if found.index < marked && marked <= last {
		found.lost = max(found.lost, marked)
	}
	return found, err
}

// leavesGap reports whether a state is lost that a log which begins with the entry at first can't restore.
func (f foundState) leavesGap(first uint64) bool { return f.lost > 0 && f.index+1 < first }

func (f foundState) damage(dir string, first uint64) Damage {
	return Damage{File: segmentPath(dir, f.lost) + stateSuffix, FirstIndex: f.index + 1, Reason: fmt.Sprintf(
		"the snapshot of the state can't be read, and the log, which begins with entry %d, does not reach back to the one before it",
		first)}
}

var errBadState = errors.New("the snapshot is corrupt")

func readState(dir string, index uint64) ([]byte, error) {
	path := segmentPath(dir, index) + stateSuffix
	b, err := os.ReadFile(path)
	if errors.Is(err, syscall.EIO) {
		return nil, fmt.Errorf("%w: %w", errBadState, err)
	}
	if err != nil {
		return nil, err
	}
	if len(b) < stateHeader || string(b[4:8]) != "STAT" || binary.BigEndian.Uint64(b[8:]) != index ||
		crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b) {
		return nil, fmt.Errorf("%s: %w", path, errBadState)
	}
	return b[stateHeader:], nil
}
