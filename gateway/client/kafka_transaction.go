package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaTransactions publishes in transactions, with a franz-go client of its own.
type kafkaTransactions struct {
	*kafkaSender
	backend *kafkaBackend
	opts    []kgo.Opt
	// unfinished reports that the last transaction may still be open.
	unfinished bool

	id      string
	timeout time.Duration
	// published reports that the current transaction has a message. franz-go ends no other, so endUnpublished does, if a Member has added
	// offsets. It returns how many requests it has written.
	published      atomic.Bool
	endUnpublished func(ctx context.Context, commit bool) (int64, error)
	// added is the last group that was added to the current transaction.
	added addedGroup
	// strayOffsets reports that a request with the current transaction's offsets may still be on its way.
	strayOffsets bool
	// unusable is set if a request of such a transaction may still arrive. The next one has the same epoch, so it would be ended, or get
	// earlier offsets.
	unusable error
}

func (b *kafkaBackend) newTransactionalSender(id string, timeout time.Duration, c publisherConfig) (transactionalSender, error) {
	s := &kafkaTransactions{kafkaSender: newKafkaSender(c), backend: b, id: id, timeout: timeout}
	s.opts = append(s.kafkaSender.options(b.cfg), kgo.TransactionalID(id), kgo.TransactionTimeout(timeout))
	var err error
	s.cl, err = b.newKafkaClient(s.opts...)
	return s, err
}

func (s *kafkaTransactions) begin(ctx context.Context) error {
	if s.unfinished {
		if err := s.abort(ctx); err != nil {
			return err
		}
	}
	if s.unusable != nil {
		return s.unusable
	}
	s.published.Store(false)
	s.endUnpublished, s.added, s.strayOffsets = nil, addedGroup{}, false
	// BeginTransaction would also get the producer id, but without ctx.
	producer, epoch, failure := s.cl.ProducerID(ctx)
	if failure != nil && ctx.Err() != nil {
		return transactionError(failure)
	}
	err := s.cl.BeginTransaction()
	if _, rejected := errors.AsType[*kerr.Error](failure); err != nil && rejected {
		err = failure
		if !isFenced(failure) {
			err = s.beginWithNewClient(ctx, producer, epoch)
		}
	}
	if err != nil {
		return transactionError(err)
	}
	s.budget.admit()
	return nil
}

// beginWithNewClient replaces a franz-go client whose producer the cluster has rejected, as after a timeout or the expiry of its
// transactional id. franz-go would return that error forever.
func (s *kafkaTransactions) beginWithNewClient(ctx context.Context, producer int64, epoch int16) error {
	if err := s.reclaimID(ctx, producer, epoch); err != nil {
		return err
	}
	cl, err := s.backend.newKafkaClient(s.opts...)
	if err != nil {
		return err
	}
	s.cl.Close()
	s.cl = cl
	if _, _, err := cl.ProducerID(ctx); err != nil && ctx.Err() != nil {
		return err
	}
	return cl.BeginTransaction()
}

// reclaimID fails if another publisher has taken over the transactional id from this producer (KIP-360). A new client would fence it.
func (s *kafkaTransactions) reclaimID(ctx context.Context, producer int64, epoch int16) error {
	if producer < 0 {
		return nil
	}
	q := &kmsg.InitProducerIDRequest{TransactionalID: &s.id, TransactionTimeoutMillis: int32(s.timeout.Milliseconds()),
		ProducerID: producer, ProducerEpoch: epoch}
	r, err := q.RequestWith(ctx, s.cl)
	if err != nil || r.ErrorCode == kerr.ConcurrentTransactions.Code { // the new client waits for the last transaction to end
		return err
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch)
}

// loseProducer reports whether err means that the producer's id or epoch is not valid any more, so that it has nothing to abort.
func loseProducer(err error) bool {
	return errors.Is(err, kerr.InvalidTxnState) || errors.Is(err, kerr.InvalidProducerIDMapping) || errors.Is(err, kerr.UnknownProducerID)
}

// transactionError converts an error of a request to the transaction coordinator.
func transactionError(err error) error {
	if isFenced(err) {
		return fmt.Errorf("%w: %w", ErrFenced, err)
	}
	return wrapError("contacting the transaction's coordinator", err)
}

func (s *kafkaTransactions) interrupt() { s.budget.refuse(errTransactionEnded) }

func (s *kafkaTransactions) send(ctx context.Context, m Message, f *Future) {
	s.published.Store(true)
	s.kafkaSender.send(ctx, m, f)
}

// endOffsets ends a transaction that has offsets, and no messages.
func (s *kafkaTransactions) endOffsets(ctx context.Context, commit bool) error {
	end := s.endUnpublished
	if s.endUnpublished = nil; end == nil || s.published.Load() {
		return nil
	}
	sent, err := end(ctx, commit)
	if err != nil || sent > 1 || s.strayOffsets {
		s.unusable = fmt.Errorf("%w: its last transaction has not ended in order", ErrFenced)
	}
	if err != nil {
		return commitError(err, sent)
	}
	return nil
}

func (s *kafkaTransactions) commit(ctx context.Context) error {
	if err := s.endOffsets(ctx, true); err != nil {
		return err
	}
	sent := s.requestsWritten.endTransaction.Load()
	err := s.cl.EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		return nil
	}
	sent = s.requestsWritten.endTransaction.Load() - sent
	s.unfinished = true // franz-go still has to abort
	return commitError(err, sent)
}

// commitError returns the error of a commit for which sent requests were written. A refusal says what has happened only if
// it is the response to the first of them: otherwise an earlier one may have committed the transaction.
func commitError(err error, sent int64) error {
	var refusal *kerr.Error
	refused := errors.As(err, &refusal) && !refusal.Retriable && refusal != kerr.UnknownServerError
	if sent > 1 || sent == 1 && !refused {
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, wrapError("committing", err))
	}
	if err := transactionError(err); errors.Is(err, ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrAborted, wrapError("committing", err))
}

func (s *kafkaTransactions) abort(ctx context.Context) error {
	s.unfinished = true
	s.stopResending()
	if err := s.endOffsets(ctx, false); errors.Is(err, ErrFenced) {
		return err
	}
	if err := s.cl.AbortBufferedRecords(ctx); err != nil {
		return wrapError("waiting for responses", err)
	}
	if err := s.cl.EndTransaction(ctx, kgo.TryAbort); err != nil && !loseProducer(err) {
		return transactionError(err)
	}
	s.unfinished = false
	return nil
}

func (s *kafkaTransactions) close(context.Context) error {
	s.budget.close()
	s.cl.Close()
	s.cancel()
	return nil
}
