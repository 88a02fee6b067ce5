package kafka

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// talk is a client's connection in virtual time.
type talk struct {
	*conn.Conversation
	clock     *clock.Virtual
	responses int
	closed    bool
}

func newTalk(t *testing.T, s *Server, virtual *clock.Virtual, library string) *talk {
	c := &talk{clock: virtual}
	c.Conversation = s.Converse(conn.ConversationOptions{
		Listener: "kafka", Client: &net.TCPAddr{}, Schedule: func(step func()) { virtual.AfterFunc(0, step) },
		Reply: func([]byte) { c.responses++ }, Closed: func() { c.closed = true },
	})
	t.Cleanup(c.Close)
	c.ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: library, ClientSoftwareVersion: "1"})
	return c
}

// ask sends a request, and reports whether it got a response.
func (c *talk) ask(req kmsg.Request) bool {
	before := c.responses
	c.Send(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:])
	c.clock.Advance(2 * lossNoticeDelay)
	return c.responses > before
}

// startCutOff starts node 1, which leads the topic "own", reaches no other node, and knows no leader of "far" and of the group "g".
func startCutOff(t *testing.T, changes ...func(*Options)) (*testEnv, *Server, *clock.Virtual, string) {
	env, virtual := newFiveNodeEnv(t), clock.NewVirtual(time.Now())
	env.createTopic("own", 1)
	env.setLeader(msg.NoNode, 7, env.createRemoteTopic("far", 2, 3))
	env.setLeader(msg.NoNode, 7, env.createRemoteTopic(msg.OffsetsTopic, 2, 3))
	env.setLeader(2, 7, metadataLog)
	s, addr := env.startServer(func(o *Options) {
		o.Clock, o.Reaches = virtual, func(node msg.NodeID) bool { return node == 3 }
		o.Silent = func(node msg.NodeID) bool { return node == 2 }
		for _, change := range changes {
			change(o)
		}
	})
	return env, s, virtual, addr
}

func TestCutOffNodeClosesOnlyConnectionsThatKeepAskingForALeader(t *testing.T) {
	far, coordinator := newMetadataRequest(12, "own", "far"), &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g"}
	for name, tt := range map[string]struct {
		library    string
		request    kmsg.Request
		between    kmsg.Request
		every      time.Duration
		controller msg.NodeID
		closedAt   int // the number of the last request, or 0
	}{
		"a leader":                    {"wrapper", far, nil, time.Second, 2, 3},
		"a leader, and no controller": {"wrapper", far, nil, time.Second, msg.NoNode, 3},
		"a coordinator":               {"wrapper", coordinator, nil, time.Second, 2, 3},
		"a leader among others":       {"wrapper", far, newMetadataRequest(12, "own"), time.Second, 2, 3},
		"a producer with acks=all":    {"wrapper", far, ownRecord(-1), time.Second, 2, 3},
		"a producer with acks=0":      {"wrapper", far, ownRecord(0), time.Second, 2, 0},
		"only what the node leads":    {"wrapper", newMetadataRequest(12, "own"), nil, time.Second, 2, 0},
		"a periodic refresh":          {"wrapper", far, nil, time.Minute, 2, 0},
		"a controller within reach":   {"wrapper", far, nil, time.Second, 3, 0},
		"the controller":              {"wrapper", far, nil, time.Second, 1, 0},
		"an operator's command":       {"troupe", far, nil, time.Second, 2, 0},
		"kafka-python":                {"kafka-python", far, nil, time.Second, 2, 0},
		"the Go SDK":                  {"kgo", far, nil, time.Second, 2, 0},
	} {
		env, s, virtual, _ := startCutOff(t)
		env.setLeader(tt.controller, 8, metadataLog)
		c, closedAt := newTalk(t, s, virtual, tt.library), 0
		for i := 1; i <= 8 && closedAt == 0; i++ {
			if !c.ask(tt.request) {
				t.Errorf("%s: got no response to request %d", name, i)
			}
			if c.closed {
				closedAt = i
			} else if tt.between != nil {
				c.ask(tt.between)
			}
			virtual.Advance(tt.every)
		}
		if closedAt != tt.closedAt {
			t.Errorf("%s: got a close after request %d, want %d (0: none)", name, closedAt, tt.closedAt)
		}
	}
}

