package groupclient

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// Member is a member of a consumer group, in which it represents a client. It joins with the first Pull, and leaves when it has
// sent no request for its session timeout: Touch is one, too. Its methods may be called concurrently, except for Pull.
type Member struct {
	client *Client
	group  string
	id     string

	mu sync.Mutex
	// after is the number of the last delivery that the client has received, nil before the first answer. before is what it was
	// before the last response.
	after  *int64
	before int64
	// resets are those of which the client has not been told.
	resets []model.Reset
	// status is that of the last Pull or Touch.
	status model.Status
	// failed is an error that came together with records. The next Pull returns it.
	failed error
	// sought are the partitions that the member has had without interruption since a Seek there.
	sought map[place]bool
}

type place struct {
	topic     string
	partition int32
}

// NewMember returns a member that has not joined its group. Its id is unique.
func (c *Client) NewMember(group string) (*Member, error) {
	var id [16]byte
	if _, err := io.ReadFull(c.o.Random, id[:]); err != nil {
		return nil, fmt.Errorf("creating an id for a member of group %s: %w", group, err)
	}
	return &Member{client: c, group: group, id: msg.HTTPMemberID(id, &c.o.Node), sought: map[place]bool{}}, nil
}

// maxPulledBytes bounds what the batches of one Pull expand to. Beyond it, the next deliveries are left for the next Pull.
const maxPulledBytes = 64 << 20

// recordOverhead is what a record counts towards maxPulledBytes beside its size.
const recordOverhead = 200

// maxResets is how many resets are kept for a client.
const maxResets = 100

// pullGrace is how much longer than a client wants to wait for records the response may take.
const pullGrace = 10 * time.Second

// creditSlack covers the batches that were appended to a delivery before it is repeated, in bytes.
const creditSlack = 64 << 10

// repeatWaitMillis is how long a Pull that holds memory waits for deliveries to be repeated, whatever its client wants to wait. If a
// large batch of another node took longer, no Pull would ever return it.
const repeatWaitMillis = 5000

// Pull passes the next records to send, which reports whether the client has got them all: otherwise, the next Pull returns them
// again. q describes the member and what it wants; this method fills in the rest. A response without records is not an error.
func (m *Member) Pull(ctx context.Context, c *auth.Client, q model.PullRequest, send func(fetch.Records) bool) error {
	m.mu.Lock()
	failed := m.failed
	m.failed = nil
	m.mu.Unlock()
	if failed != nil {
		return failed
	}
	reserved, credit := budget.FromContext(ctx), 0
	defer func() {
		if credit > 0 {
			reserved.Shrink(max(0, reserved.Held()-credit))
		}
	}()
	for {
		got := &deliveries{memory: m.client.o.Memory.For(c.Principal), credit: credit}
		status, err := m.request(ctx, c, q, got)
		if err == nil && (!got.starved() || status.Error != nil) {
			defer got.memory.Release()
			return m.deliver(ctx, got.all, &status, send)
		}
		if got.memory.Release(); err != nil {
			return err
		}
		if !reserved.Grow(ctx.Done(), got.dropped+creditSlack) {
			return fetch.ErrWaitedForMemory
		}
		credit += got.dropped + creditSlack
		q.WaitMillis = repeatWaitMillis
	}
}

// request sends a pull request, and collects the response. A reservation that has credit may be the overdraft, which the session would
// wait for in vain. So it is lent.
func (m *Member) request(ctx context.Context, c *auth.Client, q model.PullRequest, got *deliveries) (model.Status, error) {
	m.mu.Lock()
	q.Member, q.Format, q.Proxied, q.After = m.id, model.FormatBatches, true, m.after
	m.mu.Unlock()
	r := m.newRequest(c, model.VerbPull, &q)
	if got.credit > 0 {
		loan := fetch.Lend(budget.FromContext(ctx), 0)
		defer loan.End()
		r.Lent = loan
	}
	reply := m.client.exchange(ctx, r, time.Duration(q.WaitMillis)*time.Millisecond+pullGrace, got)
	status, served := reply.body.(model.Status)
	if !served { // the request was refused, and changed nothing
		return status, reply.err
	}
	m.forgetLost(&status)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.before = status.Delivery - int64(status.Messages)
	m.status, m.after = status, new(m.before)
	m.resets = append(m.resets, status.Resets[:min(len(status.Resets), maxResets-len(m.resets))]...)
	return status, nil
}

