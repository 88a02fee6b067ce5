package kafka

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/test/poll"
)

// pauseClock is a virtual clock that jumps over a client's pause.
type pauseClock struct {
	*clock.Virtual
	mu      sync.Mutex
	skipped time.Duration
}

// AfterFunc fires the timer of a pause that was skipped between reading the time and setting the timer.
func (c *pauseClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.skipped > 0 && d.Truncate(time.Millisecond) == c.skipped {
		return time.AfterFunc(0, f)
	}
	return c.Virtual.AfterFunc(d, f)
}

// skip ends a pause that a response has stated in whole milliseconds.
func (c *pauseClock) skip(pause time.Duration) {
	c.mu.Lock()
	c.skipped = pause
	c.mu.Unlock()
	c.Advance(pause + time.Millisecond)
}

// startWithQuota starts a server whose clients have a quota, and returns its clock, if that is not the real one.
func startWithQuota(t *testing.T, key string, rate float64, real bool) (*testEnv, *pauseClock, *Server, string) {
	env := newTestEnv(t)
	env.createTopic("t", 1)
	env.apply(metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: key, Value: rate})
	now := &pauseClock{Virtual: clock.NewVirtual(time.Now())}
	s, addr := env.startServer(func(o *Options) {
		if !real {
			o.Clock = now
		}
		o.Quotas = quota.New(o.Clock, nil)
		o.Quotas.Apply(env.Image())
	})
	return env, now, s, addr
}

// A client that produces too much gets its answer at once. Then its connection is not read for the time that the answer
// tells: its next request is handled after that of another client, which came later.
func TestClientIsNotReadWhileThrottled(t *testing.T) {
	env, now, s, addr := startWithQuota(t, msg.ProducerByteRate, 1, false)
	greedy, other := dial(t, addr), dial(t, addr)
	answer := roundTrip[*kmsg.ProduceResponse](greedy, newProduceRequest(9, "t", 0, 1, newBatch("a")))
	pause := time.Duration(answer.ThrottleMillis) * time.Millisecond
	if pause < 10*time.Second || onlyProduced(t, answer).ErrorCode != 0 {
		t.Fatalf("throttled for %s, %+v, want a minute or more and no error", pause, answer.Topics)
	}
	// A client can have its response before the write has returned. If the clock jumped then, the write would count as stalled.
	poll.Until(t, "the response is written", func() bool { return s.requestBudget.InUse() == 0 })
	all := kmsg.NewPtrMetadataRequest()
	all.Version = 9
	greedy.send(all)
	if got := roundTrip[*kmsg.MetadataResponse](other, all); got.ThrottleMillis != 0 || len(got.Topics) != 1 {
		t.Errorf("another client is throttled for %d ms, and sees %d topics", got.ThrottleMillis, len(got.Topics))
	}
	env.createTopic("later", 1)
	now.skip(pause)
	_, body := greedy.receive()
	if got := decodeReply[*kmsg.MetadataResponse](t, all, body); len(got.Topics) != 2 {
		t.Errorf("the request was handled during the pause: it sees %d topics, want 2", len(got.Topics))
	}
}

// The second request succeeds only if it is handled after the pause, since its topic does not exist before.
func TestPipelinedProduceWaitsForThePauseOfOneThatIsNotCommittedYet(t *testing.T) {
	env, now, s, addr := startWithQuota(t, msg.ProducerByteRate, 1, false)
	p := env.partitions[msg.TopicPartition{Topic: topicID("t")}]
	p.update(func(p *fakePartition) { p.holdAppends = true })
	greedy := dial(t, addr)
	first, second := newProduceRequest(9, "t", 0, 1, newBatch("a")), newProduceRequest(9, "later", 0, 1, newBatch("b"))
	greedy.send(first)
	greedy.send(second)
	poll.Until(t, "the append", func() bool { return p.heldAppend() != nil })
	roundTrip[*kmsg.MetadataResponse](dial(t, addr), &kmsg.MetadataRequest{Version: 9})
	p.answerHeld()
	_, body := greedy.receive()
	poll.Until(t, "the response is written", func() bool { return s.requestBudget.InUse() == 0 })
	env.createTopic("later", 1)
	now.skip(time.Duration(decodeReply[*kmsg.ProduceResponse](t, first, body).ThrottleMillis) * time.Millisecond)
	_, body = greedy.receive()
	if got := onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, second, body)).ErrorCode; got != 0 {
		t.Errorf("the request was handled during the pause: got the code %d, want 0", got)
	}
}

func TestFetchIsChargedAndBounded(t *testing.T) {
	env, _, _, addr := startWithQuota(t, msg.ConsumerByteRate, 10, false)
	for range 10 {
		env.partitions[msg.TopicPartition{Topic: topicID("t")}].append("a record of some length")
	}
	got := roundTrip[*kmsg.FetchResponse](dial(t, addr), newFetchRequest(11, "t", 0, 0))
	if size := len(got.Topics[0].Partitions[0].RecordBatches); size == 0 || size > 200 || got.ThrottleMillis == 0 && size > 100 {
		t.Errorf("%d bytes were fetched, and the client pauses %d ms, want about ten seconds' worth", size, got.ThrottleMillis)
	}
}

func TestRequestTimeIsCharged(t *testing.T) {
	_, _, _, addr := startWithQuota(t, msg.RequestPercentage, 1e-9, true)
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 9
	got := roundTrip[*kmsg.MetadataResponse](dial(t, addr), req)
	if got.ThrottleMillis != 1000 {
		t.Errorf("throttled for %d ms, want 1000, the most for request time", got.ThrottleMillis)
	}
}

// New clients are told which topics to create later. Old ones don't know the error, and pause.
func TestTopicsBeyondQuotaAreRefused(t *testing.T) {
	for version, want := range map[int16][]int16{5: {0, 0}, 6: {0, kerr.ThrottlingQuotaExceeded.Code}} {
		_, _, _, addr := startWithQuota(t, msg.ControllerMutationRate, 1, false)
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version, req.TimeoutMillis = version, 10_000
		for _, name := range []string{"a", "b"} {
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 20, 1
			req.Topics = append(req.Topics, topic)
		}
		got := roundTrip[*kmsg.CreateTopicsResponse](dial(t, addr), req)
		if len(got.Topics) != 2 || got.Topics[0].ErrorCode != want[0] || got.Topics[1].ErrorCode != want[1] || got.ThrottleMillis < 1000 {
			t.Errorf("v%d: %+v, throttled for %d ms, want codes %v and a pause", version, got.Topics, got.ThrottleMillis, want)
		}
	}
}
