package producer

import (
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/validate"
)

const (
	// maxPublishing bounds the records that are not acknowledged yet, in bytes. One principal gets half of it, and one request
	// at a time may exceed it. The others wait.
	maxPublishing = 16 << 20
	// maxRecordBytes bounds sizeOf a record.
	maxRecordBytes = 1 << 20
	// recordOverhead and headerOverhead are what a record and each of its headers count besides their fields, in bytes.
	recordOverhead, headerOverhead = 200, 28
)

// Options configure a Producer.
type Options struct {
	// Image returns the cluster metadata as this node knows it, and Leadership a partition's leader.
	Image      func() *metadata.Image
	Leadership func(msg.TopicPartition) msg.Leadership
	// Append makes one attempt, as broker.Broker.Append does.
	Append func(topic string, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error))
	// ProducerID calls back with the id for an idempotent producer, which was never used before.
	ProducerID func(func(int64, error))
	// Configs and Schemas tell which records of a rejected batch are invalid. Schemas may be nil.
	Configs *validate.Configs
	Schemas validate.Schemas
	Clock   clock.Clock
}

// Producer publishes for all clients of a node. It is safe for concurrent use.
type Producer struct {
	o          Options
	publishing *budget.Budget
	producers  producers

	mu sync.Mutex
	// running has the requests that have not ended, each with its number.
	running map[*Publication]uint64
	last    uint64
	// keyless counts the requests with records that have no key. With one count for all topics, a client that alternates between two
	// would reach only every other partition.
	keyless map[msg.TopicID]uint32
	// closed is the error of Close.
	closed error
}

// New returns a Producer.
func New(o Options) *Producer {
	return &Producer{o: o, publishing: budget.New(maxPublishing), running: map[*Publication]uint64{}}
}

// Close ends all requests, and rejects further ones with err.
func (p *Producer) Close(err error) {
	p.mu.Lock()
	p.closed = err
	all := slices.SortedFunc(maps.Keys(p.running), func(a, b *Publication) int { return cmp.Compare(p.running[a], p.running[b]) })
	p.mu.Unlock()
	for _, one := range all {
		one.end(err)
	}
}

// Publication is a request to append records to a topic. It ends with the outcome for each, in their order: a majority has stored
// those that succeeded. Or it ends with an error for all, and then nothing was appended.
type Publication struct {
	*Producer
	topic string
	size  int
	// identified means that the leader recognizes the records by their message ids. It is set before the first batch is sent.
	identified bool
	// conditional means that records have conditions. Then all are one batch.
	conditional bool
	held        budget.Reservation

	mu    sync.Mutex
	timer clock.Timer
	// done and records are nil once the request has ended.
	done    func([]model.Published, error)
	records []model.Outgoing
	// failure is the error if the request ended now. It is nil once outcomes has the same for each record.
	failure  error
	outcomes []model.Published
	// lanes is the number of partitions that have batches left.
	lanes int
}

// Begin returns a request that ends after timeout at the latest. Either all records have an id, or none. done is called once, on any
// goroutine, and must not block.
func (p *Producer) Begin(owner auth.Principal, topic string, records []model.Outgoing, timeout time.Duration,
	done func([]model.Published, error)) *Publication {
	r := &Publication{Producer: p, topic: topic, held: p.publishing.For(owner), done: done, records: records, failure: errNotSent}
	for i := range records {
		r.size += sizeOf(&records[i])
		r.conditional = r.conditional || msg.HasCondition(records[i].Headers)
	}
	r.mu.Lock()
	r.timer = p.o.Clock.AfterFunc(timeout, r.Cancel)
	r.mu.Unlock()
	p.mu.Lock()
	closed := p.closed
	if r.mu.Lock(); r.done != nil {
		p.last++
		p.running[r] = p.last
	}
	r.mu.Unlock()
	p.mu.Unlock()
	if closed != nil {
		r.end(closed)
	}
	return r
}

var errNotSent = msg.NotAnsweredf("the request ended before the record was sent; nothing was appended, try again")

// Size returns what the records count towards quotas and limits, in bytes.
func (r *Publication) Size() int { return r.size }

// sizeOf counts keys and headers as in base64. So a record within maxRecordBytes fits into a NATS message, and can be read there.
func sizeOf(r *model.Outgoing) int {
	size := recordOverhead + len(r.Value) + base64.StdEncoding.EncodedLen(len(r.Key))
	for _, h := range r.Headers {
		size += headerOverhead + base64.StdEncoding.EncodedLen(len(h.Key)) + base64.StdEncoding.EncodedLen(len(h.Value))
	}
	return size
}