// deliver passes the records of a response to send, and remembers which deliveries the client has received.
func (m *Member) deliver(ctx context.Context, runs []delivery, status *model.Status, send func(fetch.Records) bool) error {
	after := status.Delivery - int64(status.Messages)
	if status.Error != nil && len(runs) == 0 {
		return status.Error
	}
	if send(func(visit func(*fetch.Record) bool) error {
		for i, size := 0, 0; i < len(runs) && size < maxPulledBytes; i++ {
			if more, err := runs[i].Visit(ctx, runs[i].offset, math.MaxInt, func(r *fetch.Record) bool {
				size += recordOverhead + r.Size()
				return visit(r)
			}); !more {
				return err
			}
			after = runs[i].number
		}
		return nil
	}) {
		m.keep(status, after)
	}
	if status.Error != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.failed = status.Error
	}
	return nil
}

func (m *Member) keep(s *model.Status, after int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status, m.after = *s, &after
}

// Withhold makes the deliveries of the last Pull count as not received, until accept is called. That must not happen after the next Pull.
func (m *Member) Withhold() (accept func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	received := m.after
	m.after = new(m.before)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.after, m.resets = received, nil
	}
}

// Resets returns the partitions whose positions were out of range, since the last response that was accepted (Withhold).
func (m *Member) Resets() []model.Reset {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.resets
}

// forgetLost updates sought for a status that has just arrived.
func (m *Member) forgetLost(s *model.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// A gap in the deliveries means a new session, or a missed status, which may have reported a loss.
	if len(m.sought) == 0 || s.Delivery-int64(s.Messages) != m.status.Delivery {
		clear(m.sought)
		return
	}
	kept := make(map[place]bool, len(m.sought))
	for _, t := range s.Assignment {
		for _, n := range t.Partitions {
			if at := (place{t.Topic, n}); m.sought[at] {
				kept[at] = true
			}
		}
	}
	for _, t := range s.Lost {
		for _, n := range t.Partitions {
			delete(kept, place{t.Topic, n})
		}
	}
	m.sought = kept
}

// KeptSinceSeek reports whether the member has had a partition ever since the last Seek there. Otherwise that position is void, as
// another member may have read and committed meanwhile.
func (m *Member) KeptSinceSeek(topic string, partition int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sought[place{topic, partition}]
}

// Assignment returns the partitions that the member has, as far as it knows.
func (m *Member) Assignment() []model.Partitions {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status.Assignment
}

// Unavailable returns those of its partitions that can't be read at the moment.
func (m *Member) Unavailable() []model.Partitions {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status.Unavailable
}

// Touch keeps the member in its group while its client processes records, and gives up the partitions that others are to have.
func (m *Member) Touch(ctx context.Context, c *auth.Client) error {
	reply := m.client.exchange(ctx, m.newRequest(c, model.VerbCredit, &model.CreditRequest{Member: m.id}), requestTimeout, nil)
	s, served := reply.body.(model.Status)
	if served { // also with an error, as a loss is reported only once
		m.forgetLost(&s)
	}
	if reply.err != nil {
		return reply.err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status = s
	return nil
}

// Commit commits offsets: those of the next records to read. Without any, it commits all that the client has received. The
// answer has an error for each that was refused.
func (m *Member) Commit(ctx context.Context, c *auth.Client, offsets []model.Position) (model.OffsetsAnswer, error) {
	q := model.CommitRequest{Member: m.id, Offsets: offsets}
	m.mu.Lock()
	if len(offsets) == 0 {
		q.After = m.after
	}
	m.mu.Unlock()
	if len(offsets) == 0 && q.After == nil {
		return model.OffsetsAnswer{}, nil // it has received nothing
	}
	return ask[model.OffsetsAnswer](ctx, m.client, m.newRequest(c, model.VerbCommit, &q))
}

// Seek changes where the member continues. It commits nothing, and acknowledges nothing: what the client has not received of
// other partitions is still repeated.
func (m *Member) Seek(ctx context.Context, c *auth.Client, to []model.SeekPosition) (model.OffsetsAnswer, error) {
	q := &model.SeekRequest{Member: m.id, Positions: to, OnlyLaterLosses: true}
	answer, err := ask[model.OffsetsAnswer](ctx, m.client, m.newRequest(c, model.VerbSeek, q))
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && answer.Delivery != m.status.Delivery { // a status that was missed voids only earlier positions
		clear(m.sought)
		m.status.Delivery = answer.Delivery
	}
	for _, o := range answer.Offsets {
		if o.Error == nil {
			m.sought[place{o.Topic, o.Partition}] = true
		}
	}
	return answer, err
}

// Leave ends the membership. The member must not be used any more.
func (m *Member) Leave(ctx context.Context, c *auth.Client) error {
	_, err := ask[model.Status](ctx, m.client, m.newRequest(c, model.VerbLeave, &model.LeaveRequest{Member: m.id}))
	return err
}

// newRequest returns a request of the member's client. Those that come from different addresses belong to the same member.
func (m *Member) newRequest(c *auth.Client, verb string, body any) *groups.Request {
	return &groups.Request{From: &groups.Caller{Client: c, ID: m.id}, Group: m.group, Verb: verb, Body: body}
}
