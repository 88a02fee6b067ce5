package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client/order"
)

// member is one membership of a Group: it lasts from joining the consumer group to leaving it.
type member struct {
	group        *group
	cfg          *groupConfig
	log          *slog.Logger
	subscription *subscription
	calls        *handlerCalls
	// window is that of the queue.
	window int
	// batchSize is 0 without batches.
	batchSize int
	// filled wakes the goroutine of throttle, and blocked that of watchPace.
	filled, blocked chan struct{}
	// handlerCtx is the context of callbacks and of the last commits. It does not end with the membership's own context, so that
	// they can finish when the member stops.
	handlerCtx context.Context

	mu          sync.Mutex // guards the fields below
	changed     *sync.Cond // signalled when there may be a message to hand out or room to read, or a handler has returned
	queue       *order.Queue[queued]
	assignments map[TopicPartition]*assignment
	err         error              // why the membership ends
	capacity    int                // how many messages it reads ahead
	bufferFull  bool               // reading has stopped because the buffer is full
	leaveCtx    context.Context    // bounds the last commit and leaving the group; nil before that
	turns       []TopicPartition   // the assigned partitions; the last one has had the last batch
	cancelPoll  context.CancelFunc // ends the current poll
	starved     bool               // since the last poll, a handler has found no work, or a round wants more
	full        map[TopicPartition]*fullPartition
	ahead       readAhead
	pace        pace
	inRound     bool // it reads for the partitions of which it holds nothing
	lease       lease

	commitSemaphore chan struct{} // allows one commit at a time
}

// assignment is a partition of a member.
type assignment struct {
	// ctx is the context of its handlers. It ends when the partition is no longer assigned, or with the grace period.
	ctx    context.Context
	cancel context.CancelFunc
	// revoked is closed when no further message of the partition is handed out. That ends the backoffs of its handlers.
	revoked chan struct{}
	// patience runs from then on, which is revokedAt. It sets overdue when the member no longer waits for the handlers.
	patience  *time.Timer
	revokedAt time.Time
	overdue   bool
	// committing is set during each commit, until a seek outdates that.
	committing bool
	batchDue   time.Time // zero while no batch waits
	results    results
	// gap is set while the log lacks the next offset. It ends the membership once the messages before it are handled.
	gap error
}

// queued is a message in the queue.
type queued struct {
	message *Message
	*arrival
}

// arrival is what the messages of one poll and partition share.
type arrival struct {
	// assignment saves a lookup for each message.
	assignment *assignment
	// compression is the size of their batches in a fetch, divided by that without compression. It is 0 in memory, which has no fetches.
	compression float64
}

func newMember(ctx context.Context, g *group, cfg groupConfig, mode order.Mode, batchSize int, calls *handlerCalls) *member {
	if mode == order.Strict { // Messages ignores Concurrency
		cfg.concurrency = 1
	}
	if cfg.concurrency > 1 {
		cfg.maxWait = concurrentFetchWait
	}
	m := &member{
		group: g, cfg: &cfg, calls: calls, handlerCtx: calls.attach(context.WithoutCancel(ctx)),
		log: g.client.cfg.log.With("group", g.name), batchSize: batchSize, capacity: cfg.maxBuffered,
		window: max(cfg.maxBuffered, cfg.concurrency), queue: order.New[queued](mode), assignments: map[TopicPartition]*assignment{},
		commitSemaphore: make(chan struct{}, 1), filled: make(chan struct{}, 1), blocked: make(chan struct{}, 1),
		full: map[TopicPartition]*fullPartition{}, cancelPoll: func() {},
	}
	m.queue.SetWindow(m.window)
	m.ahead = readAhead{window: m.window, handlers: cfg.concurrency, batchSize: batchSize, sizer: newFetchSizer(),
		held: map[TopicPartition]*heldPartition{}, backlog: func(tp TopicPartition) int { return m.queue.Backlog(partitionOf(tp)) }}
	if cfg.concurrency == 1 && batchSize == 0 && !cfg.transactional() {
		m.ahead.sizer.serial = serialFetchMemory
	}
	cfg.renewLease, cfg.drain, cfg.sizer = m.renewLease, m.drain, m.ahead.sizer
	m.subscription = newSubscription(g, m)
	m.changed = sync.NewCond(&m.mu)
	calls.leased = m.leased
	return m
}

func partitionOf(tp TopicPartition) order.Partition {
	return order.Partition{Topic: tp.Topic, Index: tp.Partition}
}

func topicPartitionOf(p order.Partition) TopicPartition {
	return TopicPartition{Topic: p.Topic, Partition: p.Index}
}

// read fills the queue until the membership ends.
func (m *member) read(ctx context.Context) {
	for ctx.Err() == nil {
		pollCtx, cancel := context.WithCancel(ctx)
		err := m.subscription.poll(pollCtx, m.bufferRoom(cancel), m.addMessages)
		cancel()
		if errors.Is(err, errShutdown) {
			return
		} else if err != nil && ctx.Err() == nil {
			m.fail(err)
			return
		}
	}
}

