package client

import (
	"context"
	"fmt"
	"slices"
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
	return b.newTransactions(id, c), nil
}

func (b *memoryBackend) newTransactions(id string, c publisherConfig) *memoryTransactions {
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
	return s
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

// memoryTransactionalSession is a group member that commits its offsets in transactions. Partitions are given up only
// between two transactions.
type memoryTransactionalSession struct {
	*memoryTransactions
	member *memoryGroupSession
	// polled holds the next offset of each partition that messages were returned of since the last transaction, and begun the
	// offset at which these begin. Only the goroutine that polls uses them.
	polled, begun map[TopicPartition]int64
}

func (b *memoryBackend) joinInTransactions(ctx context.Context, m transactionalMember) (transactionalSession, error) {
	m.cfg.readCommitted = true
	member, err := b.joinGroup(ctx, m.group, m.topics, m.cfg, m.listener)
	if err != nil {
		return nil, err
	}
	return &memoryTransactionalSession{memoryTransactions: b.newTransactions(m.id, m.publisher), member: member.(*memoryGroupSession)}, nil
}

func (s *memoryTransactionalSession) membership() groupSession { return s.member }

func (s *memoryTransactionalSession) poll(ctx context.Context, maxMessages int, add func(polled)) error {
	return s.member.poll(ctx, maxMessages, func(got polled) {
		s.polled, s.begun = got.next, map[TopicPartition]int64{}
		for _, m := range slices.Backward(got.messages) {
			s.begun[TopicPartition{m.Topic, m.Partition}] = m.Offset
		}
		add(got)
	})
}

func (s *memoryTransactionalSession) commit(ctx context.Context) error {
	if err := s.member.commit(ctx, s.polled); err != nil {
		return fmt.Errorf("%w: %w", ErrAborted, s.abortAfter(ctx, err))
	}
	return s.memoryTransactions.commit(ctx)
}

func (s *memoryTransactionalSession) abortAfter(ctx context.Context, cause error) error {
	if err := s.abort(ctx); err != nil {
		return err
	}
	return cause
}

// abort lets the messages be returned again.
func (s *memoryTransactionalSession) abort(ctx context.Context) error {
	s.backend.mu.Lock()
	for tp, offset := range s.begun {
		if _, owned := s.member.nextOffsets[tp]; owned {
			s.member.nextOffsets[tp] = offset
		}
	}
	s.backend.mu.Unlock()
	return s.memoryTransactions.abort(ctx)
}

func (s *memoryTransactionalSession) close(ctx context.Context) error { return s.member.leave(ctx) }
