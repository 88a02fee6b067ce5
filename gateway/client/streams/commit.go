package streams

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// refreshEvery is how often an idle task commits, so that its offsets don't expire and its checkpoints stay young.
const refreshEvery = time.Minute

// output is where a session publishes: in transactions, or without them.
type output struct {
	transactions *client.TransactionalPublisher
	open         *client.Transaction
	plain        client.Publisher
	// queue is bypassed if there is a hook for each message, which belongs on the goroutine and in the context of its step.
	queue   sendQueue
	hasHook bool
	// failure is the first error of a message of plain.
	failure atomic.Pointer[error]
	// base is the context of Run, and lasting the same without its end, since the last commit comes after that.
	base, lasting context.Context
	// topics are those of the open transaction. The first message for each may wait for the cluster, and waited is the sum of that.
	topics []string
	waited time.Duration
}

// start connects. A first transaction aborts the one that an earlier session or process of this instance has left open.
func (o *output) start(s *session, id string) (err error) {
	changelogs := map[string]bool{}
	for _, spec := range s.topology.stores {
		changelogs[spec.topic] = spec.source != nil
	}
	opts := slices.Concat([]client.PublisherOption{client.Linger(min(5*time.Millisecond, s.commitEvery)),
		clientinternal.ExistingTopicsOnly()}, s.publisher,
		[]client.PublisherOption{client.WithAcks(client.AcksAll), client.PartitionBy(func(m *client.Message, partitions int) int32 {
			if changelogs[m.Topic] || m.Key == nil && strings.HasSuffix(m.Topic, repartitionSuffix) && stampOf(m).isMark {
				return m.Partition
			}
			return client.ByKey(m, partitions)
		})})
	if o.base, o.lasting = s.base, context.WithoutCancel(s.base); s.atLeastOnce {
		o.plain = s.app.client.Publisher(opts...)
		return nil
	}
	o.queue.ctx, o.hasHook = o.lasting, s.hooks.Publish != nil
	o.transactions = client.NewTransactionalPublisher(s.app.client, id, client.TransactionTimeout(s.txnTimeout),
		client.PublishWith(opts...))
	first, err := o.transactions.Begin(s.base)
	if err != nil {
		return err
	}
	return first.Commit(s.base)
}

func (o *output) begin() (err error) {
	if o.open == nil && o.transactions != nil {
		o.open, err = o.transactions.Begin(o.lasting)
		o.queue.tx = o.open
	}
	return err
}

// send may return no future unless one is wanted.
func (o *output) send(ctx context.Context, m *client.Message, now time.Time, wantsFuture bool) (*client.Future, error) {
	isFirst := !slices.Contains(o.topics, m.Topic)
	if o.open != nil && !isFirst && !wantsFuture && !o.hasHook {
		o.queue.add(m, now)
		return nil, nil
	}
	if ctx == o.base {
		ctx = o.lasting
	} else {
		ctx = context.WithoutCancel(ctx)
	}
	if o.plain != nil {
		f := o.plain.PublishAsync(ctx, *m)
		f.Then(o.note)
		return f, nil
	}
	o.queue.drain()
	if isFirst {
		o.topics = append(o.topics, m.Topic)
		defer func(began time.Time) { o.waited += time.Since(began) }(time.Now())
	}
	if err := o.begin(); err != nil {
		return nil, err
	}
	if wantsFuture {
		return o.open.PublishAsync(ctx, *m), nil
	}
	o.open.Add(ctx, *m)
	return nil, nil
}

func (o *output) note(_ client.Ack, err error) {
	if err != nil {
		o.failure.CompareAndSwap(nil, new(err))
	}
}

func (o *output) commit(member clientinternal.Member, offsets map[client.TopicPartition]clientinternal.Offset) error {
	if o.plain == nil {
		o.queue.drain()
		if err := o.begin(); err != nil {
			return err
		}
		tx := o.open
		o.open, o.topics, o.waited = nil, o.topics[:0], 0
		ctx, cancel := context.WithTimeout(o.lasting, time.Minute)
		defer cancel()
		return member.CommitWith(ctx, tx, offsets)
	}
	if err := o.plain.Flush(o.lasting); err != nil {
		return err
	}
	if err := o.failure.Load(); err != nil {
		return *err
	}
	return member.Commit(o.lasting, offsets)
}