func (m *member) addMessages(got polled) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.buffer(got)
	for tp, next := range got.next {
		m.queue.Pass(partitionOf(tp), next)
		m.noteFull(tp)
	}
	m.starved = false
	m.continueRound()
	m.changed.Broadcast()
}

// discard forgets what was read of a partition.
func (m *member) discard(tp TopicPartition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a := m.assignments[tp]; a != nil {
		a.committing, a.batchDue, a.gap = false, time.Time{}, nil
		m.queue.Restart(partitionOf(tp))
		m.resumeReading(m.capacity - 1)
	}
}

// fail ends the membership. Only the first error is kept.
func (m *member) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failLocked(err)
}

func (m *member) failLocked(err error) {
	if m.err == nil {
		m.err = err
	}
	m.calls.stop()
	m.changed.Broadcast()
}

// nextMessage waits for a message that may be handled, and returns it with its assignment. It returns nil
// when the membership ends.
func (m *member) nextMessage(ctx context.Context) (_ *assignment, e *order.Entry[queued]) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for {
		if ctx.Err() != nil || m.err != nil {
			return nil, nil
		}
		if m.checkLease() {
			if e = m.queue.Next(); e != nil {
				return e.Value.assignment, e
			}
			m.noteStarved()
		}
		m.changed.Wait()
	}
}

// finishMessages records that the handler of messages has returned. A message whose handler failed is not committed, and
// ends the membership, unless the handler only gave up because the member stops, or because its partition was taken away.
func (m *member) finishMessages(a *assignment, call *handlerCall, err error, entries ...*order.Entry[queued]) {
	tp, unstored := topicPartitionOf(entries[0].Partition), call.pending() || call.forsaken.Load()
	m.mu.Lock()
	defer m.mu.Unlock()
	if unstored && m.assignments[tp] == a {
		m.keepResults(a, call, err)
		m.pace.unstored += len(entries)
	}
	for _, e := range entries {
		switch {
		case err == nil:
			m.queue.Done(e)
		case hasClosed(a.revoked) && errors.Is(err, errRevoked),
			m.assignments[tp] != a && errors.Is(err, context.Canceled):
			m.queue.Abandon(e)
		default:
			// A loop that was left can't be told of a gap, so the gap must not be skipped.
			if m.err == nil && !errors.Is(err, errShutdown) || errors.Is(err, errLoopExited) {
				m.err = err
			}
			m.calls.stop()
			m.queue.Stop(e.Partition)
			m.queue.Abandon(e)
		}
	}
	if a.patience != nil || a.ctx.Err() != nil { // only then can a revocation wait for this handler
		m.noteDrained(entries[0].Partition)
	}
	m.checkGap(tp, a)
	m.pace.handled += len(entries)
	m.resumeReading(m.capacity / 2)
	m.changed.Broadcast()
}

// commitPeriodically commits the handled messages at every interval, until ctx ends.
func (m *member) commitPeriodically(ctx context.Context) {
	clock := m.group.client.cfg.clock
	failing := m.group.client.cfg.newOutage("commits keep failing; a restart would repeat the messages since then", m.group.name)
	for {
		due := make(chan struct{})
		stop := clock.AfterFunc(m.cfg.commitInterval, func() { close(due) })
		select {
		case <-due:
		case <-ctx.Done():
			stop()
			return
		}
		if !m.cfg.manualCommit {
			m.awaitResultsFor(ctx, m.cfg.commitInterval) // results that take longer hold up only their own partitions
		}
		err := m.commitHandled(ctx, nil)
		if ctx.Err() != nil {
			return
		}
		failing.note(err)
		if err != nil {
			m.log.Warn("committing failed; it will be retried", "error", err)
		}
	}
}

// commitHandled commits the handled messages of the given partitions; nil means all. With ManualCommit it only passes markers.
func (m *member) commitHandled(ctx context.Context, partitions []TopicPartition) error {
	return m.commit(ctx, !m.cfg.manualCommit, func(next map[TopicPartition]int64) {
		committable := m.queue.Committable
		if m.cfg.manualCommit {
			committable = m.queue.CommittablePastMarkers
		}
		if partitions == nil {
			for _, p := range m.queue.Partitions() {
				partitions = append(partitions, topicPartitionOf(p))
			}
		}
		for _, tp := range partitions {
			if offset, ok := committable(partitionOf(tp)); ok {
				_ = m.selectStored(next, tp, offset) // a failure ends the membership
			}
		}
	})
}

