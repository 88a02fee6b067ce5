package kafka

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/poll"
)

func TestConnectionLimitsFollowConfigChanges(t *testing.T) {
	for _, config := range []string{"max.connections", "max.connections.per.ip"} {
		t.Run(config, func(t *testing.T) {
			env := newTestEnv(t)
			_, addr := env.startServer(func(o *Options) { o.Log, o.Static = zerolog.Nop(), map[string]string{config: "1"} })
			roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3))
			dial(t, addr).expectClosed()
			env.apply(metadata.SetConfig(msg.BrokerResource, "", config, "2"))
			roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3))
			dial(t, addr).expectClosed()
		})
	}
}

// connections.max.idle.ms=-1 means that idle connections are never closed.
func TestNegativeIdleTimeoutKeepsIdleConnections(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	_, addr := newTestEnv(t).startServer(func(o *Options) {
		o.Clock = virtual
		o.Limits.IdleTimeout, o.Limits.StallTimeout = -time.Millisecond, 48*time.Hour
	})
	c := dial(t, addr)
	roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(3))
	virtual.Advance(24 * time.Hour)
	roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(3))
}

func TestShutdownAnswersRequestsInFlight(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	parts[0].holdAppends = true
	s, addr := env.startServer()
	producer, consumer, idle := dial(t, addr), dial(t, addr), dial(t, addr)
	producer.send(newProduceRequest(9, "topic", 0, -1, newBatch("a")))
	fetch := newFetchRequest(13, "topic", 0, 1)
	consumer.send(fetch)
	roundTrip[*kmsg.ApiVersionsResponse](idle, newAPIVersionsRequest(3))
	poll.Until(t, "the append and the waiter", func() bool {
		parts[0].mu.Lock()
		defer parts[0].mu.Unlock()
		return parts[0].appendCount == 1 && parts[1].waiterCount() == 1
	})
	stopped := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		stopped <- s.Shutdown(ctx)
	}()
	idle.expectClosed()
	_, body := consumer.receive() // without waiting for its 20 seconds
	onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, fetch, body))
	consumer.expectClosed()
	if socket, err := net.Dial("tcp", addr); err == nil {
		socket.Close()
		t.Error("a new connection is accepted")
	}
	select {
	case err := <-stopped:
		t.Fatalf("shutdown returned %v before the produce was answered", err)
	default:
	}
	parts[0].answerHeld()
	if id, body := producer.receive(); id != 1 || onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, newProduceRequest(9, "", 0, 0, nil),
		body)).ErrorCode != 0 {
		t.Error("the produce in flight was not answered")
	}
	producer.expectClosed()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

// A client that is still sending while the server stops must get the answers to its earlier requests.
func TestShutdownDeliversRepliesToSendingClients(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.holdAppends = true
	s, addr := env.startServer()
	producer, idle := dial(t, addr), dial(t, addr)
	producer.send(newProduceRequest(9, "topic", 0, -1, newBatch("a")))
	roundTrip[*kmsg.ApiVersionsResponse](idle, newAPIVersionsRequest(3))
	poll.Until(t, "the append", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.appendCount == 1
	})
	stopped := make(chan error, 1)
	go func() { stopped <- s.Shutdown(context.Background()) }()
	idle.expectClosed() // all connections are draining, or will be in a moment
	producer.send(newAPIVersionsRequest(3))
	p.answerHeld()
	if id, _ := producer.receive(); id != 1 {
		t.Errorf("got reply %d, want 1", id)
	}
	producer.send(newAPIVersionsRequest(3))
	_, _, err := producer.read()
	if err == nil { // the server was reading when it was stopped, and handled one more request
		_, _, err = producer.read()
	}
	if err != io.EOF {
		t.Errorf("the connection ended with %v", err)
	}
	producer.Close()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

func TestShutdownClosesConnectionsWhenContextEnds(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.holdAppends = true
	s, addr := env.startServer()
	c := dial(t, addr)
	c.send(newProduceRequest(9, "topic", 0, -1, newBatch("a")))
	poll.Until(t, "the append", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.appendCount == 1
	})
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if err := s.Shutdown(ctx); err != context.DeadlineExceeded {
		t.Errorf("got %v, want context.DeadlineExceeded", err)
	}
	c.expectClosed()
	p.answerHeld() // returns the frame, although no client gets the answer
}

func TestPanicClosesOnlyItsConnection(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	bad := false
	s, addr := env.startServer(func(o *Options) {
		o.Log = zerolog.Nop()
		image := o.Image
		o.Directory = panickingDirectory{env, &bad}
		o.Image = image
	})
	good := dial(t, addr)
	roundTrip[*kmsg.ApiVersionsResponse](good, newAPIVersionsRequest(3))
	bad = true
	c := dial(t, addr)
	c.send(newFetchRequest(13, "topic", 0, 0))
	c.expectClosed()
	c = dial(t, addr)
	c.send(newProduceRequest(9, "topic", 0, -1, newBatch("a")))
	c.expectClosed()
	roundTrip[*kmsg.ApiVersionsResponse](good, newAPIVersionsRequest(3))
	poll.Until(t, "the budget", func() bool { return s.requestBudget.InUse() == 0 })
}

// panickingDirectory is a directory that panics while panics is set.
type panickingDirectory struct {
	msg.Directory
	panics *bool
}

func (p panickingDirectory) Partition(tp msg.TopicPartition) (msg.Partition, bool) {
	if *p.panics {
		panic("the test's own panic")
	}
	return p.Directory.Partition(tp)
}

func TestRequestWaitsForEarlierAnswers(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.holdAppends = true
	_, addr := env.startServer()
	c := dial(t, addr)
	produce := kmsg.NewRequestFormatter().AppendRequest(nil, newProduceRequest(9, "topic", 0, -1, newBatch("a", "b")), 1)
	list := newListOffsetsRequest(5, "topic", 0, -1, latestTimestamp, 0)
	both := append(produce, kmsg.NewRequestFormatter().AppendRequest(nil, list, 2)...)
	if _, err := c.Write(both); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the append", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.appendCount == 1
	})
	// The server has received the next request already. That it waits can't be observed, so give it time to fail.
	for range 20 {
		roundTrip[*kmsg.ApiVersionsResponse](dial(t, addr), newAPIVersionsRequest(3))
	}
	p.answerHeld()
	c.receive()
	_, body := c.receive()
	if got := decodeReply[*kmsg.ListOffsetsResponse](t, list, body).Topics[0].Partitions[0]; got.Offset != 2 {
		t.Errorf("the log end is %d, want 2, after the records of the earlier request", got.Offset)
	}
}

func TestDecodedRequestIsChargedForItsFrame(t *testing.T) {
	env := newTestEnv(t)
	env.controllerSilent = true
	s, addr := env.startServer()
	c := dial(t, addr)
	req := newMetadataRequest(9, "made", strings.Repeat("x", 200))
	req.AllowAutoTopicCreation = true
	c.send(req) // waits for the controller
	poll.Until(t, "the controller's request", func() bool { return env.controllerRequests() == 1 })
	if n := s.requestBudget.InUse(); n != 1<<10 {
		t.Errorf("%d bytes are held while a decoded request waits, want 1 KiB, the smallest buffer", n)
	}
	c.receive()
}
