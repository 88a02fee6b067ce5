package directories

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal"
)

// A log moves to another directory in these steps:
//
//	1  Most of it is copied while its partition goes on.
//	2  The partition closes the log, and opens it again. Before that, Open copies the rest and records the new place. That
//	   record decides: until then, the log in the old place counts. Nobody can open that one meanwhile, nor later.
//	3  The log in the old place is deleted.
//
// The replica stays the same, with its raft id, its vote and all that it acknowledged.

var (
	// ErrUnknown means that a path is none of the node's data directories.
	ErrUnknown = errors.New("it is not a data directory of this node")

	errCancelled = errors.New("the move was cancelled")
)

// maxPending is how many bytes the last round of step 1 may have copied. About as many may be left for step 2, beside the
// log's last file.
const maxPending = 4 << 20

// reopenTimeout is how long a partition may take to close its log, before it is asked again.
const reopenTimeout = 10 * time.Second

// move is the move of a log to another directory.
type move struct {
	log      string
	from, to *directory
	copy     *wal.LogCopy
	copied   atomic.Int64
	prepared atomic.Bool     // step 1 has succeeded
	wanted   context.Context // ends when the move is cancelled
	cancel   func()

	done chan struct{} // is closed when step 2 is done, or has failed
	err  error         // of step 2, guarded by the log's lock

	removeOld sync.Once // step 3
}

// readersLeave is the time between steps 2 and 3. In the meantime, the partition's readers change to the new place.
const readersLeave = 100 * time.Millisecond

// Move starts moving a log to the directory with a path, or cancels its move if the log is there. A log that doesn't exist
// yet will be created there. While a log is being opened, Move waits. Errors wrap ErrUnknown or partitions.ErrOffline.
func (s *Set) Move(log, path string) error {
	to := s.byPath(path)
	if to == nil {
		return fmt.Errorf("moving a log to %s: %w", path, ErrUnknown)
	}
	if to.err() != nil {
		return fmt.Errorf("moving a log to %s: %w: %v", path, partitions.ErrOffline, to.err())
	}
	s.cancelMove(log, to)
	defer s.locks.lock(log)()
	from, lost, err := s.locate(log)
	if lost {
		err = fmt.Errorf("the data directory of %s is missing: %w", log, partitions.ErrOffline)
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested[log] = s.o.Clock.Now()
	if old := s.moves[log]; old != nil {
		if old.to == to {
			return nil
		}
		old.cancel()
		delete(s.moves, log)
	}
	switch {
	case s.closed:
		return errors.New("the node is stopping")
	case from == nil:
		s.wanted[log] = to
	case from != to:
		m := &move{log: log, from: from, to: to, copy: from.store.CopyTo(to.store, log), done: make(chan struct{})}
		m.wanted, m.cancel = context.WithCancel(context.Background())
		m.copy.Pace = func(n int) error { return s.pace(m, n) }
		s.moves[log] = m
		s.running.Add(1)
		go s.run(m)
	}
	return nil
}

// byPath returns the directory with a path, or nil.
func (s *Set) byPath(path string) *directory {
	for _, d := range s.dirs {
		if d.Path == path {
			return d
		}
	}
	return nil
}

// pace limits the speed of step 1.
func (s *Set) pace(m *move, n int) error {
	m.copied.Add(int64(n))
	if rate := s.o.CopyRate(); rate > 0 && !m.prepared.Load() {
		s.sleep(m.wanted.Done(), time.Duration(float64(n)/float64(rate)*float64(time.Second)))
	}
	if m.wanted.Err() != nil {
		return errCancelled
	}
	return nil
}

// sleep waits for d, or until end is closed.
func (s *Set) sleep(end <-chan struct{}, d time.Duration) {
	over := make(chan struct{})
	timer := s.o.Clock.AfterFunc(d, func() { close(over) })
	defer timer.Stop()
	select {
	case <-over:
	case <-end:
	}
}

// run carries out a move. One log is copied at a time.
func (s *Set) run(m *move) {
	defer s.running.Done()
	s.copying.Lock()
	defer s.copying.Unlock()
	defer m.cancel()
	err := s.prepare(m)
	m.prepared.Store(err == nil)
	for err == nil {
		unlock := s.locks.lock(m.log)
		err = s.finish(m)
		if unlock(); !errors.Is(err, wal.ErrOpen) {
			break
		}
		err = nil
		s.o.Reopen(m.log)
		s.sleep(m.done, reopenTimeout)
	}
	if err == nil {
		s.sleep(m.wanted.Done(), readersLeave)
		err = s.removeOld(m)
	} else {
		m.copy.Discard()
	}
	s.endMove(m)
	logged := s.o.Log.Info()
	if err != nil && !errors.Is(err, errCancelled) {
		logged = s.o.Log.Error().Err(err)
	}
	logged.Str("log", m.log).Str("from", m.from.Path).Str("to", m.to.Path).Bool("cancelled", errors.Is(err, errCancelled)).
		Msg("the move of a log to another data directory has ended")
}

// removeOld carries out step 3, if it was not done yet.
func (s *Set) removeOld(m *move) (err error) {
	m.removeOld.Do(func() {
		err = m.copy.RemoveOriginal()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.moved, m.log)
	})
	return err
}

// removeOldCopy deletes the old copy of a log at once, before it could be taken for another log with the same name.
func (s *Set) removeOldCopy(log string) error {
	s.mu.Lock()
	m := s.moved[log]
	s.mu.Unlock()
	if m == nil {
		return nil
	}
	return s.removeOld(m)
}

// prepare carries out step 1. What is written meanwhile is copied, too, until little is left for step 2. If records are
// written faster than CopyRate, that is never the case.
func (s *Set) prepare(m *move) error {
	for {
		before := m.copied.Load()
		if err := m.copy.Prepare(); err != nil || m.copied.Load()-before <= maxPending {
			return err
		}
	}
}

func (s *Set) endMove(m *move) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.moves[m.log] == m {
		delete(s.moves, m.log)
	}
}

// finish carries out step 2, if it was not done yet. It returns an error that wraps wal.ErrOpen while the log is open. The
// caller holds the log's lock.
func (s *Set) finish(m *move) error {
	select {
	case <-m.done:
		return m.err
	default:
	}
	if m.wanted.Err() != nil {
		m.err = errCancelled
	} else if m.err = m.copy.Finish(); errors.Is(m.err, wal.ErrOpen) {
		return m.err
	}
	if m.err == nil {
		if m.err = s.placement.record(m.log, s.recorded(m.to)); m.err != nil {
			m.copy.Discard() // the partition opens the original next
		}
	}
	if m.err == nil {
		m.from.logs.Add(-1)
		m.to.logs.Add(1)
		s.mu.Lock()
		s.moved[m.log] = m
		s.mu.Unlock()
	}
	close(m.done)
	return m.err
}

// recorded returns how the placement refers to a directory.
func (s *Set) recorded(d *directory) string {
	if d == s.dirs[0] {
		return removed
	}
	return d.ID
}

// finishMove carries out step 2 for a log that is being opened. If it fails, the log is where it was.
func (s *Set) finishMove(log string) {
	s.mu.Lock()
	m := s.moves[log]
	s.mu.Unlock()
	if m != nil && m.prepared.Load() {
		_ = s.finish(m) // run reports it
	}
}

// cancelMove ends the move of a log that is to be in another directory, or is to be removed if to is nil. The log may
// have moved nevertheless. That is certain once the caller has the log's lock.
func (s *Set) cancelMove(log string, to *directory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.wanted, log)
	if m := s.moves[log]; m != nil && m.to != to {
		m.cancel()
		delete(s.moves, log)
	}
}
