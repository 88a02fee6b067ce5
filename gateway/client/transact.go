package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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
// handle gets the messages that have arrived, MaxBuffered at most, in order within each partition. If it returns nil, the
// transaction is committed. If it returns an error, the transaction is aborted, and Transact leaves the group and returns
// that error. handle may be called again with the same messages, also after it has returned nil. Other effects than
// messages of tx must allow for that. The context of handle ends when the transaction has taken too long. Transact then
// returns ErrAborted, unless messages of tx have had to wait for the cluster.
//
// When ctx ends, Transact waits for the current transaction, leaves the group, and returns nil. What handle can't do
// anything about is repeated: if the cluster can't be reached or the member has lost partitions, the transaction is
// aborted, and their messages are read again, by this member or their new one.
//
// The group's messages of open and aborted transactions are left out. The options Concurrency, ManualCommit and CommitEvery
// have no use here: Transact commits, and handle may process its messages in any number of goroutines. The group's Commit and
// Seek return ErrOption.
//
// g is a group of a Client, or wraps one and returns it from a method Unwrap() Group.
func Transact(ctx context.Context, g Group, handle func(ctx context.Context, tx *Transaction, messages []Message) error,
	opts ...TransactionOption) error {
	member, ok := unwrap(g).(*group)
	if !ok {
		return fmt.Errorf("%w: Transact needs a group of a client of Connect or NewMemory, and this one is a %T", ErrOption, g)
	}
	p := processor{group: member, handle: handle, cfg: configureTransactions(opts), log: member.client.cfg.log.With("group", member.name)}
	return p.run(ctx)
}

// unwrap returns the innermost of values that wrap each other.
func unwrap[T any](v T) T {
	for {
		wrapper, ok := any(v).(interface{ Unwrap() T })
		if !ok {
			return v
		}
		v = wrapper.Unwrap()
	}
}

// processor is a running call of Transact.
type processor struct {
	group  *group
	handle func(context.Context, *Transaction, []Message) error
	cfg    transactionConfig
	log    *slog.Logger
	calls  *handlerCalls
	// failing also gets the aborts after which the session continues.
	failing *outage
	// stallAfter is how long a message must wait for the cluster, for a timeout not to be blamed on the handler.
	stallAfter time.Duration
	// done counts the transactions that were committed.
	done int
	// missing has the topics that did not exist at first.
	missing map[string]bool
}

// transactionalMember is what a protocol has to know to join a group whose offsets are committed in transactions.
type transactionalMember struct {
	id        string // the transactional id
	group     string
	topics    []string
	cfg       groupConfig
	timeout   time.Duration // of transactions
	publisher publisherConfig
	listener  rebalanceListener
}

