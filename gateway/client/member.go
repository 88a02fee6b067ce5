package client

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Offset is a committed offset, which is the next one to read. Metadata is any text of the application, at most 4,096 bytes by default.
type Offset struct {
	Offset   int64
	Metadata string
}

// Member is a member of a consumer group that reads nothing by itself. It is for libraries such as streams, which read with a
// PartitionReader, and choose the offsets that they commit. It ends when it loses a partition, so it never commits for one that another
// member has had meanwhile. It is safe for concurrent use.
type Member struct {
	group   *group
	session memberSession
	ctx     context.Context
	end     context.CancelCauseFunc
	left    chan struct{}
	leftErr error

	mu    sync.Mutex
	owned map[TopicPartition]bool
	// callback ends when the last function of the application that was called has returned.
	callback context.Context
}

// memberSession is the part of a Member that depends on the protocol.
type memberSession interface {
	// attend takes part in rebalances until ctx ends, or the group rejects the member.
	attend(ctx context.Context) error
	leave(ctx context.Context) error
	// stableOffsets leaves out the partitions whose offsets are part of an open transaction.
	stableOffsets(ctx context.Context, partitions []TopicPartition) (map[TopicPartition]Offset, error)
	offsetCommitter
}

// Join joins a consumer group. Of the options, it uses OnAssigned, OnRevoked, OnLost, SessionTimeout, Copartitioned and MemberName. The
// member must Leave, also after it has ended. c must come from Connect or from a Memory, or wrap such a client.
func Join(ctx context.Context, c Client, name string, topics []string, opts ...GroupOption) (*Member, error) {
	inner, err := innerClient(c, "Join")
	if err != nil {
		return nil, err
	}
	g := inner.Group(name, topics, opts...).(*group)
	if err := g.validate(); err != nil {
		return nil, err
	}
	if g.cfg.instanceID != "" || g.cfg.pattern != nil {
		return nil, fmt.Errorf("%w: group %s: InstanceID and TopicPattern can't be used with Join", ErrOption, name)
	}
	loop, done, err := inner.startLoop(context.WithoutCancel(ctx))
	if err != nil {
		return nil, err
	}
	m := &Member{group: g, left: make(chan struct{}), owned: map[TopicPartition]bool{}}
	m.ctx, m.end = context.WithCancelCause(loop)
	if m.session, err = inner.backend.joinWithoutReading(ctx, name, topics, g.cfg, memberListener{m}); err != nil {
		done()
		return nil, err
	}
	go func() {
		defer close(m.left)
		defer done()
		var watching sync.WaitGroup
		watching.Go(func() { m.end(topicWatch{client: inner, group: name, topics: topics}.run(m.ctx)) })
		m.end(m.session.attend(m.ctx))
		watching.Wait()
		ctx, cancel := inner.cfg.withTimeout(context.WithoutCancel(m.ctx))
		defer cancel()
		m.leftErr = inner.leave(ctx, m.session)
	}()
	return m, nil
}

func innerClient(c Client, user string) (*client, error) {
	inner, ok := unwrap(c).(*client)
	if !ok {
		return nil, fmt.Errorf("%w: %s needs a client of Connect or NewMemory, and this one is a %T; give a wrapper the method "+
			"Unwrap() client.Client", ErrOption, user, unwrap(c))
	}
	return inner, nil
}

// Done returns a channel that is closed when the member has ended.
func (m *Member) Done() <-chan struct{} { return m.ctx.Done() }

// Err returns why the member has ended, or nil. After a loss of partitions, it is ErrUnknownMember.
func (m *Member) Err() error { return context.Cause(m.ctx) }

// Leave gives up the partitions, with a call of OnRevoked, and leaves the group. If a callback is running, which may be the caller, Leave
// waits for that no longer than the client's timeout, and returns ErrTimedOut then. The member still leaves afterwards.
func (m *Member) Leave() error {
	m.mu.Lock()
	callback := m.callback
	m.mu.Unlock()
	m.end(ErrClosed)
	if cfg := &m.group.client.cfg; callback != nil && cfg.sleep(callback, cfg.timeout) == nil {
		return errorf(kerr.RequestTimedOut, "leaving group %s: a callback is running; the member leaves when it returns", m.group.name)
	}
	<-m.left
	return m.leftErr
}

// Committed returns the committed offsets of partitions, -1 for those without one. It leaves out a partition while an open transaction
// has an offset for it: ask again.
func (m *Member) Committed(ctx context.Context, partitions ...TopicPartition) (map[TopicPartition]Offset, error) {
	ctx, cancel := m.group.client.cfg.withTimeout(ctx)
	defer cancel()
	offsets, err := m.session.stableOffsets(ctx, partitions)
	return offsets, m.orEnd(wrapError("looking up the offsets of group "+m.group.name, err))
}

