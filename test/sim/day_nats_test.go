package sim_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	natsTurn = 64 * kilobyte
	// natsBackoff is the pause before a request is repeated after a retriable error.
	natsBackoff = 200 * time.Millisecond
)

// natsClient uses nats.go with its defaults, so it reconnects silently. As the manual says, it then repeats requests without a response.
type natsClient struct {
	*dayClient
	conn *nats.Conn
	// wait is how long a node may wait for records, and timeout how long the client waits for a message.
	wait, timeout time.Duration
}

// withNATS makes a way's program of one that needs a connection.
func withNATS(run func(natsClient, context.Context) error) program {
	return func(ctx context.Context, c *dayClient) error {
		servers, first := strings.Split(strings.TrimPrefix(c.NATS, "nats://"), ","), c.preferredNode()
		var lostAt time.Time // both handlers run on one goroutine
		opts := append(c.login.natsOptions(), nats.DontRandomize(), nats.Name(c.Name), nats.SkipHostLookup(),
			nats.SetCustomDialer(natsDialer(c.Dial)), nats.ErrorHandler(ignoreNATSError),
			nats.DisconnectErrHandler(func(*nats.Conn, error) { lostAt = time.Now() }),
			nats.ReconnectHandler(func(*nats.Conn) { c.waited("a new connection", lostAt) }))
		if !c.plan.isInCrowd && c.plan.way.position != noPosition { // the default takes half a megabyte for each inbox; a tail has none
			opts = append(opts, nats.SyncQueueLen(1024))
		}
		conn, err := nats.Connect(strings.Join(slices.Concat(servers[first:], servers[:first]), ","), opts...)
		if err != nil {
			return err
		}
		defer conn.Close()
		c.day.locked(func() {
			c.usesOnly = func(node int) bool { return strings.HasSuffix(conn.ConnectedUrl(), servers[node-1]) }
		})
		n := natsClient{c, conn, 5 * time.Second, 35 * time.Second}
		if c.plan.impatient {
			n.wait, n.timeout = impatientWait, impatientTimeout
		}
		if c.plan.has(noWait) {
			n.wait = 0
		}
		return run(n, ctx)
	}
}

// ignoreNATSError replaces the default handler, which prints each broken connection.
func ignoreNATSError(*nats.Conn, *nats.Subscription, error) {}

type natsDialer client.Dialer

func (dial natsDialer) Dial(network, address string) (net.Conn, error) {
	return dial(context.Background(), network, address)
}

// isolation and reset are empty where the day has drawn the default, so that its clients have no setting.
func (n natsClient) isolation() string {
	if n.plan.readCommitted {
		return ""
	}
	return model.IsolationUncommitted
}

func (n natsClient) reset() string {
	if n.plan.latest {
		return model.FromLatest
	}
	return ""
}

// errNoResponse is a request's timeout, or the loss of a part of its response.
var errNoResponse = errors.New("no complete response")

// mayRetry reports whether the manual tells a client to repeat a request after this error.
func mayRetry(err error) bool {
	e, isTroupe := errors.AsType[*model.Error](err)
	return isTroupe && e.Retriable || errors.Is(err, errNoResponse) || errors.Is(err, nats.ErrNoResponders)
}

// untilDisconnect returns a context that ends with errNoResponse when the connection is lost. Call it before sending a request.
func (n natsClient) untilDisconnect(ctx context.Context) (_ context.Context, end func()) {
	connected, cancel := context.WithCancelCause(ctx)
	statuses := n.conn.StatusChanged(nats.RECONNECTING)
	go func() {
		select {
		case <-statuses:
			cancel(errNoResponse)
		case <-connected.Done():
		}
	}()
	return connected, func() {
		cancel(nil)
		n.conn.RemoveStatusListener(statuses)
	}
}

// next returns the next message of a subscription, or else the error that it carries. It joins the parts of a large value.
func (n natsClient) next(ctx context.Context, inbox *nats.Subscription, timeout time.Duration, what string) (*nats.Msg, error) {
	var value []byte
	for {
		m, err := n.nextPart(ctx, inbox, timeout, what)
		if err != nil || m.Header.Get(protocol.StatusHeader) != "" {
			return m, err
		}
		value = append(value, m.Data...)
		if m.Header.Get(protocol.ContinuesHeader) == "" {
			m.Data = value
			return m, nil
		}
	}
}

func (n natsClient) nextPart(ctx context.Context, inbox *nats.Subscription, timeout time.Duration, what string) (*nats.Msg, error) {
	since := time.Now()
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	m, err := inbox.NextMsgWithContext(limited)
	if err != nil && errors.Is(context.Cause(ctx), errNoResponse) {
		if m, err = inbox.NextMsg(0); err != nil { // what has arrived before the disconnect still counts
			return nil, errNoResponse
		}
	}
	switch {
	case err != nil && ctx.Err() == nil && limited.Err() != nil:
		n.waited("a response to "+what, since)
		return nil, errNoResponse
	case err != nil:
		return nil, err
	case m.Header.Get(protocol.ErrorName) != "":
		var failed struct{ Error *model.Error }
		if err := json.Unmarshal(m.Data, &failed); err != nil || failed.Error == nil {
			return nil, fmt.Errorf("%s: got %s without its error: %s", what, m.Header.Get(protocol.ErrorName), m.Data)
		}
		return m, fmt.Errorf("%s: %w", what, failed.Error)
	}
	return m, nil
}

