package wal

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

const (
	// defaultCommitLogBytes is the size to which the commit log grows, unless that is more than the disk's commitLogShare-th part.
	defaultCommitLogBytes = 256 << 20
	commitLogShare        = 50
	// MinCommitLogBytes is the smallest limit of the commit log's size.
	MinCommitLogBytes = 64 << 10
	// maxGrowthStep is how much the commit log grows at a time. The next cycle waits for that write.
	maxGrowthStep = 1 << 20
)

// commitLog is the file in which one write makes the appends of many logs durable (doc.go). Only the goroutine of its cycles writes
// it. The syncer's mutex guards the fields that change.
type commitLog struct {
	file  *os.File
	salt  uint64
	limit int64 // of the file's size

	ring        commitRing
	lap         commitLap
	mark        commitMark // for the journal's next sync
	generations uint64     // that were assigned since the start
	isAnnounced bool       // the journal on disk no longer refers to the cycles of the last process
	cannotGrow  bool       // the disk had no room; it is tried again after a checkpoint
}

// beginCommitLog discards what the commit log holds, which must have been replayed, and prepares it for this process. It returns nil
// if the store runs without one.
func (s *Store) beginCommitLog() (*commitLog, error) {
	path := filepath.Join(s.opts.Dir, commitLogFile)
	if s.opts.CommitLogBytes < 0 {
		if s.journal.magic == commitLogJournalMagic {
			if err := s.endCommitLog(); err != nil {
				return nil, err
			}
		}
		return nil, ignoreMissing(os.Remove(path))
	}
	_, total, err := s.disk.Space(s.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("reading the free space of %s: %w", s.opts.Dir, err)
	}
	c := &commitLog{salt: newSalt(), limit: s.opts.CommitLogBytes}
	if c.limit == 0 {
		c.limit = min(defaultCommitLogBytes, total/commitLogShare)
	}
	c.limit, c.mark = max(c.limit, MinCommitLogBytes)/commitBlock*commitBlock, commitMark{salt: c.salt, first: 1}
	if c.file, err = openDirect(path); err == nil {
		err = s.setFormat(commitLogFormatText)
	}
	if outOfSpace(err) && s.journal.entries.commit.salt == 0 {
		c.file.Close()
		s.log.Warn().Err(err).Str("data", s.opts.Dir).Msg("the disk is full, so the commit log is not used until the next start")
		return nil, nil
	}
	if err == nil {
		err = s.announceCommitLog(c)
	}
	if err != nil {
		c.file.Close()
		return nil, fmt.Errorf("preparing the commit log %s: %w", path, err)
	}
	return c, nil
}

// announceCommitLog has the journal refer to c from now on.
func (s *Store) announceCommitLog(c *commitLog) error {
	// A process that was killed may have left the names of the commit log and the format file unsynced.
	if err := syncDir(s.disk, s.opts.Dir); err != nil {
		return err
	}
	if err := s.journal.beginCommitLog(c.mark); err != nil {
		return err
	}
	info, err := c.file.Stat()
	if err != nil {
		return err
	}
	c.ring = newCommitRing(min(info.Size()/commitBlock*commitBlock, c.limit))
	if info.Size() > c.limit && !s.journal.mustSync { // else the next start may replay it again
		return s.disk.Truncate(c.file, c.limit)
	}
	return nil
}

// endCommitLog deletes the commit log, and makes the directory one of format 2, which the previous release opens. All files
// must be synced.
func (s *Store) endCommitLog() error {
	err := s.returnToFormat2()
	if outOfSpace(err) && (s.syncer == nil || s.syncer.failure() == nil) && s.space.releaseBallast() {
		err = s.returnToFormat2()
	}
	if err != nil {
		return err
	}
	return ignoreMissing(os.Remove(filepath.Join(s.opts.Dir, commitLogFile)))
}

func (s *Store) returnToFormat2() error {
	if err := s.journal.endCommitLog(s.opts.Dir); err != nil {
		return err
	}
	return s.setFormat(formatText)
}

func newSalt() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return binary.BigEndian.Uint64(b[:]) | 1
}

func (c *commitLog) newGeneration() uint64 {
	c.generations++
	return c.generations
}

// cycleLimit returns the greatest length of a cycle. Further requests sync their files.
func (c *commitLog) cycleLimit() int { return int(min(maxCycleBytes, c.limit/4)) }

func (c *commitLog) canGrow() bool { return c.ring.size < c.limit && !c.cannotGrow && !c.ring.isClosed }

// growthStep returns by how much the file grows after a cycle. It grows as it is used, so a quiet node needs little disk.
func (c *commitLog) growthStep(hadNoRoom bool) int64 {
	if !c.canGrow() || !hadNoRoom && c.ring.used() <= c.ring.size/2 {
		return 0
	}
	return min(max(c.ring.size, MinCommitLogBytes), maxGrowthStep, c.limit-c.ring.size)
}

// needsCheckpoint reports whether the commit log is short of room after a cycle. Growing gives it none while it is wrapped.
func (c *commitLog) needsCheckpoint(hadNoRoom bool) bool {
	r := &c.ring
	switch {
	case r.isEmpty():
		return false
	case hadNoRoom:
		return true
	case c.canGrow() && !r.wrapped():
		return false
	}
	return r.free() <= r.used()
}

// zeroBlocks is never written to, so it needs no physical memory.
var zeroBlocks = sync.OnceValue(func() []byte { return alignedBuffer(maxGrowthStep) })

// growCommitLog adds blocks to the file. They are written, not only allocated, so that later writes change no metadata of the file
// system.
func (y *syncer) growCommitLog(step int64) {
	c := y.commitLog
	err := y.store.Room(int(step))
	if err == nil {
		err = y.store.disk.WriteDirect(c.file, zeroBlocks()[:step], c.ring.size)
		if err != nil && !outOfSpace(err) {
			y.fail(fmt.Errorf("enlarging the commit log: %w", err))
		}
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	if c.cannotGrow = err != nil; err == nil {
		c.ring.size += step
	}
}
