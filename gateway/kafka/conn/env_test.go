package conn

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/test/poll"
)

// testTimeout bounds how long a test waits for something that should happen immediately.
const testTimeout = 10 * time.Second

func init() { poll.HangAfter = testTimeout }

// The APIs of the test servers, and their keys.
const (
	produceKey     = 0  // pipelined; the test answers the calls that it takes from env.held
	fetchKey       = 1  // answers with env.answer
	apiVersionsKey = 18 // answers at once
)

// testEnv is a server whose APIs do nothing, and what they use.
type testEnv struct {
	*Server
	addr   string
	held   chan *Call
	answer func() Answer
}

// startServer starts a server on a free loopback port, and stops it when the test ends.
func startServer(t testing.TB, change ...func(*Options)) *testEnv {
	t.Helper()
	env := &testEnv{held: make(chan *Call, 100)}
	decode := func(int16, []byte) (kmsg.Request, error) { return nil, nil }
	o := Options{
		APIs: &Table{
			produceKey: {Key: produceKey, Name: "Produce", Max: 9, MaxBytes: 100 << 20, Pipelined: true, Decode: decode,
				Serve: func(c *Call) { env.held <- c; c.Started() }},
			fetchKey: {Key: fetchKey, Name: "Fetch", Max: 9, MaxBytes: 100 << 20, Decode: decode,
				Serve: func(c *Call) { c.Finish(env.answer()) }},
			apiVersionsKey: {Key: apiVersionsKey, Name: "ApiVersions", Max: 9, MaxBytes: 100 << 20, Decode: decode,
				Serve: func(c *Call) { c.Reply(kmsg.NewPtrApiVersionsResponse()) }},
		},
		Requests: budget.New(64 << 20), Expansion: budget.New(16 << 20), MaxRequestBytes: 100 << 20,
		IdleTimeout: 10 * time.Minute, StallTimeout: 30 * time.Second,
		Clock: clock.System(), Log: zerolog.Nop(),
	}
	for _, f := range change {
		f(&o)
	}
	env.Server = New(o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	env.addr = l.Addr().String()
	go func() { _ = env.Serve(l, Listener{Name: "kafka"}) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := env.Shutdown(ctx); err != nil {
			t.Errorf("the server did not shut down: %v", err)
		}
		if requests, answers := env.Requests.InUse(), env.Expansion.InUse(); requests != 0 || answers != 0 {
			t.Errorf("%d bytes of the budget for requests and %d of that for expansion were not returned", requests, answers)
		}
	})
	return env
}

// newRequest returns a request with an empty body, without its length.
func newRequest(key int16, correlationID int32) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(key))
	b = binary.BigEndian.AppendUint16(b, 0)
	b = binary.BigEndian.AppendUint32(b, uint32(correlationID))
	return binary.BigEndian.AppendUint16(b, 0xffff)
}

// client is a client connection that sends requests and returns undecoded replies.
type client struct {
	testing.TB
	net.Conn
	next int32
}

func (env *testEnv) dial(t testing.TB) *client {
	t.Helper()
	socket, err := net.Dial("tcp", env.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	_ = socket.SetDeadline(time.Now().Add(3 * testTimeout))
	return &client{TB: t, Conn: socket}
}

func (c *client) send(key int16) {
	c.Helper()
	c.next++
	request := newRequest(key, c.next)
	if _, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		c.Fatalf("writing a request: %v", err)
	}
}

// receive reads a reply, and returns the bytes after its correlation id.
func (c *client) receive() []byte {
	c.Helper()
	var head [8]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		c.Fatalf("reading a reply: %v", err)
	}
	body := make([]byte, binary.BigEndian.Uint32(head[:])-4)
	if _, err := io.ReadFull(c, body); err != nil {
		c.Fatalf("reading a reply: %v", err)
	}
	return body
}

// roundTrip sends a request that is answered at once, and reads the reply.
func (c *client) roundTrip() {
	c.Helper()
	c.send(apiVersionsKey)
	c.receive()
}

// expectClosed fails unless the server closes the connection without sending anything.
func (c *client) expectClosed() {
	c.Helper()
	n, err := c.Conn.Read(make([]byte, 1))
	if timeout, ok := err.(net.Error); n != 0 || err == nil || ok && timeout.Timeout() {
		c.Fatalf("read %d bytes (%v) where the connection should be closed", n, err)
	}
}