// close gives up what is not committed. If the cluster can't be reached, the transaction's timeout aborts it.
func (o *output) close(base context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(base), 5*time.Second)
	defer cancel()
	if o.plain != nil {
		_ = o.plain.Close(ctx)
	} else if o.transactions != nil {
		_ = o.transactions.Close(ctx)
	}
}

// logged is the changes of one store in a commit, with the last of their messages.
type logged struct {
	state   *state
	copy    *logCopy
	entries []Entry
	last    *client.Future
}

// commitIsDue gives a session that has more to do at least as much time for records as its fastest commit took, and does not count what
// the transaction has waited for. Otherwise round trips would leave room for one record in each transaction. The last commit would not do:
// a large one takes longer, so each would make the next one larger.
func (s *session) commitIsDue(busy bool) bool {
	open := s.now.Sub(s.committed)
	return open >= s.commitEvery && (!busy || open >= min(max(s.commitEvery, s.fastestCommit)+s.output.waited, s.txnTimeout/4))
}

// commit commits the offsets, the output and the state of all tasks that have any.
func (s *session) commit() error {
	s.watchdog.rest()
	if s.isHung() { // the step may have returned without its result
		return s.base.Err()
	}
	s.now = time.Now()
	s.committed = s.now
	var tasks []*ownedTask
	var changes []logged
	for _, t := range s.tasks {
		s.sendMarks(t)
		moved := slices.ContainsFunc(t.inputs, func(in *input) bool { return in.position() != in.committed })
		if t.phase != running || !t.changed && !moved && s.now.Sub(t.committed) < refreshEvery {
			continue
		}
		tasks, changes = append(tasks, t), append(changes, t.logChanges()...)
		t.logStateOffsets()
		if t.err != nil {
			return t.err
		}
	}
	if tasks == nil {
		return nil
	}
	offsets, err := s.offsetsOf(tasks)
	if err == nil {
		s.output.queue.drain() // so the messages are on their way during the lookups
		err = s.checkPlacement(tasks)
	}
	if err != nil {
		return err
	}
	if err := s.output.commit(s.member, offsets); err != nil {
		return sendError{err}
	}
	if err := s.noteWritten(); err != nil {
		return err
	}
	for _, c := range changes {
		if err := c.apply(s); err != nil {
			return err
		}
	}
	for _, t := range tasks {
		s.noteCommit(t)
	}
	s.commits++
	s.count(EventCommitted, "", 1)
	s.app.report(s.hooks, s.counts)
	s.now = time.Now()
	if took := s.now.Sub(s.committed); s.commits == 1 || took < s.fastestCommit {
		s.fastestCommit = took
	}
	s.committed = s.now
	return nil
}

func (t *ownedTask) logChanges() (changes []logged) {
	t.ctx = t.base
	for _, c := range t.copies {
		l := logged{state: t.states[c.spec.index], copy: c}
		l.entries = l.state.changes()
		keyBytes := 0
		for _, e := range l.entries {
			keyBytes += len(e.Key)
		}
		keys := make([]byte, 0, keyBytes)
		for n, e := range l.entries {
			keys = append(keys[len(keys):], e.Key...)
			m := client.Message{Topic: c.spec.topic, Partition: t.partition, Time: t.now, Key: slices.Clip(keys), Value: e.Value}
			l.last = t.publish(m, n == len(l.entries)-1)
		}
		changes = append(changes, l)
	}
	return changes
}

func (l logged) apply(s *session) error {
	at := l.copy.cursors[0]
	if l.last != nil {
		ack, err := l.last.Wait(s.output.lasting)
		if err != nil {
			return sendError{err}
		}
		at.next = ack.Offset + 1
	}
	at.asOf = s.now
	return l.state.apply(append(l.entries, l.copy.checkpoint(at)))
}

func (s *session) noteCommit(t *ownedTask) {
	t.changed, t.committed = false, s.now
	for _, in := range t.inputs {
		if in.source.feeder != nil && in.position() != in.committed {
			s.processed[in.TopicPartition] = in.position()
		}
		s.count(EventProcessed, in.Topic, in.processed)
		in.committed, in.processed = in.position(), 0
	}
}