// Send sends the records once there is room for them, or ends the request if rejection is not nil.
func (r *Publication) Send(rejection error) {
	if rejection != nil {
		r.end(rejection)
		return
	}
	granted := false
	r.whileRunning(func() {
		if granted = r.held.GrowThen(r.size, func() { r.o.Clock.AfterFunc(0, r.distribute) }); !granted {
			r.failure = msg.Errorf(kerr.ThrottlingQuotaExceeded,
				"publishing to %s: the node has too many records that are not acknowledged yet; nothing was appended, try again", r.topic)
		}
	})
	if granted {
		r.distribute()
	}
}

// Cancel ends the request with what is known by now. Batches that are in flight may still be appended.
func (r *Publication) Cancel() { r.end(nil) }

// whileRunning calls f under mu, and returns true, unless the request has ended.
func (r *Publication) whileRunning(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.done != nil {
		f()
	}
	return r.done != nil
}

// end ends the request. failure, unless it is nil, is its error if nothing was sent yet.
func (r *Publication) end(failure error) {
	var done func([]model.Published, error)
	var outcomes []model.Published
	r.whileRunning(func() {
		r.timer.Stop()
		if r.failure == nil || failure == nil {
			failure = r.failure
		}
		done, outcomes = r.done, r.outcomes
		r.done, r.records, r.outcomes = nil, nil, nil
	})
	if done == nil {
		return
	}
	r.held.Release()
	r.Producer.mu.Lock()
	delete(r.running, r)
	r.Producer.mu.Unlock()
	done(outcomes, failure)
}

// distribute assigns the records to partitions, and sends the first batch of each.
func (r *Publication) distribute() {
	image := r.o.Image()
	topic, exists := image.Topic(r.topic)
	if !exists {
		r.end(msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: there is no such topic any more", r.topic))
		return
	}
	var lanes []*lane
	r.whileRunning(func() {
		r.failure, r.outcomes = nil, make([]model.Published, len(r.records))
		r.identified = len(r.records) > 0 && r.records[0].ID != "" && r.o.Configs.Topic(image, topic).MessageIDCount > 0
		groups := r.partition(topic)
		if r.failure = r.checkConditional(topic, groups); r.failure != nil {
			r.outcomes = nil
			return
		}
		for _, partition := range slices.Sorted(maps.Keys(groups)) {
			l := &lane{Publication: r, at: msg.TopicPartition{Topic: topic.ID, Partition: partition}, batches: r.split(groups[partition])}
			l.setError(groups[partition], errNotSent)
			lanes = append(lanes, l)
		}
		r.lanes = len(lanes)
	})
	if len(lanes) == 0 {
		r.end(nil)
	}
	for _, l := range lanes {
		l.next()
	}
}

// partition returns the indexes of the records for each partition. The caller holds mu.
func (r *Publication) partition(topic *metadata.Topic) map[int32][]int {
	groups := map[int32][]int{}
	keyless := int32(-1)
	for i := range r.records {
		one := &r.records[i]
		if r.outcomes[i].Err = checkRecord(topic, one); r.outcomes[i].Err != nil {
			continue
		}
		at, decided := one.Partition, one.Partition != model.AnyPartition
		if !decided {
			at, decided = model.PartitionFor(one.Key, []byte(one.ID), len(topic.Partitions))
		}
		if !decided {
			if keyless < 0 {
				keyless = r.nextLed(topic)
			}
			at = keyless
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}

// checkRecord returns why a record can't be sent, or nil.
func checkRecord(topic *metadata.Topic, r *model.Outgoing) error {
	if size := sizeOf(r); size > maxRecordBytes {
		return msg.Errorf(kerr.MessageTooLarge, "publishing to %s: a record takes %d bytes, and %d are the limit over HTTP",
			topic.Name, size, maxRecordBytes)
	}
	if r.Partition != model.AnyPartition && !topic.Has(r.Partition) {
		e := model.ErrorOf(msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: it has no partition %d", topic.Name, r.Partition))
		e.Retriable = false // the code is retriable for clients with stale metadata, and this is the node's own
		return e
	}
	return nil
}

// nextLed returns the partition for the records without a key of one request: each has its turn, unless it has no leader.
func (p *Producer) nextLed(topic *metadata.Topic) int32 {
	n := uint32(len(topic.Partitions))
	first := p.countKeyless(topic.ID)
	for i := range n {
		if at := int32((first + i) % n); p.o.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: at}).Leader != msg.NoNode {
			return at
		}
	}
	return int32(first % n)
}

// countKeyless returns the number of a request among those to its topic.
func (p *Producer) countKeyless(topic msg.TopicID) uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.keyless == nil || len(p.keyless) > 2*p.o.Image().Partitions() { // most of these topics were deleted
		p.keyless = map[msg.TopicID]uint32{}
	}
	p.keyless[topic]++
	return p.keyless[topic]
}
