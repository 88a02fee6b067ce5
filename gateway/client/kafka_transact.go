package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaTransactionalSession is a group member whose franz-go client also publishes, and commits both in one transaction.
//
// A rebalance waits for the current transaction, because franz-go gives up partitions only between transactions
// (BlockRebalanceOnPoll). If the coordinator does not wait that long, it refuses the offsets, and franz-go aborts.
type kafkaTransactionalSession struct {
	*kafkaSender
	member *kafkaGroupSession
	franz  *kgo.GroupTransactSession

	mu         sync.Mutex // guards the fields below
	rebalanced bool       // partitions were given up since the last transaction
	cancelPoll context.CancelFunc
}

func (b *kafkaBackend) joinInTransactions(_ context.Context, m transactionalMember) (transactionalSession, error) {
	s := &kafkaTransactionalSession{kafkaSender: newKafkaSender(m.publisher), cancelPoll: func() {}}
	s.member = b.newGroupSession(m.group, rebalanceObserver{s, m.listener})
	defer close(s.member.ready)
	m.cfg.readCommitted = true
	opts, err := b.options(slices.Concat(s.kafkaSender.options(b.cfg), s.member.options(m.topics, &m.cfg), []kgo.Opt{
		kgo.TransactionalID(m.id), kgo.TransactionTimeout(m.timeout), kgo.BlockRebalanceOnPoll(),
		kgo.RebalanceTimeout(max(m.cfg.rebalanceTimeout(), m.timeout+commitTimeout)),
	}))
	if err == nil {
		if s.franz, err = kgo.NewGroupTransactSession(opts...); err != nil {
			err = fmt.Errorf("%w: %w", ErrOption, err)
		}
	}
	if err != nil {
		s.member.cancelRequests()
		return nil, err
	}
	s.cl = s.franz.Client()
	s.member.cl = s.cl
	b.seeds.restoreLater(s.cl)
	return s, nil
}

// rebalanceObserver interrupts the session's poll when partitions are given up.
type rebalanceObserver struct {
	session *kafkaTransactionalSession
	rebalanceListener
}

func (o rebalanceObserver) partitionsRevoked(partitions []TopicPartition) {
	o.rebalanceListener.partitionsRevoked(partitions)
	o.session.interruptPoll()
}

func (o rebalanceObserver) partitionsLost(partitions []TopicPartition) {
	o.rebalanceListener.partitionsLost(partitions)
	o.session.interruptPoll()
}

func (s *kafkaTransactionalSession) interruptPoll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rebalanced = true
	s.cancelPoll()
}

// preparePoll allows partitions to be given up until the next messages are there. After partitions were given up, franz-go
// would abort the next transaction and report no others that are given up, so it has to end an empty one first.
func (s *kafkaTransactionalSession) preparePoll(ctx context.Context) (context.Context, context.CancelFunc, error) {
	s.cl.AllowRebalance()
	for {
		s.mu.Lock()
		if !s.rebalanced {
			ctx, s.cancelPoll = context.WithCancel(ctx)
			defer s.mu.Unlock()
			return ctx, s.cancelPoll, nil
		}
		s.rebalanced = false
		s.mu.Unlock()
		// An interrupted poll must not cut this short, as it returns to the messages that were dropped.
		endCtx, cancel := s.member.backend.cfg.withTimeout(context.WithoutCancel(ctx))
		_, err := s.franz.End(endCtx, kgo.TryAbort)
		cancel()
		if err != nil {
			return nil, nil, err
		}
	}
}

func (s *kafkaTransactionalSession) membership() groupSession { return s.member }

func (s *kafkaTransactionalSession) poll(ctx context.Context, maxMessages int, add func(polled)) error {
	pollCtx, cancel, err := s.preparePoll(ctx)
	if err != nil {
		return wrapError("reading as a member of "+s.member.group, err)
	}
	defer cancel()
	fetches := s.franz.PollRecords(pollCtx, maxMessages)
	s.mu.Lock()
	rebalanced := s.rebalanced
	s.mu.Unlock()
	if rebalanced {
		return nil // the messages are read again
	}
	if deleted := deletedTopics(fetches); deleted != nil {
		s.cl.AllowRebalance()
		s.member.resubscribe(deleted)
		return nil
	}
	return s.member.deliver(ctx, fetches, add)
}

func (s *kafkaTransactionalSession) begin(ctx context.Context) error {
	if _, _, err := s.cl.ProducerID(ctx); err != nil && ctx.Err() != nil {
		return err
	}
	if err := s.franz.Begin(); err != nil {
		return transactionError(err)
	}
	s.budget.admit()
	return nil
}

func (s *kafkaTransactionalSession) interrupt() { s.budget.refuse(errTransactionEnded) }

func (s *kafkaTransactionalSession) commit(ctx context.Context) error {
	sent := s.requestsWritten.endTransaction.Load()
	committed, err := s.franz.End(ctx, kgo.TryCommit)
	switch {
	case err != nil:
		return commitError(err, s.requestsWritten.endTransaction.Load()-sent)
	case !committed:
		return fmt.Errorf("%w: %w", ErrAborted, errRebalanced)
	}
	return nil
}

func (s *kafkaTransactionalSession) abort(ctx context.Context) error {
	s.stopResending()
	_, err := s.franz.End(ctx, kgo.TryAbort)
	return wrapError("aborting", err)
}

// close leaves the group.
func (s *kafkaTransactionalSession) close(ctx context.Context) error {
	s.budget.close()
	defer s.cancel()
	s.member.noteRemoval(ctx)
	err := s.member.leave(ctx)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}
