package consume

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/payload"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// leaders is the queue group of a partition's leaders, of which there may be two during a leader change.
const leaders = "leaders"

// reader is the actor that reads a partition led by this node, for clients and for the sessions of other nodes.
type reader struct {
	c       *Consumers
	id      msg.TopicPartition
	at      member.Place
	ref     actors.Ref
	out     sender
	tailOut sender          // for tails
	waiting []*fetchRequest // in order of arrival
	// alarm is registered at the partition on behalf of the tail, or nil.
	alarm     *msg.Alarm
	tail      tail
	lastCheck tailCheck
	tailSent  atomic.Int64 // tail.next, for other goroutines
	step      expand.Step
	// tailRetries means that the timer of retryTail is set, and reminds that of scheduleReminder.
	tailRetries, reminds bool
	// queued is the budget for maxQueuedFetchBytes.
	queued *budget.Budget
	// inRack marks one of Consumers.rackReaders, and used means that it has had a fetch since its last rackReaderDue.
	inRack, used bool
}

// fetchRequest is a fetch that arrived over NATS.
type fetchRequest struct {
	model.FetchRequest
	reply string
	conn  *wire.Conn
	// reader is the one that it was last posted to.
	reader *reader
	// read is what the broker is asked for.
	read fetch.Request
	// until is when to answer even without records. It is zero until the fetch is first handled.
	until time.Time
	bytes int
	// from is nil unless the fetch has a FetchHeader.
	from *auth.Client
	// queued is held until the fetch is first handled.
	queued budget.Reservation
	// hasTurn means that the fetch has a TurnHeader. loading is what it waits for once it has given up its turn.
	hasTurn bool
	loading error
	// stop ends the latest wait.
	stop func()
}

func (q *fetchRequest) principal() auth.Principal { return auth.PrincipalOf(q.from) }

// Bytes implements msg.Message.
func (q *fetchRequest) Bytes() int { return q.bytes }

// Refuse passes on or answers a fetch that its reader can no longer handle.
func (q *fetchRequest) Refuse(error) {
	q.queued.Release()
	if p, _ := q.reader.c.o.Broker.Reader().Led(q.reader.id); p == nil {
		q.reader.fail(q, fetch.ErrLeaderMoves)
	} else { // the reader has failed, and may have sent a part of the records
		q.fail(fetch.ErrLeaderMoves)
	}
}

func (q *fetchRequest) fail(err error) { q.end(&model.FetchStatus{Error: model.ErrorOf(err)}) }

func (q *fetchRequest) end(s *model.FetchStatus) {
	sendStatus(q.conn, q.reply, protocol.StatusEnd, s, s.Error)
}

// Other messages to a reader.
type (
	// moreToRead means that there may be more to read. alarm is the one that fired, or nil.
	moreToRead struct{ alarm *msg.Alarm }
	// fetchWoken means that the wait of a fetch has ended, with the error of fetch.Reader.Await.
	fetchWoken struct {
		fetch *fetchRequest
		err   error
	}
	// partitionIdle means that nobody writes to the partition any more.
	partitionIdle struct{}
)

func (moreToRead) Bytes() int    { return 0 }
func (fetchWoken) Bytes() int    { return 0 }
func (partitionIdle) Bytes() int { return 0 }

// startReaders starts readers for all partitions that this node leads and that are in use, and returns those in use.
func (c *Consumers) startReaders() (inUse map[msg.TopicPartition]bool) {
	inUse = map[msg.TopicPartition]bool{}
	for _, id := range c.o.InUse() {
		inUse[id] = true
		if p, view := c.o.Broker.Reader().Led(id); p != nil {
			c.startReader(id, view.State().LastStable)
		}
	}
	return inUse
}

