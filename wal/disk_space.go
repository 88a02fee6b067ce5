package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// diskSpace monitors the free disk space. If it falls below the reserve, producers are refused; all other writes may
// use the reserve. If that is used up too, the ballast is deleted. This is a file of a few MiB that only reserves
// space, so that votes, metadata and deletions can continue. It is created again once there is room.
type diskSpace struct {
	store   *Store
	reserve int64
	ballast string

	budget    atomic.Int64 // bytes that producers may still write before the free space is checked again
	checkedAt atomic.Int64 // time of the last check, in unix nanoseconds
	refused   atomic.Bool
	lacked    atomic.Int64 // bytes of the last request for which a check has found no room

	mu         sync.Mutex
	hasBallast bool // the ballast exists
}

const (
	defaultReserve = 256 << 20
	minReserve     = 8 << 20
	ballastBytes   = 4 << 20
	// fullBelow is the spare space from which on a disk never counts as full. It holds any batch of the default max.message.bytes.
	fullBelow = 2 << 20
	// spaceCheckInterval is how long a result is used. Other processes write to the disk, too.
	spaceCheckInterval = 500 * time.Millisecond
	// maxSpaceBudget limits the bytes that are written before the free space is checked again.
	maxSpaceBudget = 64 << 20
	// maxHeadroom is several seconds of writes to a fast disk.
	maxHeadroom = 4 << 30
)

var errDiskFull = errors.New("the disk is full up to the reserve: free space, or delete topics or records; writes continue once there is " +
	"enough space")

func newDiskSpace(s *Store) (*diskSpace, error) {
	free, total, err := s.disk.Space(s.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("reading the free space of %s: %w", s.opts.Dir, err)
	}
	r := &diskSpace{store: s, reserve: s.opts.Reserve, ballast: filepath.Join(s.opts.Dir, ballastFile)}
	if r.reserve <= 0 {
		r.reserve = max(minReserve, min(defaultReserve, total/20))
	}
	if info, err := os.Stat(r.ballast); err == nil && info.Size() == ballastBytes {
		r.hasBallast = true
	} else if free > ballastBytes+r.reserve {
		r.createBallast()
	}
	return r, nil
}

// Room returns nil if a producer may write n more bytes to the disk, or an error that clients see as
// KAFKA_STORAGE_ERROR. A large request that doesn't fit is rejected alone. If Room finds that the file system has failed, the store
// fails as after a failed sync.
func (s *Store) Room(n int) error {
	r := s.space
	if r.budget.Add(int64(-n)) >= 0 && s.opts.Now().UnixNano()-r.checkedAt.Load() < int64(spaceCheckInterval) {
		return nil
	}
	err := r.check(int64(n))
	if s.syncer != nil && isDiskFailure(err) {
		s.syncer.fail(err)
	}
	return err
}

// isDiskFailure reports whether err comes from a file system that the kernel has made read-only (ext4) or shut down (XFS).
func isDiskFailure(err error) bool {
	return errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
}

// checkWritable finds a failed file system without writing to it. No sync would fail there, since every write fails before it.
func checkWritable(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_WRONLY, 0)
	if err == nil {
		f.Close()
	} else if isDiskFailure(err) {
		return fmt.Errorf("the file system rejects writes: %w", err)
	}
	return nil
}

// Room is that of the log's store.
func (l *Log) Room(n int) error { return l.store.Room(n) }

// LowOnSpace reports whether the disk is so close to its reserve that files should go which have a copy elsewhere. Each call asks the
// file system, so the caller deletes no more than it has to.
func (s *Store) LowOnSpace() bool {
	free, total, err := s.disk.Space(s.opts.Dir)
	headroom := min(max(2*s.space.reserve, total/20), maxHeadroom)
	return err == nil && free < s.space.reserve+headroom
}

// LowOnSpace is that of the log's store.
func (l *Log) LowOnSpace() bool { return l.store.LowOnSpace() }

// ReleaseBallastFor deletes the ballast if a write has failed with err for lack of space, and reports whether the write should be
// retried. It is for a state without which no file can be deleted. Other states must not use up that space.
func (l *Log) ReleaseBallastFor(err error) bool {
	return outOfSpace(err) && l.store.space.releaseBallast()
}

// check checks the free space, unless the last check was recent and has failed.
func (r *diskSpace) check(n int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.store.opts.Now().UnixNano()
	// the clock may have been set back
	if age := now - r.checkedAt.Load(); r.refused.Load() && age >= 0 && age < int64(spaceCheckInterval) {
		return fmt.Errorf("writing to %s: %w", r.store.opts.Dir, errDiskFull)
	}
	free, _, err := r.store.disk.Space(r.store.opts.Dir)
	if err != nil {
		return fmt.Errorf("reading the free space of %s: %w", r.store.opts.Dir, err)
	}
	if err := checkWritable(r.store.opts.Dir); err != nil {
		return err
	}
	r.checkedAt.Store(now)
	spare := free - r.reserve
	if spare > ballastBytes && !r.hasBallast {
		r.createBallast()
		spare -= ballastBytes
	}
	full := spare < min(n, fullBelow)
	if r.refused.Swap(full) != full {
		r.store.log.Warn().Bool("full", full).Int64("free", free).Int64("reserve", r.reserve).Msg("disk space")
	}
	if spare < n {
		r.lacked.Store(n)
		r.budget.Store(0)
		return fmt.Errorf("writing to %s: %w", r.store.opts.Dir, errDiskFull)
	}
	r.budget.Store(min(spare/2, maxSpaceBudget) - n)
	return nil
}

// releaseBallast deletes the ballast, and refuses producers from now on. It returns true if there was one, in which
// case the failed write should be retried.
func (r *diskSpace) releaseBallast() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.budget.Store(0)
	r.refused.Store(true)
	r.checkedAt.Store(r.store.opts.Now().UnixNano())
	if !r.hasBallast {
		return false
	}
	r.hasBallast = false
	r.store.log.Warn().Msg("the disk is full: the ballast was deleted so that votes, metadata and deletions can continue")
	return os.Remove(r.ballast) == nil
}

// createBallast reserves the ballast's space. Failures are ignored. The caller must hold r.mu, unless r isn't shared
// yet.
func (r *diskSpace) createBallast() {
	f, err := os.OpenFile(r.ballast, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return
	}
	defer f.Close()
	if err := allocate(f, ballastBytes); err != nil {
		os.Remove(r.ballast)
		return
	}
	r.hasBallast = true
}
