package fetch

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
)

// responseTimeout is how much longer than its wait a read from another node may take, and lookupTimeout how long a lookup may.
const responseTimeout, lookupTimeout = 10 * time.Second, 5 * time.Second

// operation is a call of Read. One goroutine at a time works on it, apart from cancel.
type operation struct {
	reader *Reader
	client *auth.Client
	q      Request
	until  time.Time
	// charged means that the read is authorized here, and charged to the client's quota unless it is Unmetered.
	charged bool
	// known means that this node knew the topic when the read began. One that serves another node may be behind that one.
	known bool
	done  func(Result)

	mu sync.Mutex
	// cause is why the operation was cancelled, or nil. interrupt ends what it waits for at the moment, or is nil.
	cause     error
	interrupt func()
}

// Read reads from the leader of a partition, on any node, and waits for records up to q.Wait. It does not block. done is called once,
// on any goroutine and possibly before Read or cancel returns, and must not block. cancel makes that happen soon. An error names the
// partition, unless it is about the client or the whole topic.
func (r *Reader) Read(c *auth.Client, q Request, done func(Result)) (cancel func()) {
	o := &operation{reader: r, client: c, q: q, charged: q.Admitted == 0}
	o.done = func(result Result) {
		result.Err = o.q.inPartition(result.Err)
		done(result)
	}
	if err := o.admit(); err != nil {
		done(Result{Status: model.FetchStatus{TopicID: o.q.TopicID}, Err: err})
	} else if q.Patience > 0 && q.isRepeatable() {
		o.beginPatiently(r.o.Clock.Now(), reading.Retries)
	} else {
		o.begin()
	}
	return func() { o.cancel(errCancelled) }
}

func (o *operation) begin() {
	if node, found := o.reader.followerFor(&o.q); found {
		o.beginAtFollower(node)
	} else {
		o.beginAtLeader()
	}
}

func (o *operation) beginAtLeader() {
	if p, _ := o.reader.Led(o.q.id()); p != nil {
		o.beginHere()
	} else {
		o.beginElsewhere()
	}
}

// admit authorizes the read, and then looks up its topic.
func (o *operation) admit() error {
	r, q := o.reader, &o.q
	if o.charged {
		q.Admitted = r.Admit()
		if err := q.rule().Check(r.o.Authority, o.client, q.Topic); err != nil {
			return err
		}
		if err := o.consume(0); err != nil {
			return err
		}
	}
	topic, ok := r.o.Image().Topic(q.Topic)
	if o.charged && o.client != nil && (!msg.ValidTopicName(q.Topic) || msg.InternalTopic(q.Topic) || ok && topic.Internal) {
		return InvalidName(q.Topic)
	}
	if !ok || !topic.Has(q.Partition) {
		return Missing(q.Topic, q.Partition)
	}
	wanted := q.TopicID
	q.TopicID, o.known = topic.ID, true
	return q.CheckTopicID(wanted)
}

// InvalidName returns the error for a name that no topic which clients read can have.
func InvalidName(name string) error {
	return msg.Errorf(kerr.InvalidTopicException, "reading %.300q: no topic that clients read, or no partition, can have this name", name)
}

// Missing returns the error for a partition that does not exist.
func Missing(topic string, partition int32) error {
	return msg.Errorf(kerr.UnknownTopicOrPartition, "reading partition %d of %s: it is not there", partition, topic)
}

// NoLeader returns the error for a partition whose leader is not known.
func NoLeader(topic string, partition int32) error {
	return msg.Errorf(kerr.LeaderNotAvailable, "reading partition %d of %s: it has no leader at the moment; try again", partition, topic)
}

// CheckTopicID returns an error if a client expects another id than the request has. Zero expects any.
func (q *Request) CheckTopicID(wanted msg.TopicID) error {
	if wanted == (msg.TopicID{}) || wanted == q.TopicID {
		return nil
	}
	return msg.Errorf(kerr.UnknownTopicID, "reading partition %d of %s: the topic was deleted and created again", q.Partition, q.Topic)
}

// Explain returns the error for a read of a topic that this node has known. If that was deleted, it replaces a retriable error, such as
// that of a leader which has stopped.
func (r *Reader) Explain(q *Request, err error) error {
	if err == nil || r.knowsTopic(q) || !model.ErrorOf(err).Retriable {
		return err
	}
	return msg.Errorf(kerr.UnknownTopicOrPartition, "reading partition %d of %s: the topic was deleted", q.Partition, q.Topic)
}

func (r *Reader) knowsTopic(q *Request) bool {
	topic, ok := r.o.Image().Topic(q.Topic)
	return ok && topic.ID == q.TopicID
}