func (p *processor) run(application context.Context) error {
	member, err := p.describeMember()
	if err != nil {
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
	// Over Kafka's protocol one client reads and publishes, and so has all its topics created.
	if p.missing, err = (topicWatch{client: p.group.client, group: p.group.name, topics: p.group.topics}).checkFirst(ctx); err != nil {
		return err
	}
	cfg := &p.group.client.cfg
	limits := p.group.cfg.limits.withDefaults(cfg)
	limits.timeout = p.group.cfg.limits.timeout // by default, that of the transaction is the only one
	p.stallAfter = min(p.cfg.timeout, positiveOr(limits.timeout, p.cfg.timeout))/8 + max(member.publisher.linger, 0)
	p.calls = startHandlerCalls(ctx, application, cfg, p.group.name, limits)
	defer p.calls.close()
	p.failing = cfg.newOutage("transactions keep failing", p.group.name)
	for backoff := minRejoinBackoff; ; backoff = min(2*backoff, maxRejoinBackoff) {
		before := p.done
		err := p.runSession(ctx, member)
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
		p.calls.warn("a transaction failed; joining the group again", "error", err)
		if cfg.sleep(ctx, backoff) != nil {
			return loopError(ctx)
		}
	}
}

const (
	minRejoinBackoff = 50 * time.Millisecond
	maxRejoinBackoff = 5 * time.Second
)

func (p *processor) describeMember() (transactionalMember, error) {
	g := p.group
	if err := g.validate(); err != nil {
		return transactionalMember{}, err
	}
	if g.cfg.concurrency > 1 || g.cfg.manualCommit {
		return transactionalMember{}, fmt.Errorf("%w: group %s: Concurrency and ManualCommit can't be used with Transact", ErrOption,
			g.name)
	}
	publisher, err := p.cfg.configurePublisher()
	// The offsets are committed only for the current member of a partition (KIP-447). So the id need not be the same after a
	// restart, and no two members can have the same one by mistake.
	id := fmt.Sprintf("%s-%016x", g.name, rand.Uint64())
	return transactionalMember{id: id, group: g.name, topics: g.topics, cfg: g.cfg, timeout: p.cfg.timeout, publisher: publisher}, err
}

// runSession joins the group, and processes messages until ctx ends or something fails.
func (p *processor) runSession(ctx context.Context, m transactionalMember) error {
	s := newSubscription(p.group, applicationListener{p.group})
	s.transactional, s.missing, m.listener = true, p.missing, s
	session, err := p.group.client.backend.joinInTransactions(ctx, m)
	if err != nil {
		return err
	}
	s.start(ctx, session.membership())
	err = p.processMessages(ctx, s, session)
	s.stop()
	leaveCtx, cancel := p.group.client.cfg.withTimeout(context.WithoutCancel(ctx))
	defer cancel()
	if leaveErr := session.close(leaveCtx); err == nil {
		err = leaveErr
	}
	return err
}

func (p *processor) processMessages(ctx context.Context, s *subscription, session transactionalSession) error {
	for ctx.Err() == nil {
		var got polled
		err := s.poll(ctx, session, p.group.cfg.maxBuffered, func(result polled) { got = result })
		if err != nil {
			return err
		}
		if len(got.next) == 0 || ctx.Err() != nil {
			continue
		}
		err = p.process(ctx, session, got.messages)
		if err != nil && !errors.Is(err, errRebalanced) {
			return err
		}
		p.failing.note(err)
		if err != nil {
			p.log.Info("a transaction was aborted because of a rebalance; its messages are read again")
			continue
		}
		p.done++
	}
	return nil
}

// errRebalanced is why a transaction was aborted whose member could not commit its offsets. The member can go on.
var errRebalanced = errors.New("the group was rebalanced meanwhile")

// process handles messages in a transaction. One without messages commits the offsets behind markers.
func (p *processor) process(ctx context.Context, session transactionalSession, messages []Message) error {
	c := p.group.client
	tx, err := c.beginTransaction(ctx, "group "+p.group.name, session, p.cfg.timeout, true, func(error) {})
	if err != nil {
		return err
	}
	stalled := false
	if len(messages) > 0 {
		watch := watchStalls(tx, p.stallAfter)
		handlerCtx := p.calls.attach(tx.ctx)
		report := c.cfg.hooks.receiveAll(handlerCtx, messages)
		err = p.calls.callAndWait(handlerCtx, &messages[0], func(ctx context.Context) error { return p.handle(ctx, tx, messages) })
		stalled = watch.end()
		report(err)
	}
	late := tx.ctx.Err() != nil
	commitCtx, cancel := c.cfg.withTimeout(context.WithoutCancel(ctx))
	defer cancel()
	failure := tx.firstFailure()
	switch {
	case stalled && (late || errors.Is(err, ErrHandlerTimeout)) && !errors.Is(err, errHandlerStuck):
		_ = tx.abort(commitCtx)
		return fmt.Errorf("%w: it has run out of time, after the cluster had not acknowledged a message for %v or more", ErrAborted,
			p.stallAfter)
	case late && len(messages) > 0:
		_ = tx.abort(commitCtx) // it is aborted in any case
		return handlerError{fmt.Errorf("%w: the handler of group %s took longer for %d messages than the transaction may take; raise "+
			"TransactionTimeout (%v), or lower MaxBuffered", ErrAborted, p.group.name, len(messages), p.cfg.timeout)}
	case err == nil:
		return tx.commit(commitCtx)
	case failure != nil && errors.Is(err, failure):
		_ = tx.abort(commitCtx)
		return err
	}
	_ = tx.abort(commitCtx)
	return handlerError{err}
}

// handlerError is an error that ends Transact, whatever its cause.
type handlerError struct{ error }

func (e handlerError) Unwrap() error { return e.error }

// IsTransient reports whether an error of a Member, a PartitionReader or a transaction may not recur with new ones: the cluster could not
// be reached, the member was removed, or the publisher was fenced. A denied permission is not transient, nor is a rejected message.
func IsTransient(err error) bool { return repeatable(err) && !errors.Is(err, errUnreadable) }

// repeatable reports whether a session that ended with err should be followed by another one.
func repeatable(err error) bool {
	var fromHandler handlerError
	var response *Error
	switch {
	case err == nil, errors.As(err, &fromHandler), errors.Is(err, ErrOption), errors.Is(err, ErrClosed):
		return false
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
		kerr.OperationNotAttempted.Code:
		return true
	}
	return false
}

// applicationListener passes rebalances on to the application's functions.
type applicationListener struct{ group *group }

func (l applicationListener) partitionsAssigned(partitions []TopicPartition) {
	l.notify(l.group.cfg.onAssigned, partitions, RebalanceInfo{Assigned: partitions})
}

func (l applicationListener) partitionsRevoked(partitions []TopicPartition) {
	l.notify(l.group.cfg.onRevoked, partitions, RebalanceInfo{Revoked: partitions})
}

func (l applicationListener) partitionsLost(partitions []TopicPartition) {
	l.notify(l.group.cfg.onLost, partitions, RebalanceInfo{Lost: partitions})
}

func (l applicationListener) notify(f func(context.Context, []TopicPartition), partitions []TopicPartition, info RebalanceInfo) {
	if len(partitions) == 0 {
		return
	}
	if f != nil {
		f(context.Background(), partitions)
	}
	if hook := l.group.client.cfg.hooks.Rebalance; hook != nil {
		info.Group = l.group.name
		hook(info)
	}
}