// Commit commits offsets of the member's partitions.
func (m *Member) Commit(ctx context.Context, offsets map[TopicPartition]Offset) error {
	return m.orEnd(m.commit(ctx, nil, offsets))
}

// CommitWith commits a transaction of a TransactionalPublisher together with offsets of the member's partitions. It needs no messages.
// The errors are those of Transaction.Commit. If the member has lost a partition, the transaction is aborted.
func (m *Member) CommitWith(ctx context.Context, tx *Transaction, offsets map[TopicPartition]Offset) error {
	if tx.managed {
		return errTransactionManaged
	}
	return m.orEnd(tx.commitAfter(ctx, func() error {
		switch {
		case tx.client != m.group.client:
			return fmt.Errorf("%w: the transaction and the member belong to different clients", ErrOption)
		case len(offsets) == 0:
			return nil
		}
		return m.commit(ctx, tx.sender, offsets)
	}))
}

// orEnd returns why the member has ended, if that has cut a request short. ErrClosed would say that the client can't be used any more.
func (m *Member) orEnd(err error) error {
	cause := m.Err()
	if cause == nil || errors.Is(cause, ErrClosed) || !errors.Is(err, ErrClosed) && !errors.Is(err, context.Canceled) {
		return err
	}
	for _, outcome := range []error{ErrOutcomeUnknown, ErrFenced, ErrAborted} {
		if errors.Is(err, outcome) {
			return fmt.Errorf("%w: %w", outcome, cause)
		}
	}
	return cause
}

// commit ends the member if it is rejected, which may be the only notice of a loss.
func (m *Member) commit(ctx context.Context, in transactionalSender, offsets map[TopicPartition]Offset) error {
	var notOwner error
	err := m.group.commitOffsets(ctx, m.session, in, offsets, func() error { notOwner = m.checkOwner(offsets); return notOwner })
	if notOwner == nil && errors.Is(err, kerr.UnknownMemberID) {
		m.end(errPartitionsLost(m.group.name))
	}
	return err
}

// commitOffsets retries while the member has not heard yet of the group's latest rebalance.
func (g *group) commitOffsets(ctx context.Context, session offsetCommitter, in transactionalSender, offsets map[TopicPartition]Offset,
	check func() error) error {
	cfg := &g.client.cfg
	ctx, cancel := cfg.withTimeout(ctx)
	defer cancel()
	for {
		err := session.commitOffsets(ctx, in, offsets, check)
		stale := errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress)
		if !stale || cfg.sleep(ctx, minRejoinBackoff) != nil {
			return wrapError("committing for group "+g.name, err)
		}
	}
}

func (m *Member) checkOwner(offsets map[TopicPartition]Offset) error {
	if err := m.Err(); err != nil && !errors.Is(err, ErrClosed) { // a member that leaves may commit in OnRevoked
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for tp := range offsets {
		if !m.owned[tp] {
			return errorf(kerr.UnknownMemberID, "committing for group %s: %v is not assigned to this member", m.group.name, tp)
		}
	}
	return nil
}

func errPartitionsLost(group string) error {
	return errorf(kerr.UnknownMemberID, "the member of group %s has lost its partitions", group)
}

// memberListener keeps the member's partitions, and passes rebalances on.
type memberListener struct{ *Member }

func (l memberListener) setOwned(partitions []TopicPartition, owned bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tp := range partitions {
		l.owned[tp] = owned
	}
}

func (l memberListener) partitionsAssigned(partitions []TopicPartition) {
	if l.ctx.Err() == nil {
		l.setOwned(partitions, true)
		l.call(applicationListener{l.group}.partitionsAssigned, partitions)
	}
}

func (l memberListener) partitionsRevoked(partitions []TopicPartition) {
	l.call(applicationListener{l.group}.partitionsRevoked, partitions)
	l.setOwned(partitions, false)
}

func (l memberListener) partitionsLost(partitions []TopicPartition) {
	if len(partitions) > 0 {
		l.end(errPartitionsLost(l.group.name))
	}
	l.setOwned(partitions, false)
	l.call(applicationListener{l.group}.partitionsLost, partitions)
}

func (l memberListener) call(callback func([]TopicPartition), partitions []TopicPartition) {
	running, returned := context.WithCancel(context.Background())
	defer returned()
	l.mu.Lock()
	l.callback = running
	l.mu.Unlock()
	callback(partitions)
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