func (o *operation) cancel(cause error) {
	o.mu.Lock()
	interrupt := o.interrupt
	if o.interrupt = nil; o.cause == nil {
		o.cause = cause
	}
	o.mu.Unlock()
	if interrupt != nil {
		interrupt()
	}
}

func (o *operation) cancelled() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.cause
}

// onCancel has interrupt called when the operation is cancelled, or at once if it has been.
func (o *operation) onCancel(interrupt func()) {
	o.mu.Lock()
	cancelled := o.cause != nil
	o.interrupt = interrupt
	o.mu.Unlock()
	if cancelled {
		interrupt()
	}
}

// beginHere begins to read from a partition that this node has led, or followed, a moment ago.
func (o *operation) beginHere() {
	o.until = o.reader.o.Clock.Now().Add(o.q.Wait)
	if o.q.isLookup() && o.q.Start.Time == nil { // it needs no disk
		o.attempt()
	} else {
		o.reader.inTurn(o.q.id(), o.attempt)
	}
}

// attempt reads, and then responds or waits.
func (o *operation) attempt() {
	m := o.reader.memoryFor(o.client, &o.q)
	result := o.readLog(m)
	if (result.AtEnd() || result.Loading()) && o.await(&result) {
		return
	}
	size := result.Batches.Bytes // what is filtered out stays in memory, too
	if result.filter(o.q.MaxRecords); result.Batches.Bytes > 0 {
		if needs := m.keepRead(size); needs > 0 {
			result.fail(nil)
			result.Needs = needs
		}
	}
	o.finish(m, result)
}

// readLog turns a panic into an error, as no supervisor restarts this goroutine.
func (o *operation) readLog(m *memory) (result Result) {
	if err := o.cancelled(); err != nil {
		return Result{Err: err}
	}
	defer func() {
		if reason := recover(); reason != nil {
			o.reader.o.Log.Error().Str("panic", fmt.Sprint(reason)).Bytes("stack", debug.Stack()).Msg("panic while reading a partition")
			result = Result{Err: msg.Failedf("reading partition %d of %s failed: see the leader's log", o.q.Partition, o.q.Topic)}
		}
	}()
	result, _ = o.reader.readLog(&o.q, m)
	return result
}

// await has the next attempt made when there may be records. It returns false if the read must not wait.
func (o *operation) await(seen *Result) bool {
	r := o.reader
	o.q.Wait = o.until.Sub(r.o.Clock.Now())
	id := o.q.id()
	w := r.Await(o.client, &o.q, seen, func(err error) {
		if err != nil {
			o.cancel(err)
		}
		r.inTurn(id, o.attempt) // after this one has returned
	})
	if w != nil {
		o.onCancel(func() { w.end(nil) })
	}
	return w != nil
}

// beginElsewhere passes the read to the leader.
func (o *operation) beginElsewhere() {
	r := o.reader
	switch led, known := r.o.Directory.Leadership(o.q.id()); {
	case known && led.Leader == r.o.Node:
		o.finish(r.memoryFor(o.client, &o.q), Result{Err: ErrLeaderMoves})
	case !known || led.Leader == msg.NoNode || r.o.Transport == nil:
		o.finish(r.memoryFor(o.client, &o.q), Result{Err: NoLeader(o.q.Topic, o.q.Partition)})
	default:
		o.call(led.Leader)
	}
}

// call passes the read to another node.
func (o *operation) call(node msg.NodeID) {
	r, m := o.reader, o.reader.memoryFor(o.client, &o.q)
	timeout := o.q.Wait + responseTimeout
	if o.q.isLookup() {
		timeout = lookupTimeout
	}
	w := r.watch(o.client, &o.q, node, o.q.Wait, o.cancel)
	o.onCancel(r.o.Transport.Read(o.client, &o.q, node, timeout, m.keep, func(result Result) {
		w.Stop()
		if err := cmp.Or(o.cancelled(), w.denial()); err != nil {
			result.fail(err)
		}
		o.finish(m, result)
	}))
}

// finish responds.
func (o *operation) finish(m *memory, result Result) {
	if result.Needs > 0 && (!o.q.Held || o.q.Lent != nil) {
		result.fail(ErrNoMemory)
	}
	if o.known {
		result.Err = o.reader.Explain(&o.q, result.Err)
	}
	if size := result.Size(); size > 0 {
		if err := o.consume(size); err != nil {
			result.fail(err)
		}
	}
	m.attach(&result)
	o.done(result)
}

// consume charges the client's quota, or fails if that is overdrawn.
func (o *operation) consume(bytes int) error {
	if !o.charged || o.q.Unmetered {
		return nil
	}
	return o.reader.o.Quotas.Consume(o.client, bytes)
}
