package intake

import (
	"context"
	"encoding/json"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// answerTimeout is how much longer than a client wants to wait for records the answer may take.
const answerTimeout = 10 * time.Second

// A fetch for which the leader has no memory is repeated after frameRetryDelay, for up to frameTimeout.
const frameRetryDelay, frameTimeout = 100 * time.Millisecond, time.Minute

// Fetched holds whole batches of a partition, so there can be more records than were requested.
type Fetched struct {
	// Status says where to continue. Visit may change it.
	Status model.FetchStatus

	api       *API
	client    *auth.Client
	topic     string
	partition int32
	request   model.FetchRequest
	got       *answer
}

// Fetch reads from the leader of a partition, on any node. It does not use the request's reservation, so a request may have many at a
// time. The result is not nil, also after an error, and must be released.
func (a *API) Fetch(ctx context.Context, c *auth.Client, topic string, partition int32, q model.FetchRequest) (*Fetched, error) {
	q.Format = model.FormatBatches
	f := &Fetched{api: a, client: c, topic: topic, partition: partition, request: q}
	return f, f.fetch(ctx, 0)
}

// Status returns the offsets of a partition, and the offset for a start. It needs only Describe on the topic.
func (a *API) Status(ctx context.Context, c *auth.Client, topic string, partition int32, at model.Start, isolation string,
) (model.FetchStatus, error) {
	f, err := a.Fetch(ctx, c, topic, partition, model.FetchRequest{Start: at, MaxRecords: -1, Isolation: isolation})
	f.Release()
	return f.Status, err
}

// Release returns the memory of the batches.
func (f *Fetched) Release() {
	f.got.runs = nil
	f.got.memory.Release()
}

// First returns the base timestamp of the first batch, or false if there is none.
func (f *Fetched) First() (timestamp int64, found bool) {
	for i := range f.got.runs {
		if f.got.runs[i].size > 0 {
			return f.got.runs[i].time, true
		}
	}
	if f.got.starved() {
		return f.got.dropped.time, true
	}
	return 0, false
}

// Visit passes on the records from an offset on, as Records does, and waits for the memory that they need. If there was none for the
// batches, it fetches them again. It calls check before it passes on records of a fetch, and returns its error.
func (f *Fetched) Visit(ctx context.Context, from int64, check func() error, visit func(*Record) bool) error {
	credit := 0
	defer func() { giveBack(ctx, credit) }()
	for f.got.starved() {
		more, err := f.got.awaitCredit(ctx)
		if err != nil {
			return err
		}
		credit += more
		offset := f.Status.Offset
		f.request.Start, f.request.WaitMillis = model.Start{Offset: &offset}, 0
		if err := f.fetch(ctx, credit); err != nil {
			return err
		}
	}
	if err := check(); err != nil {
		return err
	}
	_, err := f.visit(ctx, from, math.MaxInt, visit)
	return err
}

// Peek is like Visit, but stops at a batch that expands to more than limit bytes, is corrupt, or would have to be fetched again. It
// reports whether visit has got all records.
func (f *Fetched) Peek(ctx context.Context, from int64, limit int, visit func(*Record) bool) bool {
	all, _ := f.visit(ctx, from, limit, visit) // Visit returns the error
	return all && !f.got.starved()
}

func (f *Fetched) visit(ctx context.Context, from int64, limit int, visit func(*Record) bool) (all bool, err error) {
	for i := range f.got.runs {
		if more, err := f.got.runs[i].visit(ctx, from, limit, visit); !more {
			return false, err
		}
	}
	return true, nil
}

// fetch sends the request, and repeats it while the leader has no memory for the records. credit is how many bytes of the response
// the request's own reservation covers.
func (f *Fetched) fetch(ctx context.Context, credit int) error {
	for waited := time.Duration(0); ; waited += frameRetryDelay {
		err := f.fetchOnce(ctx, credit)
		failure := model.ErrorOf(err)
		if failure == nil || failure.Message != consume.NoMemory && failure.Message != consume.QueueFull || waited >= frameTimeout {
			return err
		}
		if f.Release(); failure.Message == consume.NoMemory {
			f.request.Start, f.request.WaitMillis = model.Start{Offset: new(f.Status.Offset)}, 0
		}
		elapsed := make(chan struct{})
		f.api.o.Clock.AfterFunc(frameRetryDelay, func() { close(elapsed) })
		select {
		case <-elapsed:
		case <-ctx.Done():
			return errNoMemory
		case <-f.api.closing:
			return errStopping
		}
	}
}

// frameLoan implements msg.FrameMemory with the reservation of a request, until end is called.
type frameLoan struct {
	mu   sync.Mutex
	from *budget.Reservation // nil after end
	held int
}

// lend lends the reservation of a request that has credit, until end is called. Such a request may have the overdraft, which the leader
// would wait for in vain.
func lend(ctx context.Context, credit int) (lent msg.FrameMemory, end func()) {
	if credit == 0 {
		return nil, func() {}
	}
	loan := &frameLoan{from: budget.FromContext(ctx)}
	return loan, loan.end
}

func (l *frameLoan) ReserveFrame(bytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.from == nil || !l.from.GrowAtOnce(bytes) {
		return false
	}
	l.held += bytes
	return true
}

func (l *frameLoan) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.from.Correct(-l.held)
	l.from = nil
}

func (f *Fetched) fetchOnce(ctx context.Context, credit int) error {
	a, c, q := f.api, f.client, &f.request
	f.got = &answer{memory: a.o.Memory.For(c.Principal), credit: credit}
	op := msg.ReadOperation
	if q.MaxRecords < 0 {
		op = msg.DescribeOperation
	}
	if !a.o.Authority.Allows(c, op, msg.TopicACLResource, f.topic) {
		return msg.Errorf(kerr.TopicAuthorizationFailed, "reading %s: %s may not do this", f.topic, c.Principal)
	}
	if pause := a.o.Quotas.Pause(c, quota.Consumed); pause > 0 {
		return &quota.Throttled{Quota: "consumer_byte_rate", Pause: pause}
	}
	text, err := json.Marshal(q)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(q.WaitMillis)*time.Millisecond+answerTimeout)
	defer cancel()
	lent, end := lend(ctx, credit)
	defer end()
	if err := a.exchange(ctx, f.got.receive, func(reply string) {
		m := &wire.Message{Subject: []byte(protocol.FetchSubject(f.topic, f.partition)), Reply: []byte(reply + "0"), Payload: text}
		if op == msg.ReadOperation { // the leader ends the waits of a named client that may not read
			m.Header = consume.FetchHeader(c)
		}
		a.o.Fetch(m, lent)
	}); err != nil {
		return err
	}
	a.o.Quotas.Charge(c, quota.Consumed, float64(f.got.size))
	f.Status = model.FetchStatus{}
	if err := f.got.decode(&f.Status); err != nil {
		return err
	}
	if f.Status.Error != nil {
		return f.Status.Error
	}
	if f.got.dropped != nil {
		f.Status.Next = max(f.got.dropped.offset, f.Status.Offset)
	}
	return nil
}
