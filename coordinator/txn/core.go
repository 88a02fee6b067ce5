package txn

import (
	"cmp"
	"container/list"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/record"
)

// request is a request to the coordinator.
type request = statelog.Request

// core coordinates the transactional ids of one partition. Its inputs are requests, committed records, the results of
// what it sends, and the time. Package statelog has the contract.
type core struct {
	// expirySuspended is set while the node's clock is not trusted. Timeouts go on.
	expirySuspended bool

	settings settings
	image    *metadata.Image
	// epoch is the leader epoch in which this core coordinates.
	epoch int32
	// now is the time of the current event. Deadlines follow from it, so that they don't change when the time of day is set.
	now          time.Time
	transactions map[string]*transaction
	// open holds the open transactions, oldest first.
	open list.List
	// ended has the counters of the statistics.
	ended Stats

	// producerIDs are new producer ids that nobody has yet.
	producerIDs []int64
	// forProducerID holds requests that wait for a new producer id, forTopics those that wait for an image with a topic.
	forProducerID, forTopics queue
	// waiting holds all requests that wait, in the order of their deadlines. Those that were answered since are skipped.
	waiting queue
	// resumed is the one that is being handled again, or nil.
	resumed *waiter

	// holding has the transactions that have held registrations since the last Merge.
	holding []*transaction

	markers markers
	// hold is set while commits wait for a restore point.
	hold *hold

	// deadline is the time at which Tick has something to do, or earlier.
	deadline time.Time
	// nextAbort and nextExpiry are when timed out transactions and expired ids are looked for.
	nextAbort, nextExpiry time.Time

	out statelog.Effects
}

func newCore(epoch int32) *core {
	return &core{epoch: epoch, image: metadata.Empty(), transactions: map[string]*transaction{},
		markers: markers{targets: map[msg.TopicPartition]*target{}}}
}

// observe sets the cluster's image and the coordinator's configs. Requests that waited for a topic are handled again.
func (c *core) observe(image *metadata.Image, s settings) {
	c.image, c.settings = image, s
	c.resumeAll(&c.forTopics)
}

// Handle implements statelog.Core.
func (c *core) Handle(q request, now time.Time) {
	c.now = now
	c.handle(q)
}

func (c *core) handle(q request) {
	switch q := q.(type) {
	case *msg.InitTransactions:
		c.storeHeld(c.transactions[q.Producer.TransactionalID])
		c.initTransactions(q)
	case *msg.AddToTransaction:
		c.addToTransaction(q)
	case *msg.EndTransaction:
		c.storeHeld(c.transactions[q.Producer.TransactionalID])
		c.endTransaction(q)
	case *msg.AbortTransaction:
		c.storeHeld(c.transactions[q.TransactionalID])
		c.abortTransaction(q)
	case *msg.HoldCommits:
		c.holdCommits(q)
	case *msg.DescribeTransaction:
		c.answer(q, c.describe(q))
	case *msg.ListTransactions:
		c.list(q)
		c.answer(q, nil)
	default:
		c.answer(q, msg.Errorf(kerr.InvalidRequest, "a transaction coordinator does not know the request %T", q))
	}
}

// Receive implements statelog.Receiver.
func (c *core) Receive(result msg.Message, now time.Time) {
	c.now = now
	switch r := result.(type) {
	case newProducerID:
		c.receiveProducerID(r)
	case delivered:
		c.receiveDelivery(r)
	}
}

// TakeEffects implements statelog.Core. Markers are sent from here, so that those of several requests travel together.
func (c *core) TakeEffects() statelog.Effects {
	for c.sendMarkers() {
		c.finishEnded()
	}
	out := c.out
	c.out = statelog.Effects{}
	return out
}

