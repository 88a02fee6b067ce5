package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Transact reads messages as a member of a consumer group, and calls handle with them in a transaction: what handle
// publishes in tx becomes visible together with the group's new offsets, or neither does. So each message is processed
// exactly once, as far as consumers see that read committed messages.
//
//	group := c.Group("billing", []string{"orders"})
//	err := client.Transact(ctx, group, func(ctx context.Context, tx *client.Transaction, orders []client.Message) error {
//		for _, order := range orders {
//			tx.PublishAsync(ctx, invoice(order))
//		}
//		return nil
//	})
//
// handle gets the messages that have arrived, MaxBuffered at most, in order within each partition. Partitions with a
// backlog share a transaction evenly. If handle returns nil, the transaction is committed. If it returns an error, the transaction is
// aborted, and Transact leaves the group and returns that error. handle may be called again with the same messages, also after it has
// returned nil. Other effects than messages of tx must allow for that. The context of handle ends when the transaction has taken too long.
// Transact then returns ErrAborted, unless messages of tx have had to wait for the cluster.
//
// Under a backlog, quick calls share a transaction for up to 100 ms, unless MaxBuffered is set. So a call may begin before the previous one
// is committed. If it fails or takes long, the calls before it are committed without it.
//
// When ctx ends, Transact waits for the current transaction, leaves the group, and returns nil. What handle can't do
// anything about is repeated: if the cluster can't be reached or the member has lost partitions, the transaction is
// aborted, and their messages are read again, by this member or their new one.
//
// The group's messages of open and aborted transactions are left out. The options Concurrency, ManualCommit and CommitEvery
// have no use here: Transact commits, and handle may process its messages in any number of goroutines. The group's Commit
// returns ErrOption, and so does Seek outside of OnAssigned. OnAssigned, OnRevoked and OnLost are called between transactions.
func Transact(ctx context.Context, g Group, handle func(ctx context.Context, tx *Transaction, messages []Message) error,
	opts ...TransactionOption) error {
	p := processor{group: g.inner(), handle: handle, cfg: configureTransactions(opts)}
	return p.run(ctx)
}

// processor is a running call of Transact.
type processor struct {
	group  *group
	handle func(context.Context, *Transaction, []Message) error
	cfg    transactionConfig
	// id is the transactional id. The offsets are committed only for the current member of a partition (KIP-447). So it need not be the
	// same after a restart, and no two members can have the same one by mistake.
	id        string
	publisher publisherConfig
	limits    handlerLimits
	failing   *outage
	// stallAfter is how long a message must wait for the cluster, for a timeout not to be blamed on the handler.
	stallAfter time.Duration
	// sender is that of the current session.
	sender transactionalSender
	// commitTime is how long the last commit has taken.
	commitTime time.Duration
	// lonelyCalls counts down the calls that must not share their transactions. pause is how many follow a call that outlasts its trial:
	// each such call doubles it, and each shared transaction without one halves it.
	lonelyCalls, pause int
	// done counts the transactions that were committed.
	done int
	// unfinished is set if the last transaction has failed, and so may still be open.
	unfinished bool
	// missing has the topics that did not exist at first.
	missing map[string]bool
}

func (p *processor) run(application context.Context) error {
	if err := p.configure(); err != nil {
		return err
	}
	ctx, done, err := p.group.client.startLoop(application)
	if err != nil {
		return err
	}
	defer done()
	if err := p.group.markRunning(); err != nil {
		return err
	}
	defer p.group.markStopped()
	if p.missing, err = (topicWatch{client: p.group.client, group: p.group.name, topics: p.group.topics}).checkFirst(ctx); err != nil {
		return err
	}
	cfg := &p.group.client.cfg
	p.failing = cfg.newOutage("transactions keep failing", p.group.name)
	for backoff := minRejoinBackoff; ; backoff = min(2*backoff, maxRejoinBackoff) {
		before := p.done
		err := p.runSession(ctx, application)
		if ctx.Err() != nil && (err == nil || repeatable(err) || errors.Is(err, errShutdown)) {
			return loopError(ctx)
		}
		if !repeatable(err) {
			return err
		}
		if p.done > before {
			backoff = minRejoinBackoff
		}
		p.failing.note(err)
		cfg.lossLog().Warn("a transaction failed; joining the group again", "group", p.group.name, "error", err)
		if cfg.sleep(ctx, backoff) != nil {
			return loopError(ctx)
		}
	}
}

