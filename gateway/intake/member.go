package intake

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// Member is a member of a consumer group, in which it represents a client. It joins with the first Pull, and leaves when it has
// sent no request for its session timeout: Touch is one, too. Its methods may be called concurrently, except for Pull.
type Member struct {
	api   *API
	group string
	id    string

	mu sync.Mutex
	// after is the number of the last delivery that the client has received, nil before the first answer.
	after *int64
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

// CheckMember returns an error if a client may not be a member of a group.
func (a *API) CheckMember(c *auth.Client, group string) error {
	if a.o.Authority.Allows(c, msg.ReadOperation, msg.GroupACLResource, group) {
		return nil
	}
	return msg.Errorf(kerr.GroupAuthorizationFailed, "reading as group %s: %s may not do this", group, c.Principal)
}

// MemberPrefix begins the ids of all members that read over HTTP.
const MemberPrefix = "http-"

// NewMember returns a member that has not joined its group. Its id is unique.
func (a *API) NewMember(group string) (*Member, error) {
	var id [16]byte
	if _, err := io.ReadFull(a.o.Random, id[:]); err != nil {
		return nil, fmt.Errorf("creating an id for a member of group %s: %w", group, err)
	}
	return &Member{api: a, group: group, id: MemberPrefix + hex.EncodeToString(id[:]), sought: map[place]bool{}}, nil
}

// caller identifies the member's client. Requests that come from different addresses belong to the same member.
func (m *Member) caller(c *auth.Client) *consume.Caller {
	return &consume.Caller{Client: c, Inbox: m.api.inbox + m.id + ".", Reserved: true}
}

// maxPulledBytes bounds what the batches of one Pull expand to. Beyond it, the next deliveries are left for the next Pull.
const maxPulledBytes = 64 << 20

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
	credit := 0
	defer func() { giveBack(ctx, credit) }()
	for {
		got := &answer{memory: m.api.o.Memory.For(c.Principal), credit: credit}
		from := m.caller(c)
		loan := fetch.Lend(budget.FromContext(ctx), 0)
		if credit > 0 {
			from.Lent = loan
		}
		status, err := m.request(from, q, got)
		loan.End()
		if err == nil && (!got.starved() || status.Error != nil) {
			defer got.memory.Release()
			return m.deliver(ctx, got.runs, &status, send)
		}
		if got.memory.Release(); err != nil {
			return err
		}
		more, err := got.awaitCredit(ctx)
		if err != nil {
			return err
		}
		credit += more
		q.WaitMillis = repeatWaitMillis
	}
}

// request sends a pull request, and collects the response.
func (m *Member) request(from *consume.Caller, q model.PullRequest, got *answer) (status model.Status, err error) {
	m.mu.Lock()
	q.Member, q.Format, q.After = m.id, model.FormatBatches, m.after
	m.mu.Unlock()
	// The request goes on when the client does not: only its answer says which deliveries there were.
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(q.WaitMillis)*time.Millisecond+answerTimeout)
	defer cancel()
	text, err := json.Marshal(&q)
	if err != nil {
		return status, err
	}
	if err := m.api.exchange(ctx, got.receive, func(reply string) {
		m.api.o.Group(from, &wire.Message{Subject: []byte(protocol.GroupSubject(m.group, protocol.VerbPull)),
			Reply: []byte(reply + "0"), Payload: text})
	}); err != nil {
		return status, err
	}
	if err := got.decode(&status); err != nil {
		return status, err
	}
	if status.Member == "" && status.Error != nil { // the request was refused, and changed nothing
		return status, status.Error
	}
	m.forgetLost(&status)
	m.keep(&status, status.Delivery-int64(status.Messages))
	return status, nil
}

// deliver passes the records of a response to send, and remembers which deliveries the client has received.
func (m *Member) deliver(ctx context.Context, runs []run, status *model.Status, send func(fetch.Records) bool) error {
	after := status.Delivery - int64(status.Messages)
	for i := range runs {
		if runs[i].delivery != after+int64(i)+1 {
			runs = runs[:i] // one was lost, and is repeated
			break
		}
	}
	if status.Error != nil && !slices.ContainsFunc(runs, func(r run) bool { return r.size > 0 }) {
		return status.Error
	}
	if send(func(visit func(*fetch.Record) bool) error {
		for i, size := 0, 0; i < len(runs) && size < maxPulledBytes; i++ {
			batches := fetch.Batches{Topic: runs[i].topic, Partition: runs[i].partition, Bytes: runs[i].batches}
			if more, err := batches.Visit(ctx, runs[i].offset, math.MaxInt, func(r *fetch.Record) bool {
				size += recordOverhead + r.Size()
				return visit(r)
			}); !more {
				return err
			}
			after = runs[i].delivery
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

// Touch keeps the member in its group while its client processes records, and gives up the partitions that others are to have.
func (m *Member) Touch(ctx context.Context, c *auth.Client) error {
	var s model.Status
	if err := m.ask(ctx, c, protocol.VerbCredit, &model.CreditRequest{Member: m.id}, &s); err != nil {
		return err
	}
	m.forgetLost(&s)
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
	var answer model.OffsetsAnswer
	if len(offsets) == 0 && q.After == nil {
		return answer, nil // it has received nothing
	}
	err := m.ask(ctx, c, protocol.VerbCommit, &q, &answer)
	return answer, err
}

// Seek changes where the member continues. It commits nothing, and acknowledges nothing: what the client has not received of
// other partitions is still repeated.
func (m *Member) Seek(ctx context.Context, c *auth.Client, to []model.SeekPosition) (model.OffsetsAnswer, error) {
	var answer model.OffsetsAnswer
	err := m.ask(ctx, c, protocol.VerbSeek, &model.SeekRequest{Member: m.id, Positions: to}, &answer)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range answer.Offsets {
		if o.Error == nil {
			m.sought[place{o.Topic, o.Partition}] = true
		}
	}
	return answer, err
}

// Leave ends the membership. The member must not be used any more.
func (m *Member) Leave(ctx context.Context, c *auth.Client) error {
	var s model.Status
	return m.ask(ctx, c, protocol.VerbLeave, &model.LeaveRequest{Member: m.id}, &s)
}

func (m *Member) ask(ctx context.Context, c *auth.Client, verb string, question, answer any) error {
	return m.api.ask(ctx, protocol.GroupSubject(m.group, verb), question, answer, func(q *wire.Message) { m.api.o.Group(m.caller(c), q) })
}

// recordOverhead is what a record counts besides its fields, in bytes.
const recordOverhead = 200