// Stop implements statelog.Core.
func (c *core) Stop(err error) {
	// After a panic, a request may be half handled, and TakeEffects must not run into the same panic again.
	if w := c.resumed; w != nil {
		w.waits = true
		c.refuse(w, err)
	}
	c.markers = markers{}
	c.answerHold(err)
	c.refuseHeld(err)
	for _, w := range c.waiting {
		c.refuse(w, err)
	}
}

func (c *core) answer(q request, err error) {
	c.out.Answers = append(c.out.Answers, statelog.Answer{Request: q, Err: err})
}

func (c *core) write(r record.Record) { c.out.Records = append(c.out.Records, r) }

// store replaces the state of a transactional id and writes it.
func (c *core) store(t *transaction, s state) {
	t.assertChange(&s)
	s.updated = c.updateTime(t, &s)
	t.state = s
	c.trackOpen(t)
	c.write(recordOf(t.id, &t.state))
}

// clockTolerance is how far the clocks of two coordinators of a transactional id may differ without disturbing updateTime.
const clockTolerance = time.Minute

// updateTime returns the time of a change. Each commit of TransactionV1 gets a later one than the last (msg.Marker.Time), unless the
// clock was set back by much: markers from the future would delay retention.
func (c *core) updateTime(t *transaction, s *state) time.Time {
	now, earliest := milliseconds(c.now), t.updated
	if s.timesMarkers() {
		earliest = earliest.Add(time.Millisecond)
	}
	if earliest.After(now) && earliest.Sub(now) <= clockTolerance {
		return earliest
	}
	return now
}

// timesMarkers reports whether the transaction is ending with markers that are identified by their time.
func (s *state) timesMarkers() bool {
	return s.status == prepareCommit && s.version < msg.TransactionV2
}

// sorted returns the transactions that match, in the order of their ids.
func (c *core) sorted(match func(*transaction) bool) []*transaction {
	var found []*transaction
	for t := range maps.Values(c.transactions) {
		if match(t) {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b *transaction) int { return cmp.Compare(a.id, b.id) })
	return found
}

// find returns the transactional id of a producer. The error is that of Kafka for an unknown id.
func (c *core) find(p msg.Producer) (*transaction, error) {
	if t, known := c.transactions[p.TransactionalID]; known {
		return t, nil
	}
	if p.TransactionalID == "" {
		return nil, msg.Errorf(kerr.InvalidRequest, "the request has no transactional id")
	}
	return nil, msg.Errorf(kerr.InvalidProducerIDMapping,
		"transactional id %q has no producer id here, as it was never initialised or has expired: call initTransactions", p.TransactionalID)
}

// takeProducerID returns a new producer id. If there is none, it requests one, and the caller has to try again when it
// has arrived.
func (c *core) takeProducerID() (id int64, ok bool) {
	if n := len(c.producerIDs); n > 0 {
		id = c.producerIDs[n-1]
		c.producerIDs = c.producerIDs[:n-1]
		return id, true
	}
	c.out.Sends = append(c.out.Sends, takeProducerID{})
	return noID, false
}

// takeProducerID requests a new producer id. newProducerID is the result.
type takeProducerID struct{}

type newProducerID struct {
	id  int64
	err error
}

func (takeProducerID) Bytes() int { return 0 }
func (newProducerID) Bytes() int  { return 0 }

// receiveProducerID lets the next request go on that waits for a producer id. Each has requested one.
func (c *core) receiveProducerID(r newProducerID) {
	if r.err == nil {
		c.producerIDs = append(c.producerIDs, r.id)
		c.resumeNext(&c.forProducerID)
		return
	}
	if w := c.forProducerID.next(); w != nil {
		c.refuse(w, msg.Errorf(kerr.CoordinatorLoadInProgress, "getting a new producer id: %v: try again", r.err))
	}
}

// wakeAt makes sure that Tick is called at the given time.
func (c *core) wakeAt(at time.Time) {
	if at.Before(c.deadline) {
		c.deadline = at
	}
}

// never is later than all deadlines.
var never = time.Unix(math.MaxInt32, 0)
