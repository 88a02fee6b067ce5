package groupclient

import (
	"context"
	"io"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// Options configure a Client.
type Options struct {
	// Node has the id and the incarnation of this node, which the ids of members name.
	Node msg.Registration
	// Serve is groups.Groups.Serve.
	Serve func(*groups.Request)
	// Closing is closed when the node stops. All requests end then.
	Closing <-chan struct{}
	// Memory is the budget for the batches of pulls. Nil has no limit.
	Memory *budget.Budget
	Clock  clock.Clock
	// Random is the source for the ids of members.
	Random io.Reader
}

// Client sends the requests of all clients of a node. It is safe for concurrent use.
type Client struct {
	o        Options
	lastCall atomic.Int64
	calls    calls
}

// New returns a client.
func New(o Options) *Client { return &Client{o: o} }

// Commit commits offsets for a group that has no members. The response has an error for each that was rejected.
func (c *Client) Commit(ctx context.Context, from *auth.Client, group string, offsets []model.Position) (model.OffsetsAnswer, error) {
	return ask[model.OffsetsAnswer](ctx, c, &groups.Request{From: &groups.Caller{Client: from}, Group: group, Verb: model.VerbCommit,
		Body: &model.CommitRequest{Offsets: offsets}})
}

// Describe returns a group's members and committed offsets.
func (c *Client) Describe(ctx context.Context, from *auth.Client, group string) (model.Description, error) {
	return ask[model.Description](ctx, c, &groups.Request{From: &groups.Caller{Client: from}, Group: group, Verb: model.VerbDescribe,
		Body: &model.DescribeRequest{}})
}

// requestTimeout is how long a request waits for its response, unless its context ends sooner.
const requestTimeout = 30 * time.Second

var (
	errTimeout  = msg.Errorf(kerr.RequestTimedOut, "there was no response in time; whether the request took effect is unknown")
	errStopping = msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping: send the request to another one")
)

// ask returns the only response to a request, or else its error.
func ask[Body any](ctx context.Context, c *Client, q *groups.Request) (body Body, err error) {
	r := c.exchange(ctx, q, requestTimeout, nil)
	if r.err != nil {
		return body, r.err
	}
	return r.body.(Body), nil
}

// exchange sends a request, and returns after its response, its timeout or the end of ctx. Nothing is added to got after that. A pull is
// only cut short by the end of ctx, since nothing but its response says which deliveries there were.
func (c *Client) exchange(ctx context.Context, q *groups.Request, timeout time.Duration, got *deliveries) response {
	x, reply := &call{got: got, done: make(chan response, 1)}, strconv.FormatInt(c.lastCall.Add(1), 10)
	c.calls.Store(reply, x)
	late := c.o.Clock.AfterFunc(timeout, func() { c.calls.end(reply, response{err: errTimeout}) })
	defer late.Stop()
	q.Out, q.Reply = &c.calls, reply
	c.o.Serve(q)
	for ended := ctx.Done(); ; ended = nil {
		select {
		case r := <-x.done:
			return r
		case <-ended:
			if q.Verb == model.VerbPull {
				c.o.Serve(&groups.Request{From: q.From, Group: q.Group, Verb: model.VerbCredit, Out: q.Out, EndsPull: true,
					Body: &model.CreditRequest{Member: q.From.ID}})
				continue
			}
			c.calls.end(reply, response{err: errTimeout})
		case <-c.o.Closing:
			c.calls.end(reply, response{err: errStopping})
		}
		return <-x.done
	}
}

// call is a request that waits for its response.
type call struct {
	done chan response

	mu sync.Mutex
	// got is nil unless the request is a pull that has not ended.
	got *deliveries
}

// response has the value that groups.Output.Respond points to, or nil, and its error.
type response struct {
	body any
	err  error
}

// calls has the calls by their reply addresses. It implements groups.Output and groups.Sender.
type calls struct{ sync.Map }

// end ends a call, unless that has happened.
func (all *calls) end(reply string, r response) {
	if found, waits := all.LoadAndDelete(reply); waits {
		x := found.(*call)
		x.mu.Lock()
		x.got = nil
		x.mu.Unlock()
		x.done <- r
	}
}

func (all *calls) Respond(to, _ string, body any, err *model.Error) {
	var r response
	switch body := body.(type) {
	case *model.Status:
		r.body = *body
	case *model.Description:
		r.body = *body
	case *model.OffsetsAnswer:
		own := *body
		own.Offsets = slices.Clone(own.Offsets) // a member may go on seeking in them
		r.body = own
	}
	if err != nil {
		r.err = err
	}
	all.end(to, r)
}

func (all *calls) Refuse(to string, err error) { all.end(to, response{err: model.ErrorOf(err)}) }

// Congested is false: a pull has one window of batches at most, and drops what it has no memory for.
func (*calls) Congested() bool { return false }

func (all *calls) NewSender() groups.Sender { return all }

func (all *calls) Send(d member.Deliver, _ bool) int {
	if found, waits := all.Load(d.Subject); waits {
		x := found.(*call)
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.got != nil {
			x.got.add(&d)
		}
	}
	return len(d.Run.Bytes)
}