const (
	minRejoinBackoff = 50 * time.Millisecond
	maxRejoinBackoff = 5 * time.Second
)

func (p *processor) configure() (err error) {
	g := p.group
	if err := g.validate(); err != nil {
		return err
	}
	if g.cfg.concurrency > 1 || g.cfg.manualCommit {
		return fmt.Errorf("%w: group %s: Concurrency and ManualCommit can't be used with Transact", ErrOption, g.name)
	}
	p.id = fmt.Sprintf("%s-%016x", g.name, rand.Uint64())
	p.publisher, err = p.cfg.configurePublisher()
	p.limits = g.cfg.limits.withDefaults(&g.client.cfg)
	p.limits.timeout = g.cfg.limits.timeout // by default, that of the transaction is the only one
	p.stallAfter = min(p.cfg.timeout, positiveOr(p.limits.timeout, p.cfg.timeout))/8 + max(p.publisher.linger, 0)
	return err
}

// runSession joins the group, and processes messages until ctx ends or something fails. The next session begins at the committed offsets,
// whatever has become of the last transaction.
func (p *processor) runSession(ctx, application context.Context) error {
	c := p.group.client
	sender, err := c.backend.newTransactionalSender(p.id, p.cfg.timeout, p.publisher)
	if err != nil {
		return err
	}
	defer sender.close(ctx) // nothing is buffered between transactions
	p.sender = sender
	if err := p.abortUnfinished(ctx, sender); err != nil {
		return err
	}
	calls := startHandlerCalls(ctx, application, &c.cfg, p.group.name, p.limits)
	defer calls.close()
	defer p.group.subscription.Store(nil)
	t := newTransactor(ctx, p.group, p.cfg.timeout, calls)
	t.cfg.createsTopics = p.publisher.createsTopics
	t.subscription.missing = p.missing
	return t.participate(ctx, func(ctx context.Context, _ *member) {
		for batch := t.take(ctx); batch != nil; batch = t.take(ctx) {
			err := p.process(ctx, t, batch)
			t.finish(err)
			p.unfinished = err != nil
		}
	})
}

// abortUnfinished fences the previous session's producer. If its transaction has offsets, nobody could read their partitions until it
// times out.
func (p *processor) abortUnfinished(ctx context.Context, sender transactionalSender) error {
	if !p.unfinished {
		return nil
	}
	ctx, cancel := p.group.client.cfg.withTimeout(ctx)
	defer cancel()
	if err := sender.begin(ctx); err != nil {
		return err
	}
	if s, isKafka := sender.(*kafkaTransactions); isKafka { // begin succeeds without a producer id, and only getting that fences
		if _, _, err := s.cl.ProducerID(ctx); err != nil {
			return transactionError(err)
		}
	}
	p.unfinished = false
	return sender.commit(ctx)
}

// process handles messages in a transaction. One without messages commits the offsets behind markers.
func (p *processor) process(ctx context.Context, t *transactor, batch *transactionBatch) error {
	tx, err := p.group.client.beginTransaction(ctx, "group "+p.group.name, p.sender, p.cfg.timeout, true, func(error) {})
	if err != nil {
		return err
	}
	open := &openTransaction{Transaction: tx, began: time.Now(), next: batch.next}
	if len(batch.entries) > 0 {
		if err := p.abortFailed(ctx, tx, p.call(t, tx, batch)); err != nil {
			return err
		}
		t.noteHandled()
	}
	if p.mayShare(len(batch.entries)) && time.Since(open.began) < trialTime {
		return p.share(ctx, t, open)
	}
	return p.commit(ctx, t, open)
}

// callResult is the outcome of a call with so many messages.
type callResult struct {
	messages int
	err      error
	// late is set if its transaction has run out of time, and stalled if it has had to wait for the cluster.
	late, stalled bool
}