// startReader returns the reader of a partition, and starts it if there is none. It returns nil if the topic is not known on
// this node yet; runChecks then starts the reader. Internal topics can't be read over NATS. A tail begins at from, unless an
// earlier offset was noted.
func (c *Consumers) startReader(id msg.TopicPartition, from int64) *reader {
	topic, ok := c.o.Image().TopicByID(id.Topic)
	if !ok || topic.Internal {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readers[id] != nil || c.closed {
		return c.readers[id]
	}
	if end, wasUnused := c.unusedEnds[id]; wasUnused {
		from = end
	}
	return c.spawnReader(c.readers, topic.Name, &reader{id: id, lastCheck: tailCheck{highWatermark: c.o.Starts.take(id, from)}})
}

// spawnReader starts a reader and adds it to all. It returns nil if that fails. The caller holds mu.
func (c *Consumers) spawnReader(all map[msg.TopicPartition]*reader, topic string, r *reader) *reader {
	c.lastNumber++
	r.c, r.at, r.queued = c, member.Place{Topic: topic, Partition: r.id.Partition}, budget.New(2*maxQueuedFetchBytes)
	ref, err := c.o.System.Spawn(actors.Spec{Name: fmt.Sprintf("native-reader-%d", c.lastNumber), New: r.reset,
		MailboxBytes: 2 * maxQueuedFetchBytes})
	if err != nil {
		c.o.Log.Warn().Err(err).Str("topic", topic).Int32("partition", r.id.Partition).
			Msg("starting the reader of a partition failed: NATS clients can't read it")
		return nil
	}
	r.ref = ref
	all[r.id] = r
	return r
}

// receiveLeaderFetch receives a fetch for a partition that this node leads, or has led a moment ago.
func (c *Consumers) receiveLeaderFetch(id msg.TopicPartition, topic string, m *wire.Message) {
	if r := c.localReader(id); r != nil {
		r.receiveFetch(m)
	} else if isReplySubject(string(m.Reply)) && !c.fetchAtNextLeader(topic, id.Partition, m) {
		c.newFetch(m).fail(fetch.ErrLeaderMoves)
	}
}

// localReader returns the reader of a partition if this node leads it. An idle partition gets one when it is read.
func (c *Consumers) localReader(id msg.TopicPartition) *reader {
	c.mu.Lock()
	r := c.readers[id]
	c.mu.Unlock()
	if r != nil {
		return r
	}
	if p, view := c.o.Broker.Reader().Led(id); p != nil {
		return c.startReader(id, view.State().LastStable)
	}
	return nil
}

// refuseUnknown answers a fetch for a partition that its topic does not have, as NATS does where nobody subscribes for the
// whole topic.
func (c *Consumers) refuseUnknown(m *wire.Message) {
	if isReplySubject(string(m.Reply)) {
		c.conn.Publish(m.Reply, wire.NoResponders, nil)
	}
}

// stopUnusedReader stops the reader of an idle partition if nobody waits for records.
func (c *Consumers) stopUnusedReader(id msg.TopicPartition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.unusedEnds, id)
	if r := c.readers[id]; r != nil {
		_ = r.ref.Post(partitionIdle{}) // an error means that the reader has stopped
	}
}

// stopUnused ends the reader if no fetch waits or is queued. The next one starts another reader.
func (r *reader) stopUnused() {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	if len(r.waiting) == 0 && !r.tail.on && r.c.readers[r.id] == r && r.c.o.System.StopIfIdle(r.ref, nil) {
		delete(r.c.readers, r.id)
	}
}

// ReleaseMemory lets the garbage collector have what stopped readers have left behind. Call it after many partitions have
// become idle.
func (c *Consumers) ReleaseMemory() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readers = maps.Collect(maps.All(c.readers)) // a map doesn't become smaller when entries are deleted
	c.unusedEnds = maps.Collect(maps.All(c.unusedEnds))
}

// stopReader stops the reader of a partition. It answers fetches until then.
func (c *Consumers) stopReader(id msg.TopicPartition) {
	c.mu.Lock()
	r := c.readers[id]
	delete(c.readers, id)
	delete(c.unusedEnds, id)
	c.mu.Unlock()
	if r == nil {
		return
	}
	c.o.System.Stop(r.ref, nil)
}

// fetchOverhead is what a queued fetch counts for its payload.
const fetchOverhead = 64

func (c *Consumers) newFetch(m *wire.Message) *fetchRequest {
	return &fetchRequest{reply: string(m.Reply), conn: c.conn, from: clientOf(m.Header), bytes: len(m.Header) + len(m.Reply),
		hasTurn: hasTurn(m.Header)}
}

// receiveFetch receives a fetch, on the connection's reading goroutine.
func (r *reader) receiveFetch(m *wire.Message) {
	q := r.c.newFetch(m)
	if !isReplySubject(q.reply) {
		return
	}
	if err := q.decode(m); err != nil {
		q.fail(err)
		return
	}
	r.enqueue(q)
}

// enqueue passes a new fetch to the actor, or rejects it.
func (r *reader) enqueue(q *fetchRequest) {
	q.read = fetch.NewRequest(r.at.Topic, r.at.Partition, &q.FetchRequest)
	q.read.TopicID, q.read.Admitted = r.id.Topic, r.c.o.Broker.Reader().Admit()
	q.bytes += len(q.From) + fetchOverhead
	q.Start = model.Start{} // From can be long, and counts only while the fetch is queued
	r.post(q)
}

// post passes a fetch to the actor or, if that has stopped since it was looked up, to its successor.
func (r *reader) post(q *fetchRequest) {
	q.reader, q.queued = r, r.queued.For(q.principal())
	if !q.queued.TryGrow(q.bytes) {
		q.fail(msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"reading partition %d of %s: the client has used its share of the queued fetches, at most %d MiB: try again", r.at.Partition,
			r.at.Topic, maxQueuedFetchBytes>>20))
		return
	}
	err := r.ref.Post(q)
	if err == nil {
		return
	}
	if next := r.successor(); errors.Is(err, msg.ErrStopped) && next != nil && next != r {
		q.queued.Release()
		next.post(q)
		return
	}
	q.Refuse(err)
}

