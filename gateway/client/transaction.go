package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Every error of a transaction that failed is one of these three, for errors.Is. They say what happened to its messages
// and what to do.
var (
	// ErrAborted means that the transaction was aborted: consumers that read committed messages see none of its messages,
	// and no offsets were committed. To publish the messages, begin another transaction.
	ErrAborted = errors.New("the transaction was aborted")
	// ErrFenced means that another publisher has begun to use the transactional id, or that the cluster has aborted the
	// transaction because it did not hear from this publisher in time. The transaction was aborted. Close this publisher:
	// it can't be used any more. Go on with a new one only if no other is meant to have the id.
	ErrFenced = errors.New("the publisher was fenced: its transactional id is in use elsewhere, or its transaction took too long")
	// ErrOutcomeUnknown means that the response to a commit was lost: either all messages of the transaction become
	// visible, or none. Find out which by reading, before you publish them again.
	ErrOutcomeUnknown = errors.New("it is not known whether the transaction was committed")
)

// TransactionOption changes the configuration of transactions.
type TransactionOption func(*transactionConfig)

type transactionConfig struct {
	timeout   time.Duration
	publisher []PublisherOption
}

// defaultTransactionTimeout is shorter than Kafka's minute, because consumers of committed messages wait for transactions
// whose publisher has died.
const defaultTransactionTimeout = 30 * time.Second

func configureTransactions(opts []TransactionOption) transactionConfig {
	c := transactionConfig{timeout: defaultTransactionTimeout}
	for _, o := range opts {
		o(&c)
	}
	c.timeout = positiveOr(c.timeout, defaultTransactionTimeout)
	return c
}

// configurePublisher returns the configuration of the publisher in transactions. Messages fail at the latest when their
// transaction does.
func (c *transactionConfig) configurePublisher() (publisherConfig, error) {
	p := configurePublisher(c.publisher)
	if p.err == nil && p.acks != AcksAll {
		p.err = fmt.Errorf("%w: messages of transactions need AcksAll", ErrOption)
	}
	p.deliveryTimeout = min(p.deliveryTimeout, c.timeout)
	return p, p.err
}

// TransactionTimeout is how long a transaction may stay open before it is aborted; 30 s by default. If a publisher dies,
// consumers that read committed messages wait that long for the messages behind its transaction. The cluster limits it
// (transaction.max.timeout.ms).
func TransactionTimeout(d time.Duration) TransactionOption {
	return func(c *transactionConfig) { c.timeout = d }
}

// PublishWith sets options for publishing in transactions, such as Compress.
func PublishWith(opts ...PublisherOption) TransactionOption {
	return func(c *transactionConfig) { c.publisher = append(c.publisher, opts...) }
}

// Transaction is an open transaction. Consumers that read committed messages see all of its messages or none, in all
// topics. It is safe for concurrent use.
type Transaction struct {
	owner  string // names what began it, for errors
	client *client
	sender transactionalSender
	// managed reports that Transact ends the transaction, and not the application.
	managed bool
	// ctx ends when the transaction's timeout has passed, or when the transaction has ended.
	ctx       context.Context
	cancel    context.CancelCauseFunc
	stopTimer func() bool
	finished  chan struct{} // closed when the transaction has ended
	onEnd     func(error)   // called with the outcome before finished is closed
	// outcomes is the future of the messages of Add.
	outcomes Future
	written  writtenPartitions
	// published and decided count its messages, for a stallWatch.
	published, decided atomic.Int64

	publishing sync.RWMutex // read-locked while a message is buffered
	ending     bool         // guarded by publishing

	mu      sync.Mutex // guards the fields below
	failure error      // why the first message that failed did so
	expired error      // the outcome if the timeout has ended the transaction
}

var (
	errTransactionEnded   = errors.New("the transaction has already been committed or aborted: begin another one")
	errTransactionManaged = errors.New("Transact ends this transaction: return nil from the handler to commit it, or an error to abort it")
	errTransactionTimeout = errors.New("the transaction has been open for longer than its timeout")
)

// beginTransaction begins a transaction, whose outcome is passed to onEnd.
func (c *client) beginTransaction(ctx context.Context, owner string, s transactionalSender, timeout time.Duration, managed bool,
	onEnd func(error)) (*Transaction, error) {
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	return c.newTransaction(ctx, owner, s, timeout, managed, onEnd), nil
}

// newTransaction starts the timeout of a transaction.
func (c *client) newTransaction(ctx context.Context, owner string, s transactionalSender, timeout time.Duration, managed bool,
	onEnd func(error)) *Transaction {
	t := &Transaction{owner: owner, client: c, sender: s, managed: managed, finished: make(chan struct{}), onEnd: onEnd}
	t.outcomes.shared, t.outcomes.hook = true, t.recordOutcome
	t.ctx, t.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	t.publishing.Lock() // expire waits until the timer is known
	defer t.publishing.Unlock()
	// The cluster must not be faster, as it would fence the publisher.
	t.stopTimer = c.cfg.clock.AfterFunc(timeout-min(timeout/8, time.Second), t.expire)
	return t
}

// Publish publishes a message in the transaction and waits for its acknowledgement, as Publisher.Publish does.
func (t *Transaction) Publish(ctx context.Context, m Message) (Ack, error) {
	return t.PublishAsync(ctx, m).Wait(ctx)
}

