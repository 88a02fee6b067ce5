package kafka

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/test/poll"
)

// testTimeout bounds how long a test waits for something that should happen immediately.
const testTimeout = 10 * time.Second

func init() { poll.HangAfter = testTimeout }

// startServer starts a server on a free loopback port, and stops it when the test ends. It returns the address.
func startServer(t testing.TB, change ...func(*Options)) (*Server, string) {
	t.Helper()
	o := Options{Node: 1, Clock: clock.System(), Log: zerolog.New(failOnErrorLog{t}).Level(zerolog.ErrorLevel)}
	for _, f := range change {
		f(&o)
	}
	if o.Image == nil {
		o.Image = metadatatest.New(t).Image
	}
	if o.Leaders == nil {
		o.Leaders = leaders.NewWatch(o.Clock)
	}
	if o.Broker == nil {
		o.Broker = newBroker(&o, o.Clock)
	}
	s := New(o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(l, conn.Listener{Name: "kafka"}) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		s.Broker.Admin().Stop()
		if err := s.Shutdown(ctx); err != nil {
			t.Errorf("the server did not shut down: %v", err)
		}
		if n := s.requestBudget.InUse(); n != 0 {
			t.Errorf("%d bytes of the budget for requests were not returned", n)
		}
		if n := s.fetchBudget.InUse() + s.waitingFetches.InUse(); n != 0 {
			t.Errorf("%d bytes of the budget for fetches were not returned", n)
		}
		if n := s.Expansion.InUse(); n != 0 {
			t.Errorf("%d bytes of the budget for expansion were not returned", n)
		}
	})
	return s, l.Addr().String()
}

func newBroker(o *Options, c clock.Clock) *broker.Broker {
	return broker.New(broker.Options{
		Node: o.Node, Image: o.Image, Directory: o.Directory, Leaders: o.Leaders, At: o.At, Authority: o.Authority, Quotas: o.Quotas,
		Admin:   admin.New(admin.Options{At: o.At, Directory: o.Directory, Image: o.Image, Clock: c, Name: "test"}),
		Configs: validate.NewConfigs(o.Node, o.Static), Clock: c, Log: o.Log, Random: o.Random,
		System: actors.NewSystem(actors.Options{Clock: c}), Reaches: o.Reaches, Silent: o.Silent,
	})
}

// failOnErrorLog is a log writer that fails the test on every error, such as a recovered panic.
type failOnErrorLog struct{ testing.TB }

func (a failOnErrorLog) Write(line []byte) (int, error) {
	a.Errorf("the server logged an error: %s", line)
	return len(line), nil
}

// client is a client connection that sends requests and returns undecoded replies.
type client struct {
	testing.TB
	net.Conn
	next int32
}

func dial(t testing.TB, addr string) *client {
	t.Helper()
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	_ = socket.SetDeadline(time.Now().Add(3 * testTimeout))
	return &client{TB: t, Conn: socket}
}

// send writes a request and returns its correlation id.
func (c *client) send(req kmsg.Request) int32 {
	c.Helper()
	c.next++
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, c.next)
	if _, err := c.Write(frame); err != nil {
		c.Fatalf("writing a request: %v", err)
	}
	return c.next
}

// receive reads a reply, and returns its correlation id and the bytes after it.
func (c *client) receive() (int32, []byte) {
	c.Helper()
	id, body, err := c.read()
	if err != nil {
		c.Fatalf("reading a reply: %v", err)
	}
	return id, body
}

func (c *client) read() (int32, []byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return 0, nil, err
	}
	reply := make([]byte, binary.BigEndian.Uint32(head[:]))
	if _, err := io.ReadFull(c, reply); err != nil {
		return 0, nil, err
	}
	return int32(binary.BigEndian.Uint32(reply)), reply[4:], nil
}

// roundTrip sends a request and decodes its reply.
func roundTrip[R kmsg.Response](c *client, req kmsg.Request) R {
	c.Helper()
	id := c.send(req)
	got, body := c.receive()
	raceBarrier()
	if got != id {
		c.Fatalf("got the reply to request %d, want %d", got, id)
	}
	return decodeReply[R](c, req, body)
}

func decodeReply[R kmsg.Response](t testing.TB, req kmsg.Request, body []byte) R {
	t.Helper()
	resp := req.ResponseKind()
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		t.Fatalf("a %s reply, version %d, that does not decode: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp.(R)
}

// expectClosed fails unless the server closes the connection without sending anything.
func (c *client) expectClosed() {
	c.Helper()
	n, err := c.Conn.Read(make([]byte, 1))
	if timeout, ok := err.(net.Error); n != 0 || err == nil || ok && timeout.Timeout() {
		c.Fatalf("read %d bytes (%v) where the connection should be closed", n, err)
	}
}