// commit commits the offsets that selectOffsets puts into next, and with withStarts the starts that are not committed yet. selectOffsets is
// called with mu held. Only one commit runs at a time.
func (m *member) commit(ctx context.Context, withStarts bool, selectOffsets func(next map[TopicPartition]int64)) error {
	select {
	case m.commitSemaphore <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-m.commitSemaphore }()
	next := map[TopicPartition]int64{}
	if withStarts {
		if err := m.subscription.addStarts(ctx, next); err != nil {
			return err
		}
	}
	m.mu.Lock()
	selectOffsets(next)
	for tp := range next {
		if a := m.assignments[tp]; a != nil {
			a.committing = true
		}
	}
	m.mu.Unlock()
	if len(next) == 0 {
		return nil
	}
	if err := m.subscription.session.commit(ctx, next); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for tp, offset := range next {
		if a := m.assignments[tp]; a != nil && a.committing {
			m.queue.Committed(partitionOf(tp), offset)
		}
	}
	return nil
}

// commitMessages implements Group.Commit.
func (m *member) commitMessages(ctx context.Context, messages []Message) error {
	offsets := map[TopicPartition][]int64{}
	for i := range messages {
		tp := TopicPartition{messages[i].Topic, messages[i].Partition}
		offsets[tp] = append(offsets[tp], messages[i].Offset)
	}
	if err := m.awaitResultsOf(ctx, offsets); err != nil {
		return err
	}
	var notAssigned, failed error
	err := m.commit(ctx, true, func(next map[TopicPartition]int64) {
		for tp, handled := range offsets {
			if _, assigned := m.assignments[tp]; !assigned {
				notAssigned = &Error{Code: ErrUnknownMember.Code, Name: ErrUnknownMember.Name,
					Message: fmt.Sprintf("committing for group %s: %v is no longer assigned to this member", m.group.name, tp)}
				continue
			}
			if offset, ok := m.queue.CommittableAfter(partitionOf(tp), handled); ok {
				failed = cmp.Or(failed, m.selectStored(next, tp, offset))
			}
		}
	})
	return errors.Join(err, notAssigned, failed)
}

// partitionsAssigned starts to accept messages of these partitions.
func (m *member) partitionsAssigned(partitions []TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	m.mu.Lock()
	for _, tp := range partitions {
		if old, exists := m.assignments[tp]; exists {
			old.cancel()
		} else {
			m.turns = append(m.turns, tp)
		}
		a := &assignment{revoked: make(chan struct{})}
		a.ctx, a.cancel = context.WithCancel(m.calls.ctx)
		m.assignments[tp] = a
		m.queue.Assign(partitionOf(tp))
	}
	m.expectBacklog()
	m.mu.Unlock()
	m.log.Info("partitions assigned", "partitions", partitions)
	if m.cfg.onAssigned != nil {
		m.cfg.onAssigned(m.handlerCtx, partitions)
	}
	m.callRebalanceHook(RebalanceInfo{Assigned: partitions})
}

func (m *member) wakeWaiters() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changed.Broadcast()
}

// partitionsLost drops partitions that may already be assigned to another member.
func (m *member) partitionsLost(partitions []TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	m.dropPartitions(partitions)
	m.calls.warn("partitions lost", "partitions", partitions)
	if m.cfg.onLost != nil {
		m.cfg.onLost(m.handlerCtx, partitions)
	}
	m.callRebalanceHook(RebalanceInfo{Lost: partitions})
}

func (m *member) dropPartitions(partitions []TopicPartition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, tp := range partitions {
		m.queue.Revoke(partitionOf(tp))
		if a, ok := m.assignments[tp]; ok {
			a.cancel()
			if a.patience != nil {
				a.patience.Stop()
			}
			delete(m.assignments, tp)
		}
	}
	m.turns = slices.DeleteFunc(m.turns, func(tp TopicPartition) bool { return m.assignments[tp] == nil })
	m.resumeReading(m.capacity / 2)
	m.changed.Broadcast()
}

func (m *member) callRebalanceHook(info RebalanceInfo) {
	if hook := m.group.client.cfg.hooks.Rebalance; hook != nil {
		info.Group = m.group.name
		hook(info)
	}
}

// commitAndLeave commits the handled messages and leaves the group.
func (m *member) commitAndLeave() error {
	ctx, cancel := context.WithTimeout(m.handlerCtx, max(m.group.client.cfg.timeout, time.Second))
	defer cancel()
	m.mu.Lock()
	m.leaveCtx = ctx
	m.mu.Unlock()
	if !m.cfg.manualCommit {
		if err := m.commitHandled(ctx, nil); err != nil {
			m.calls.warn("committing before leaving failed; some messages will be read again", "error", err)
		}
	}
	m.mu.Lock()
	first, skips := m.err.(skippableGap)
	m.mu.Unlock()
	if skips {
		err := m.subscription.skipGaps(ctx, first.gap)
		m.mu.Lock()
		m.err = err
		m.mu.Unlock()
	}
	leaveErr := m.group.client.leave(ctx, m.subscription.session)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		return m.err
	}
	return leaveErr
}