// successor returns the reader that has this one's job now, or nil.
func (r *reader) successor() *reader {
	if r.inRack {
		return r.c.rackReader(r.id, r.at.Topic)
	}
	return r.c.localReader(r.id)
}

func (q *fetchRequest) decode(m *wire.Message) error {
	return cmp.Or(payload.CheckHeader(payload.Fetch, m), ReadFetch(m.Payload, &q.FetchRequest))
}

// ReadFetch parses and validates a fetch, and fills in its isolation level. Since waiting fetches are kept in memory, it accepts no
// arbitrarily long strings.
func ReadFetch(text []byte, q *model.FetchRequest) error {
	if err := payload.Decode(text, q); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "fetching: the payload is not the JSON that it should be: %v", err)
	}
	switch q.Format {
	case "", model.FormatRecords, model.FormatBare, model.FormatBatches:
	default:
		return msg.Errorf(kerr.InvalidRequest, "fetching: format %.40q: it is records, bare or batches", q.Format)
	}
	switch q.Isolation {
	case "":
		q.Isolation = model.IsolationCommitted
		if q.Format == model.FormatBatches && q.MaxRecords < 0 { // the Go client of release 0.9.0 asks for the high watermark like this
			q.Isolation = model.IsolationUncommitted
		}
	case model.IsolationUncommitted, model.IsolationCommitted:
	default:
		return msg.Errorf(kerr.InvalidRequest, "fetching: isolation %.40q: it is read_uncommitted or read_committed", q.Isolation)
	}
	return nil
}

// reset creates the actor, and recreates it after a panic. Since a tail record may have caused the panic, the tail
// then continues at the end of the log.
func (r *reader) reset() actors.Actor {
	r.out, r.tailOut = sender{conn: r.c.conn}, sender{conn: r.c.tails}
	r.waiting, r.alarm, r.tail = nil, nil, tail{on: r.tail.on, atEnd: true, gap: new(gap)}
	r.tailRetries, r.reminds = false, false
	return r
}

// Started implements actors.Actor.
func (r *reader) Started(c *actors.Context) error {
	if r.tail.on {
		c.After(0, moreToRead{})
	}
	if r.inRack {
		c.After(rackReaderIdle, rackReaderDue{})
	}
	return nil
}

// Receive implements actors.Actor.
func (r *reader) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *fetchRequest:
		m.queued.Release()
		if r.inRack {
			r.readInRack(m)
		} else {
			r.fetch(c.Now(), m)
		}
	case *readInRack:
		r.sendReadInRack(m)
	case rackReadSlow:
		if slices.Contains(r.waiting, m.fetch) {
			m.fetch.giveUpTurn()
		}
	case rackReaderDue:
		r.stopUnusedRackReader(c)
	case fetchWoken:
		r.resume(c.Now(), m)
	case tailDecoded:
		r.tailDecoded(c, m)
	case tailRetry:
		r.tailRetries = false
	case tailReminder:
		r.remind(c)
	case moreToRead:
		if r.alarm == m.alarm {
			r.alarm = nil
		}
	case switchTail:
		r.switchTail(m)
	case partitionIdle:
		r.stopUnused()
	}
}

// Idle implements actors.Actor.
func (r *reader) Idle(c *actors.Context) {
	r.sendTails(c)
	if r.tail.on {
		r.tailSent.Store(r.tail.next)
	}
	if r.tail.on && !r.tail.more {
		r.awaitRecords()
	}
}

// Stopped implements actors.Actor. The waiting fetches continue at the next leader, or their clients look for it.
func (r *reader) Stopped(*actors.Context) {
	for _, q := range r.waiting {
		q.stop()
		r.fail(q, fetch.ErrLeaderMoves)
	}
	if r.alarm != nil {
		r.alarm.PutOff()
	}
	r.endLargeTail()
}

// awaitRecords registers at the partition to be notified of new records for the tail.
func (r *reader) awaitRecords() {
	if r.alarm != nil {
		return
	}
	p, view := r.c.o.Broker.Reader().Led(r.id)
	if p == nil {
		return // the reader will be stopped
	}
	r.alarm = &msg.Alarm{To: r.ref}
	r.alarm.With = moreToRead{r.alarm}
	state := view.State()
	seen, stable := min(state.HighWatermark, r.tail.seen), min(state.LastStable, r.tail.seenStable)
	err := p.Post(&msg.Wait{Offset: seen, Epoch: state.Epoch, Waiter: r.alarm})
	if err == nil && stable < seen { // the end of a transaction makes more readable, too
		err = p.Post(&msg.Wait{Offset: stable, Isolation: msg.ReadCommitted, Epoch: state.Epoch, Waiter: r.alarm})
	}
	if err != nil {
		r.alarm = nil
	}
}