func (n natsClient) send(subject, reply string, request any) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return err
	}
	return n.conn.PublishMsg(&nats.Msg{Subject: subject, Reply: reply, Data: payload})
}

// request sends a message, and repeats it until it has a response or a final error.
func (n natsClient) request(ctx context.Context, m *nats.Msg, what string) (*nats.Msg, error) {
	for {
		response, err := n.requestOnce(ctx, m, what)
		if !mayRetry(err) || response != nil && hasFailedEntry(response) {
			return response, err
		}
		if err := n.sleep(ctx, natsBackoff); err != nil {
			return nil, err
		}
	}
}

// hasFailedEntry reports whether a commit was rejected for a partition. Its records come again, so the client does not repeat it.
func hasFailedEntry(m *nats.Msg) bool {
	var a model.OffsetsAnswer
	return json.Unmarshal(m.Data, &a) == nil && slices.ContainsFunc(a.Offsets, func(o model.Position) bool { return o.Error != nil })
}

func (n natsClient) requestOnce(ctx context.Context, m *nats.Msg, what string) (*nats.Msg, error) {
	inbox, err := n.conn.SubscribeSync(n.conn.NewInbox())
	if err != nil {
		return nil, err
	}
	defer inbox.Unsubscribe()
	m.Reply = inbox.Subject
	ctx, end := n.untilDisconnect(ctx)
	defer end()
	if err := n.conn.PublishMsg(m); err != nil {
		return nil, err
	}
	return n.next(ctx, inbox, n.timeout, what)
}

// call is request for JSON. It is made also after ctx has ended, and gives up when the client's session would have.
func (n natsClient) call(ctx context.Context, subject string, request, response any) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), daySession)
	defer cancel()
	payload, err := json.Marshal(request)
	if err != nil {
		return err
	}
	m, err := n.request(ctx, &nats.Msg{Subject: subject, Data: payload}, subject)
	if m != nil && hasFailedEntry(m) {
		err = nil // the caller looks at the entries
	}
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(m.Data, response)
}

// read sends a request for records, and returns those that precede the status, also with the status's error.
func (n natsClient) read(ctx context.Context, inbox *nats.Subscription, subject string, request, status any) ([]*nats.Msg, error) {
	ctx, end := n.untilDisconnect(ctx)
	defer end()
	if err := n.send(subject, inbox.Subject, request); err != nil {
		return nil, err
	}
	var records []*nats.Msg
	for {
		m, err := n.next(ctx, inbox, n.timeout, subject)
		switch {
		case m == nil:
			return nil, err
		case err != nil || m.Header.Get(protocol.StatusHeader) != "":
			return records, errors.Join(err, json.Unmarshal(m.Data, status))
		}
		records = append(records, m)
	}
}

// isComplete reports whether a client takes a response for complete. The manual's programs don't compare the count in its status.
func (n natsClient) isComplete(records []*nats.Msg, count int) bool {
	return len(records) == count || n.plan.has(noCount)
}

// backOff waits after an error. The manual's programs end at one that is not retriable.
func (n natsClient) backOff(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	if !mayRetry(err) {
		n.gaveUp(err)
	}
	_ = n.sleep(ctx, natsBackoff) // the caller's loop ends with ctx
}

func number(m *nats.Msg, header string) int64 {
	n, _ := strconv.ParseInt(m.Header.Get(header), 10, 64) // a header that is missing counts as 0
	return n
}

func partitionOf(m *nats.Msg) int32 { return int32(number(m, protocol.PartitionHeader)) }

func (n natsClient) handleAll(ctx context.Context, records ...*nats.Msg) error {
	for _, m := range records {
		err := n.handleJob(ctx, partitionOf(m), number(m, protocol.OffsetHeader), m.Data, int(number(m, protocol.DeliveryCountHeader)))
		if err != nil {
			return err
		}
	}
	return nil
}

func (n natsClient) publishWithID(ctx context.Context) error {
	for o := range n.orders(ctx) {
		if _, err := n.request(ctx, n.plan.natsMessage(o, nats.Header{protocol.MessageID: {strconv.Itoa(o.id)}}), "publish"); err != nil {
			return err
		}
		n.acknowledged(o)
	}
	return nil
}

// publishPlain takes a message for confirmed if a flush on the same connection has succeeded.
func (n natsClient) publishPlain(ctx context.Context) error {
	for o := range n.orders(ctx) {
		reconnects := n.conn.Stats().Reconnects
		if err := n.conn.PublishMsg(n.plan.natsMessage(o, nats.Header{})); err != nil {
			return err
		}
		if n.conn.Flush() == nil && n.conn.Stats().Reconnects == reconnects {
			n.acknowledged(o)
		}
	}
	return nil
}

// publishUnflushed never learns what became of a message. On some days its messages have ids.
func (n natsClient) publishUnflushed(ctx context.Context) error {
	for o := range n.orders(ctx) {
		header := nats.Header{}
		if n.plan.oneIn(2, "plain publishes with ids") {
			header.Set(protocol.MessageID, strconv.Itoa(o.id))
		}
		if err := n.conn.PublishMsg(n.plan.natsMessage(o, header)); err != nil {
			return err
		}
		n.acknowledged(o)
	}
	return nil
}

func (p dayPlan) natsMessage(o order, header nats.Header) *nats.Msg {
	header.Set("Troupe-Key", string(o.key))
	return &nats.Msg{Subject: protocol.PartitionSubject(p.topic(), o.partition), Header: header, Data: o.value}
}
