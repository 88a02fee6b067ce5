package client

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// initTimeout limits an attempt to get a producer's epoch. A node may hold the cluster's first such request for 7 s while it creates the
// coordinators' topic. If a retry overtook it, it would fence this producer.
const initTimeout = 10 * time.Second

// natsTransactions publishes in transactions. Each has an epoch of its own, and so a natsSender of its own.
type natsTransactions struct {
	backend *natsBackend
	id      string
	timeout time.Duration
	cfg     publisherConfig
	// producer is that of the current transaction, or of the next one. It is nil if the cluster has to assign one.
	producer *model.Producer
	// previous is the last producer, whose successor the cluster is asked for after an error.
	previous *model.Producer
	// unfinished reports that the last transaction may still be open.
	unfinished bool
	// hasOffsets reports that a Member has added offsets to the current transaction.
	hasOffsets bool

	mu     sync.Mutex  // guards sender
	sender *natsSender // of the current transaction; nil between transactions
}

func (b *natsBackend) newTransactionalSender(id string, timeout time.Duration, c publisherConfig) (transactionalSender, error) {
	return &natsTransactions{backend: b, id: id, timeout: timeout, cfg: c}, nil
}

func (s *natsTransactions) transaction() *model.Transaction {
	return &model.Transaction{TransactionalID: s.id, Producer: *s.producer}
}

func (s *natsTransactions) begin(ctx context.Context) error {
	ctx, cancel := s.backend.cfg.withTimeout(ctx)
	defer cancel()
	if s.unfinished {
		if err := s.abort(ctx); err != nil {
			return err
		}
	}
	if s.producer == nil {
		request := model.TransactionalProducer{TransactionalID: s.id, TimeoutMillis: s.timeout.Milliseconds(), Previous: s.previous}
		var producer model.Producer
		subject := protocol.AdminSubject(protocol.InitTransactions)
		err := s.backend.requestWithin(ctx, initTimeout, "getting a producer id", subject, request, &producer)
		if err != nil {
			return transactionError(err)
		}
		s.producer = &producer
	}
	sender, err := s.backend.newNATSSender(s.cfg, s.transaction())
	if err != nil {
		return err
	}
	s.setSender(sender)
	s.hasOffsets = false
	return nil
}

func (s *natsTransactions) currentSender() *natsSender {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sender
}

func (s *natsTransactions) setSender(sender *natsSender) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sender = sender
}

func (s *natsTransactions) send(ctx context.Context, m Message, f *Future) {
	s.currentSender().send(ctx, m, f)
}

func (s *natsTransactions) flush(ctx context.Context) error { return s.currentSender().flush(ctx) }

func (s *natsTransactions) interrupt() {
	if sender := s.currentSender(); sender != nil {
		sender.interrupt()
	}
}

// closeSender gives up the messages that are not acknowledged.
func (s *natsTransactions) closeSender() {
	sender := s.currentSender()
	if sender == nil {
		return
	}
	s.setSender(nil)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = sender.close(ctx) // it reports that messages are given up
}

func (s *natsTransactions) commit(ctx context.Context) error {
	published := s.currentSender().hasPublished()
	s.closeSender()
	if !published && !s.hasOffsets {
		return nil
	}
	return s.end(ctx, true)
}

func (s *natsTransactions) abort(ctx context.Context) error {
	s.closeSender()
	err := s.end(ctx, false)
	if errors.Is(err, ErrFenced) {
		return err
	}
	if err != nil && !errors.Is(err, ErrAborted) {
		return wrapNATSError("aborting a transaction", errors.Join(ctx.Err(), err))
	}
	return nil
}

// end ends the transaction, and gets the producer of the next one. The request can be repeated: it is answered in the same
// way again.
func (s *natsTransactions) end(ctx context.Context, commit bool) error {
	if s.producer == nil {
		s.unfinished = false
		return nil
	}
	payload, err := json.Marshal(model.EndedTransaction{Transaction: *s.transaction(), Commit: commit})
	if err != nil {
		return err
	}
	s.unfinished = true
	// undecided counts the requests that may have taken effect. That includes those with a retriable error: a coordinator that loses its
	// leadership returns one for a commit that its successor may find in the log.
	undecided := int64(0)
	for n := 0; ; n++ {
		var next model.Producer
		err := s.backend.requestOnce(ctx, protocol.AdminSubject(protocol.EndTransaction), payload, &next)
		if err == nil {
			s.producer, s.unfinished = &next, false
			return nil
		}
		var response *model.Error
		if errors.As(err, &response) && response.Code != kerr.RequestTimedOut.Code && !response.Retriable {
			s.previous, s.producer, s.unfinished = s.producer, nil, false
			if !commit { // it does not matter whether an earlier request has aborted the transaction
				undecided = 0
			}
			return commitError(err, undecided+1)
		}
		if !neverReceived(err) {
			undecided++
		}
		if errors.Is(err, nats.ErrConnectionClosed) || s.backend.backOff(ctx, n) != nil {
			return commitError(errors.Join(ctx.Err(), err), undecided)
		}
	}
}

func (s *natsTransactions) close(context.Context) error {
	s.closeSender()
	return nil
}

// hasPublished reports whether any message was published.
func (s *natsSender) hasPublished() bool {
	for _, p := range s.allPartitions() {
		p.mu.Lock()
		added := p.added
		p.mu.Unlock()
		if added > 0 {
			return true
		}
	}
	return false
}
