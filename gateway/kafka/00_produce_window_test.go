package kafka

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// wideTopic has more partitions than the window. They hold their appends, and time stands still.
type wideTopic struct {
	*testing.T
	parts   []*fakePartition
	virtual *clock.Virtual
	server  *Server
	addr    string
}

func newWideTopic(t *testing.T, isOverloaded bool) *wideTopic {
	env := newTestEnv(t)
	w := &wideTopic{T: t, parts: env.createTopic("topic", 3*windowAppends), virtual: clock.NewVirtual(time.Now())}
	for _, p := range w.parts {
		p.holdAppends = true
	}
	w.server, w.addr = env.startServer(func(o *Options) {
		o.Clock, o.Overloaded = w.virtual, func(msg.NodeID) bool { return isOverloaded }
	})
	return w
}

// request has the first batch of producer 7 for each partition.
func (w *wideTopic) request(timeout time.Duration) *kmsg.ProduceRequest {
	req := newProduceRequest(9, "topic", 0, -1, nil)
	req.TimeoutMillis, req.Topics[0].Partitions = int32(timeout.Milliseconds()), nil
	for i := range w.parts {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions,
			kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: sequenced(7, 0)})
	}
	return req
}

func sequenced(producer int64, sequence int32) []byte {
	b := newBatch("a")
	b.StampProducer(producer, 0, sequence)
	return b
}

func (w *wideTopic) posted() (n int) {
	for _, p := range w.parts {
		p.update(func(p *fakePartition) { n += p.appendCount })
	}
	return n
}

func (w *wideTopic) expectPosted(want int) {
	w.Helper()
	poll.Until(w, "the appends", func() bool { return w.posted() >= want })
	time.Sleep(20 * time.Millisecond) // for any that should not come
	if got := w.posted(); got != want {
		w.Fatalf("got %d appends, want %d", got, want)
	}
}

func (w *wideTopic) answer(from, to int) {
	for _, p := range w.parts[from:to] {
		p.answerHeld()
	}
}

func TestAppendsOfAWideRequestBeginAsOthersEnd(t *testing.T) {
	w := newWideTopic(t, false)
	c, req := dial(t, w.addr), w.request(time.Minute)
	c.send(req)
	w.expectPosted(firstWindow)
	w.answer(0, windowRefill)
	w.expectPosted(firstWindow + windowRefill)
	w.answer(windowRefill, firstWindow)
	w.expectPosted(3 * firstWindow) // they came within a round
	w.answer(0, len(w.parts))
	_, body := c.receive()
	for _, got := range decodeReply[*kmsg.ProduceResponse](t, req, body).Topics[0].Partitions {
		if got.ErrorCode != 0 || got.BaseOffset != 0 {
			t.Fatalf("got %+v, want offset 0", got)
		}
	}
}

func TestRequestsWithoutAcksGatherInTheMailboxes(t *testing.T) {
	w := newWideTopic(t, false)
	c, req := dial(t, w.addr), w.request(time.Minute)
	req.Acks = 0
	c.send(req)
	c.send(req)
	w.expectPosted(2 * len(w.parts))
	w.answer(0, len(w.parts))
}

func TestWindowStaysSmallWhileResultsAreLate(t *testing.T) {
	w := newWideTopic(t, true)
	dial(t, w.addr).send(w.request(time.Minute))
	w.expectPosted(firstWindow)
	w.virtual.Advance(2 * longestRound)
	w.answer(0, firstWindow)
	poll.Until(t, "a refill", func() bool { return w.posted() > firstWindow })
	time.Sleep(20 * time.Millisecond) // for any that should not come
	if got := w.posted(); got > 2*firstWindow {
		t.Errorf("got %d appends, want at most %d", got, 2*firstWindow)
	}
	w.answer(0, len(w.parts))
}

func TestStuckPartitionsDoNotKeepTheRestOfARequestWaiting(t *testing.T) {
	for isOverloaded, want := range map[bool]time.Duration{false: longestRound, true: overloadedStalls * longestRound} {
		w := newWideTopic(t, isOverloaded)
		req := w.request(time.Minute)
		req.Acks = 1 // so that it can't time out
		dial(t, w.addr).send(req)
		w.expectPosted(firstWindow)
		poll.Until(t, "a wider window", func() bool {
			w.virtual.Advance(longestRound / 10)
			return w.posted() > firstWindow
		})
		if got := w.virtual.Passed(); got < want {
			t.Errorf("overloaded: %t: got a wider window after %v, want it after %v", isOverloaded, got, want)
		}
		w.answer(0, len(w.parts))
	}
}

func TestTimeoutShedsAppendsWithoutReorderingAProducer(t *testing.T) {
	w := newWideTopic(t, false)
	c, req := dial(t, w.addr), w.request(shortestRound/2)
	c.send(req)
	w.expectPosted(firstWindow)
	w.virtual.Advance(shortestRound / 2)
	_, body := c.receive()
	last := len(w.parts) - 1
	got := decodeReply[*kmsg.ProduceResponse](t, req, body).Topics[0].Partitions[last]
	if orEmpty(got.ErrorMessage) != refusalShed.Message {
		t.Fatalf("got %+v, want it shed", got)
	}
	w.answer(0, len(w.parts))
	w.expectPosted(firstWindow)
	for _, step := range []struct {
		what      string
		partition int
		batch     []byte
		want      int16
	}{
		{"the batch behind a shed one", last, sequenced(7, 1), kerr.RequestTimedOut.Code},
		{"an earlier one", last, sequenced(7, math.MaxInt32), 0},
		{"the shed one", last, sequenced(7, 0), 0},
		{"the one behind it again", last, sequenced(7, 1), 0},
		{"one that was sent after the response, so its predecessor went elsewhere", last - 1, sequenced(7, 1), 0},
	} {
		got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(9, "topic", int32(step.partition), -1, step.batch)))
		if got.ErrorCode != step.want {
			t.Errorf("%s: got error %d, want %d", step.what, got.ErrorCode, step.want)
		}
	}
}

func TestClosedConnectionReleasesARequestThatWaitsForItsWindow(t *testing.T) {
	w := newWideTopic(t, false)
	dial(t, w.addr).send(w.request(time.Minute))
	w.expectPosted(firstWindow)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_ = w.server.Shutdown(ended) // it reports the ended context
	w.answer(0, len(w.parts))
	poll.Until(t, "the budget to be returned", func() bool { return w.server.requestBudget.InUse() == 0 })
}

func TestOnlyALargeRequestTakesTurns(t *testing.T) {
	for size, want := range map[int]msg.Weight{largeRequestBytes / 2: msg.Light, largeRequestBytes: msg.Large} {
		env := newTestEnv(t)
		p := env.createTopic("topic", 1)[0]
		p.holdAppends = true
		_, addr := env.startServer()
		dial(t, addr).send(newProduceRequest(9, "topic", 0, -1, newBatch(strings.Repeat("a", size))))
		poll.Until(t, "the append", func() bool { return p.heldAppend() != nil })
		if got := p.heldAppend().Weight(); got != want {
			t.Errorf("a request of %d bytes: got the weight %d, want %d", size, got, want)
		}
		p.answerHeld()
	}
}