func (p *processor) call(t *transactor, tx *Transaction, batch *transactionBatch) callResult {
	messages, watch := messagesOf(batch.entries), watchStalls(tx, p.stallAfter)
	ctx := t.calls.attach(context.WithValue(tx.ctx, transactionKey{}, tx))
	report := p.group.client.cfg.hooks.receiveAll(ctx, messages)
	err := t.calls.callAndWait(ctx, &messages[0], func(ctx context.Context) error { return p.handle(ctx, tx, messages) })
	stalled := watch.end()
	report(err)
	return callResult{messages: len(messages), err: err, late: tx.ctx.Err() != nil, stalled: stalled}
}

// abortFailed returns nil if a call has succeeded. Otherwise it aborts the call's transaction, and returns the session's error.
func (p *processor) abortFailed(ctx context.Context, tx *Transaction, r callResult) error {
	if r.err == nil && !r.late {
		return nil
	}
	ctx, cancel := p.group.client.cfg.withTimeout(context.WithoutCancel(ctx))
	defer cancel()
	failure := tx.firstFailure()
	_ = tx.abort(ctx) // it is aborted in any case
	switch {
	case r.stalled && (r.late || errors.Is(r.err, ErrHandlerTimeout)) && !errors.Is(r.err, errHandlerStuck):
		return fmt.Errorf("%w: it has run out of time, after the cluster had not acknowledged a message for %v or more", ErrAborted,
			p.stallAfter)
	case r.late:
		return handlerError{fmt.Errorf("%w: the handler of group %s took longer for %d messages than the transaction may take; raise "+
			"TransactionTimeout (%v), or lower MaxBuffered", ErrAborted, p.group.name, r.messages, p.cfg.timeout)}
	case failure != nil && errors.Is(r.err, failure):
		return r.err
	}
	return handlerError{r.err}
}

func (p *processor) commit(ctx context.Context, t *transactor, open *openTransaction) error {
	ctx, cancel := p.group.client.cfg.withTimeout(context.WithoutCancel(ctx))
	defer cancel()
	began := time.Now()
	if session, ok := t.subscription.session.(*kafkaGroupSession); ok && open.firstFailure() == nil {
		session.addEarly(open.ctx, p.sender.(*kafkaTransactions))
	}
	err := open.commitAfter(ctx, func() error {
		if err := open.joinedFailure(); err != nil {
			return err
		}
		// No partition is given up during a transaction, and the coordinator rejects those that were lost.
		return p.group.commitOffsets(ctx, t.subscription.session, p.sender, open.next, func() error { return nil })
	})
	switch {
	case err == nil:
		p.commitTime = time.Since(began)
		p.done++
		p.failing.note(nil)
		t.noteCommitted(open.next)
	case len(open.joined) > 0:
		p.lonelyCalls = maxSharingCalls
		return sharedError{err}
	}
	return err
}

// handlerError is an error that ends Transact, whatever its cause.
type handlerError struct{ error }

func (e handlerError) Unwrap() error { return e.error }

// repeatable reports whether a session that ended with err should be followed by another one.
func repeatable(err error) bool {
	var fromHandler handlerError
	var shared sharedError
	var response *Error
	switch {
	case err == nil, errors.As(err, &fromHandler), errors.Is(err, ErrOption), errors.Is(err, ErrClosed):
		return false
	case errors.As(err, &shared):
		return true
	case errors.As(err, &response):
		return response.Retriable || response.Code < 0 || endsSession(response.Code)
	}
	return true
}

// endsSession reports whether an error code says that a producer or member has to begin anew.
func endsSession(code int16) bool {
	switch code {
	case kerr.ProducerFenced.Code, kerr.InvalidProducerEpoch.Code, kerr.InvalidProducerIDMapping.Code, kerr.UnknownProducerID.Code,
		kerr.InvalidTxnState.Code, kerr.TransactionAbortable.Code, kerr.OutOfOrderSequenceNumber.Code, kerr.UnknownMemberID.Code,
		kerr.IllegalGeneration.Code, kerr.StaleMemberEpoch.Code, kerr.RebalanceInProgress.Code, kerr.UnknownTopicID.Code,
		kerr.OperationNotAttempted.Code, kerr.ConcurrentTransactions.Code:
		return true
	}
	return false
}