// Without a controller, the other partitions of a topic can lack a leader for long, and librdkafka doubles its backoff at each close.
func TestCutOffNodeKeepsAConnectionWhileItsReplicatedPartitionHasALeader(t *testing.T) {
	shared := msg.TopicPartition{Topic: topicID("shared")}
	produce, fetch := ownRecord(-1), newFetchRequest(11, "shared", 0, 0)
	produce.Topics[0].Topic, fetch.MaxWaitMillis = "shared", 0
	take := &kmsg.ShareFetchRequest{Version: 1, GroupID: new("g"), MemberID: new("m"), Topics: []kmsg.ShareFetchRequestTopic{
		{TopicID: shared.Topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
	for name, requests := range map[string][]kmsg.Request{
		"a producer":                {produce},
		"a consumer":                {fetch},
		"a share consumer":          {take},
		"a single replica after it": {produce, ownRecord(-1)},
		"a failed fetch after it":   {fetch, newFetchRequest(11, "far", 0, 0)},
	} {
		for leader, wantClosed := range map[msg.NodeID]bool{1: false, 3: false, 2: true, msg.NoNode: true} {
			env, s, virtual, _ := startCutOff(t)
			env.createRemoteTopic("shared", 1, 2, 3)
			env.createTopic("shared", 1)
			c := newTalk(t, s, virtual, "librdkafka")
			for _, request := range requests {
				c.ask(request)
			}
			env.setLeader(leader, 8, shared)
			for i := 0; i < 8 && !c.closed; i++ {
				c.ask(newMetadataRequest(12, "shared", "far"))
				virtual.Advance(time.Second)
			}
			if c.closed != wantClosed {
				t.Errorf("%s, whose partition is now led by %d: got closed: %v, want %v", name, leader, c.closed, wantClosed)
			}
		}
	}
}

func TestCutOffNodeKeepsAConnectionForAMinuteAfterARecordWithAcksZero(t *testing.T) {
	_, s, virtual, _ := startCutOff(t)
	c := newTalk(t, s, virtual, "wrapper")
	c.ask(ownRecord(0))
	began := virtual.Now()
	for !c.closed && virtual.Now().Sub(began) < 2*unacknowledgedSpan {
		virtual.Advance(time.Second)
		c.ask(newMetadataRequest(12, "own", "far"))
	}
	if got := virtual.Now().Sub(began); !c.closed || got < unacknowledgedSpan-time.Second {
		t.Errorf("got closed: %v after %v, want a close after %v", c.closed, got, unacknowledgedSpan)
	}
}

func TestNodeWhosePeersHaveExitedClosesNoConnection(t *testing.T) {
	_, s, virtual, _ := startCutOff(t, func(o *Options) { o.Silent = func(msg.NodeID) bool { return false } })
	c := newTalk(t, s, virtual, "librdkafka")
	for range 8 {
		c.ask(newMetadataRequest(12, "far"))
		virtual.Advance(time.Second)
	}
	if c.closed {
		t.Error("got a closed connection, want it open")
	}
}

// Its Metadata requests wait for the missing leader, so their responses come later.
func TestCutOffNodeKeepsTheConnectionOfAnOldClient(t *testing.T) {
	_, s, virtual, _ := startCutOff(t)
	c := newTalk(t, s, virtual, "")
	const refreshes = 5
	for range refreshes {
		c.ask(newMetadataRequest(8, "own", "far"))
		virtual.Advance(6 * time.Second)
	}
	if c.closed || c.responses != 1+refreshes {
		t.Errorf("got closed: %v, and %d responses, want an open connection and %d", c.closed, c.responses, 1+refreshes)
	}
}

func ownRecord(acks int16) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: acks, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "own", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: newBatch("v")}}}}}
}

// A record that is stored without its response would be stored again by a producer that is not idempotent.
func TestCutOffNodeBeginsNoRequestAfterTheLastResponse(t *testing.T) {
	env, _, virtual, addr := startCutOff(t)
	c, lookup := dial(t, addr), &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g"}
	roundTrip[*kmsg.FindCoordinatorResponse](c, lookup)
	virtual.Advance(noLeaderPatience)
	formatter := kmsg.NewRequestFormatter()
	if _, err := c.Write(append(formatter.AppendRequest(nil, lookup, 2), formatter.AppendRequest(nil, ownRecord(1), 3)...)); err != nil {
		t.Fatal(err)
	}
	c.receive()
	c.expectClosed()
	if got := env.partitions[msg.TopicPartition{Topic: topicID("own")}].receivedAppends(); got != 0 {
		t.Errorf("got %d appends, want none", got)
	}
}