// PublishAsync publishes a message in the transaction without waiting, as Publisher.PublishAsync does. There is no need
// to keep the future: if any message fails, Commit returns its error and aborts the transaction.
func (t *Transaction) PublishAsync(ctx context.Context, m Message) *Future {
	f := &Future{}
	t.publishing.RLock()
	defer t.publishing.RUnlock()
	if t.ending {
		f.resolve(Ack{}, fmt.Errorf("publishing to %s: %w", m.Topic, errTransactionEnded))
		return f
	}
	hook := t.client.cfg.hooks.publish(ctx, &m)
	record := t.outcomesOf(m.Topic).hook
	f.hook = record
	if hook != nil {
		f.hook = func(ack Ack, err error) {
			record(ack, err)
			hook(ack, err)
		}
	}
	t.published.Add(1)
	t.client.sendOrStage(ctx, t.sender, m, f)
	return f
}

// Add is PublishAsync without the cost of a future. If the message fails, Commit returns its error. Key, value and headers must not be
// changed afterwards. Add does nothing if the transaction has ended.
func (t *Transaction) Add(ctx context.Context, m Message) {
	if t.client.cfg.hooks.Publish != nil {
		t.PublishAsync(ctx, m)
		return
	}
	t.publishing.RLock()
	defer t.publishing.RUnlock()
	if !t.ending {
		t.published.Add(1)
		t.client.sendOrStage(ctx, t.sender, m, t.outcomesOf(m.Topic))
	}
}

func (t *Transaction) recordOutcome(_ Ack, err error) {
	t.decided.Add(1)
	if err == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failure == nil {
		t.failure = err
	}
}

func (t *Transaction) firstFailure() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// Commit waits until all messages are acknowledged, and makes them visible. If a message has failed, or ctx ends before
// all are acknowledged, it aborts the transaction. Its error is ErrAborted, ErrFenced or ErrOutcomeUnknown. The last one
// can occur only if ctx ends, or the cluster can't be reached for the client's timeout (WithTimeout), during the commit.
func (t *Transaction) Commit(ctx context.Context) error {
	if t.managed {
		return errTransactionManaged
	}
	return t.commit(ctx)
}

// Abort discards the messages of the transaction. It does nothing if the transaction has ended already, so that it can be
// deferred. If it returns an error, the transaction is aborted nevertheless, but the cluster may do that only later: when
// the publisher begins its next transaction, or after the transaction's timeout.
func (t *Transaction) Abort(ctx context.Context) error {
	if t.managed {
		return errTransactionManaged
	}
	return t.abort(ctx)
}

func (t *Transaction) commit(ctx context.Context) error {
	return t.commitAfter(ctx, func() error { return nil })
}

// commitAfter commits unless prepare fails, which it calls when all messages are acknowledged.
func (t *Transaction) commitAfter(ctx context.Context, prepare func() error) error {
	if !t.startEnding() {
		return t.endedBefore(ctx)
	}
	flushCtx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(t.ctx, func() { cancel(context.Cause(t.ctx)) })
	err := t.sender.flush(flushCtx)
	if err != nil && flushCtx.Err() != nil {
		err = context.Cause(flushCtx)
	}
	stop()
	cancel(nil)
	if failure := t.firstFailure(); failure != nil {
		err = failure
	}
	if err == nil {
		err = prepare()
	}
	if err != nil {
		err = t.abortFor(ctx, err)
	} else {
		err = t.sender.commit(ctx)
	}
	if err != nil {
		err = fmt.Errorf("committing a transaction of %s: %w", t.owner, err)
	}
	t.finish(err)
	return err
}

// abortFor aborts the transaction because of an error, and returns the error for the application. The transaction can't be
// committed any more, whether or not the cluster can be reached now.
func (t *Transaction) abortFor(ctx context.Context, cause error) error {
	ctx, cancel := t.client.cfg.withTimeout(context.WithoutCancel(ctx))
	defer cancel()
	if err := t.sender.abort(ctx); errors.Is(err, ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrAborted, cause)
}

func (t *Transaction) abort(ctx context.Context) error {
	t.sender.interrupt()
	if !t.startEnding() {
		select {
		case <-t.finished:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := t.sender.abort(ctx)
	if err != nil {
		err = fmt.Errorf("aborting a transaction of %s: %w", t.owner, err)
	}
	t.finish(err)
	return err
}

// startEnding waits for calls that are buffering a message, and refuses others. It returns false if the transaction has
// ended or is ending.
func (t *Transaction) startEnding() bool {
	t.publishing.Lock()
	defer t.publishing.Unlock()
	if t.ending {
		return false
	}
	t.ending = true
	return true
}

func (t *Transaction) finish(outcome error) {
	t.stopTimer()
	t.cancel(errTransactionEnded)
	t.onEnd(outcome)
	close(t.finished)
}

// endedBefore returns the error of Commit for a transaction that has ended.
func (t *Transaction) endedBefore(ctx context.Context) error {
	select {
	case <-t.finished:
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expired != nil {
		return t.expired
	}
	return fmt.Errorf("committing a transaction of %s: %w", t.owner, errTransactionEnded)
}

// expire aborts the transaction because its timeout has passed. If it is being committed, it is aborted unless all of its
// messages are acknowledged.
func (t *Transaction) expire() {
	t.cancel(errTransactionTimeout)
	t.sender.interrupt()
	go func() {
		if !t.startEnding() {
			return
		}
		err := t.abortFor(t.ctx, errTransactionTimeout)
		err = fmt.Errorf("a transaction of %s: %w", t.owner, err)
		t.mu.Lock()
		t.expired = err
		t.mu.Unlock()
		t.finish(err)
	}()
}
