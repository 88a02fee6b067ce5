package conn

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

func TestARequestIsDecodedOnlyWhenItsMemoryIsReserved(t *testing.T) {
	decoded := make(chan struct{}, 1)
	env := startServer(t, func(o *Options) {
		o.APIs[produceKey].Measure = func(int16, []byte) (int, error) { return 100 << 20, nil }
		o.APIs[produceKey].Decode = func(int16, []byte) (kmsg.Request, error) { decoded <- struct{}{}; return nil, nil }
	})
	env.dial(t).send(produceKey)
	<-decoded
	env.dial(t).send(produceKey)
	poll.Until(t, "the second request to wait", func() bool { return env.Expansion.Waiting() == 1 })
	if env.dial(t).roundTrip(); len(decoded) > 0 {
		t.Error("the second request was decoded, want it to wait")
	}
	(<-env.held).Drop()
	<-decoded
	(<-env.held).Drop()
}

func TestAHandlerThatWaitsForMemoryLetsEarlierAnswersPass(t *testing.T) {
	var earlier *Call
	env := startServer(t, func(o *Options) {
		o.APIs[produceKey].Serve = func(c *Call) {
			if earlier == nil {
				earlier = c
				c.Reserve(100 << 20)
				c.Started()
				return
			}
			earlier.Reply(kmsg.NewPtrProduceResponse())
			c.Reserve(100 << 20)
			c.Reply(kmsg.NewPtrProduceResponse())
		}
	})
	c := env.dial(t)
	c.send(produceKey)
	c.send(produceKey)
	c.receive()
	c.receive()
}

func TestAResponseThatRepeatsTooMuchIsNotEncoded(t *testing.T) {
	resp, topics := kmsg.NewPtrConsumerGroupDescribeResponse(), []string{strings.Repeat("t", 1<<20)}
	resp.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, 1)
	for range 300 {
		resp.Groups[0].Members = append(resp.Groups[0].Members, kmsg.ConsumerGroupDescribeResponseGroupMember{SubscribedTopics: topics})
	}
	call := &Call{api: &API{AnswerSize: func(kmsg.Request) int { return 0 }}, answer: response{resp}, conn: new(Connection)}
	if err := new(Outgoing).reserveEncoded(call); err == nil || !strings.Contains(err.Error(), "256 MiB") {
		t.Errorf("got %v, want an error that names the limit", err)
	}
	resp.Groups[0].Members = resp.Groups[0].Members[:2]
	if err := new(Outgoing).reserveEncoded(call); err != nil || call.reservedAhead < len(resp.AppendTo(nil)) {
		t.Errorf("got %v with %d bytes reserved, want the %d encoded ones", err, call.reservedAhead, len(resp.AppendTo(nil)))
	}
}

func TestOnePrincipalLeavesConnectionsForOthers(t *testing.T) {
	s := New(Options{APIs: new(Table), MaxConnections: func() (int, int) { return 100, 100 }})
	connect := func(user string) (all []*Connection) {
		for {
			c := &Connection{server: s, waiting: new(unverified.Connection)}
			c.client.Store(&auth.Client{Principal: auth.User(user)})
			if s.connections[c] = c.client.Load().Address; c.claimShare() != nil {
				return all
			}
			all = append(all, c)
		}
	}
	anns := connect("ann")
	if bobs := connect("bob"); len(anns) != 90 || len(bobs) != 9 {
		t.Errorf("got %d and %d connections, want 90 and 9", len(anns), len(bobs))
	}
	for _, c := range anns {
		s.releaseShareLocked(c)
	}
	if got := len(connect("ann")); got != 82 {
		t.Errorf("after closing all: got %d connections, want 82", got)
	}
}
