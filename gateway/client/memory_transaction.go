package client

import (
	"context"
	"time"
)

// memoryTransaction is a transaction of a Memory. Its messages are in the logs from the start, and their readers look at
// its state.
type memoryTransaction struct{ state memoryTransactionState }

type memoryTransactionState int8

const (
	memoryOpen memoryTransactionState = iota
	memoryCommitted
	memoryAborted
)

func (t *memoryTransaction) open() bool    { return t != nil && t.state == memoryOpen }
func (t *memoryTransaction) visible() bool { return t == nil || t.state == memoryCommitted }

// memoryTransactions publishes in transactions.
type memoryTransactions struct {
	*memorySender
	id      string
	current *memoryTransaction // guarded by the cluster's lock; nil between transactions
	fenced  bool               // guarded by the cluster's lock
}

func (b *memoryBackend) newTransactionalSender(id string, _ time.Duration, c publisherConfig) (transactionalSender, error) {
	s := &memoryTransactions{memorySender: &memorySender{backend: b, cfg: c}, id: id}
	s.transaction = func() (*memoryTransaction, error) {
		switch {
		case s.fenced:
			return nil, ErrFenced
		case s.current == nil:
			return nil, errTransactionEnded
		}
		return s.current, nil
	}
	return s, nil
}

func (s *memoryTransactions) begin(ctx context.Context) error {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.fenced {
		return ErrFenced
	}
	if previous := s.backend.publishers[s.id]; previous != s {
		if previous != nil {
			previous.endLocked(memoryAborted)
			previous.fenced = true
		}
		s.backend.publishers[s.id] = s
	}
	s.current = &memoryTransaction{}
	return nil
}

// endLocked ends the current transaction, if there is one. The caller holds the cluster's lock.
func (s *memoryTransactions) endLocked(state memoryTransactionState) {
	if s.current != nil {
		s.current.state = state
		s.current = nil
		s.backend.notifyChange()
	}
}

func (s *memoryTransactions) interrupt() {}

func (s *memoryTransactions) commit(context.Context) error {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	if s.fenced {
		return ErrFenced
	}
	s.endLocked(memoryCommitted)
	return nil
}

func (s *memoryTransactions) abort(context.Context) error {
	s.backend.mu.Lock()
	defer s.backend.mu.Unlock()
	if s.fenced {
		return ErrFenced
	}
	s.endLocked(memoryAborted)
	return nil
}
