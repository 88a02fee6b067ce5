package produce

import (
	"maps"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/validate"
)

// Options configure Queues.
type Options struct {
	Node msg.NodeID
	// Image returns the cluster metadata as this node knows it, and Directory has the node's partitions.
	Image     func() *metadata.Image
	Directory msg.Directory
	Configs   *validate.Configs
	// Schemas is the schema registry, for topics that accept only registered schemas. If nil, they accept all.
	Schemas validate.Schemas
	// HeldBytes replaces maxHeldBytes on a node with little memory, unless it is 0.
	HeldBytes int
	// Memory is the budget for what batches expand to. Nil has no limit.
	Memory *budget.Budget
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	Clock    clock.Clock
	Log      zerolog.Logger
}

// Queues are those of a node's partitions. A node must have only one of it, or message ids would not be recognized. It is safe for
// concurrent use.
type Queues struct {
	o Options
	// validations limits how many batches are validated in the background at a time.
	validations chan struct{}
	// windowReads has the slots of maxWindowReads.
	windowReads chan struct{}
	background  sync.WaitGroup
	closed      atomic.Bool // set under mu
	misplaced   atomic.Int64

	mu     sync.Mutex
	queues map[msg.TopicPartition]*Queue
	// image is the metadata for which the queues of deleted topics were last removed.
	image *metadata.Image
	// held is the size of all accepted requests, in bytes.
	held int
}

// New returns a node's queues.
func New(o Options) *Queues {
	return &Queues{o: o, validations: make(chan struct{}, runtime.GOMAXPROCS(0)), queues: map[msg.TopicPartition]*Queue{},
		windowReads: make(chan struct{}, maxWindowReads)}
}

// ErrStopping is the error for what arrives, or is still queued, after Close.
var ErrStopping = msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping: send the request to another one")

// Close rejects all that is not posted yet, and waits for the work in the background, which may read logs.
func (all *Queues) Close() {
	all.mu.Lock()
	all.closed.Store(true)
	all.mu.Unlock()
	all.background.Wait()
}

// spawn runs f in the background. After Close it returns false instead.
func (all *Queues) spawn(f func()) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if !all.closed.Load() {
		all.background.Go(f)
	}
	return !all.closed.Load()
}

// Of returns the queue of a partition. It stays the same until the topic is deleted.
func (all *Queues) Of(topic *metadata.Topic, partition int32) *Queue {
	all.mu.Lock()
	defer all.mu.Unlock()
	if image := all.o.Image(); image != all.image { // read under mu, so it is not older than that of any earlier caller
		all.image = image
		maps.DeleteFunc(all.queues, func(id msg.TopicPartition, _ *Queue) bool {
			_, exists := image.TopicByID(id.Topic)
			return !exists
		})
	}
	id := msg.TopicPartition{Topic: topic.ID, Partition: partition}
	q := all.queues[id]
	if q == nil {
		q = &Queue{all: all, id: id, topic: topic.Name, validations: make(chan struct{}, cap(all.validations))}
		all.queues[id] = q
	}
	return q
}

// Queue posts appends to one partition of this node, in the order in which they were added, except that others may pass those of a
// Publisher. Its users bound what they add. It is safe for concurrent use.
type Queue struct {
	// warnsAt is when a misplaced key may be logged again, in seconds since 1970.
	warnsAt atomic.Int64

	all   *Queues
	id    msg.TopicPartition
	topic string
	// validations limits how many of the partition's entries compete for Queues.validations, so that a long queue of expensive ones
	// delays other partitions by only a few batches.
	validations chan struct{}
	window      window
	// held is this partition's part of Queues.held, and is guarded like that.
	held int

	mu      sync.Mutex
	waiting []*Entry
	lines   map[*Publisher]*line
	// busy means that a goroutine works on the first entry, or will when the mailbox has room or the window is read. It owns reposter.
	busy     bool
	reposter msg.Reposter
}

// add queues an entry.
func (q *Queue) add(e *Entry) {
	q.mu.Lock()
	if e.Publisher == nil {
		q.waiting = append(q.waiting, e)
	} else {
		q.joinLine(e)
		q.advanceLine(e.Publisher)
	}
	q.drainAndUnlock()
}

// addValidating queues an entry, which keeps its position while validate runs in the background.
func (q *Queue) addValidating(e *Entry, validate func() error) {
	e.validating = true
	q.add(e)
	validated := func(err error) {
		q.mu.Lock()
		e.validating, e.invalid = false, err
		q.advanceLine(e.Publisher)
		q.drainAndUnlock()
	}
	if !q.all.spawn(func() { validated(validate()) }) {
		validated(ErrStopping)
	}
}

// drainAndUnlock posts entries until one has to wait. mu is not held meanwhile, so a sink may add entries.
func (q *Queue) drainAndUnlock() {
	for !q.busy && len(q.waiting) > 0 && !q.waiting[0].validating {
		e := q.waiting[0]
		q.busy = true
		q.mu.Unlock()
		if !q.advance(e) {
			return
		}
		q.mu.Lock()
		q.busy = false
		if q.waiting[0], q.waiting = nil, q.waiting[1:]; len(q.waiting) == 0 {
			q.waiting = nil
		}
	}
	q.mu.Unlock()
}

// resume goes on after advance has returned false.
func (q *Queue) resume() {
	q.mu.Lock()
	q.busy = false
	q.drainAndUnlock()
}

// advance posts or completes the first entry, and reports whether it has. Otherwise it has arranged for a call of resume.
func (q *Queue) advance(e *Entry) bool {
	if q.all.closed.Load() {
		e.Refuse(ErrStopping)
		return true
	}
	if len(e.ids) > 0 && !e.lookedUp {
		if post, done := q.leaveOutKnown(e); !post {
			return done
		}
	}
	if e.invalid != nil {
		e.Refuse(e.invalid)
		return true
	}
	to, hosted := q.all.o.Directory.Partition(q.id)
	if !hosted {
		to = nil
	}
	again := Post(&q.reposter, to, &e.Append)
	if again > 0 {
		q.all.o.Clock.AfterFunc(again, q.resume)
	}
	return again == 0
}

func (q *Queue) rejection(bad *validate.Refusal) error {
	return Rejection(q.topic, q.id.Partition, bad)
}
