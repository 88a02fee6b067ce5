package bus

import (
	"slices"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

const tailSubject = "troupe.tail.orders"

func connectWith(t *testing.T, b *Bus, token string) *nats.Conn {
	t.Helper()
	conn, err := nats.Connect("", nats.InProcessServer(b.server), nats.Token(token), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// subscribeTo returns when the server has the subscription.
func subscribeTo(t *testing.T, conn *nats.Conn, subject, queue string) *nats.Subscription {
	t.Helper()
	s, err := conn.QueueSubscribeSync(subject, queue)
	if err != nil {
		t.Fatal(err)
	}
	flush(t, conn)
	return s
}

func flush(t *testing.T, conn *nats.Conn) {
	t.Helper()
	if err := conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
}

func sendOn(t *testing.T, conn *nats.Conn, text string) {
	t.Helper()
	if err := conn.Publish(tailSubject, []byte(text)); err != nil {
		t.Fatal(err)
	}
	flush(t, conn)
}

func wantMessage(t *testing.T, s *nats.Subscription, want string) {
	t.Helper()
	if m, err := s.NextMsg(patience); err != nil || string(m.Data) != want {
		t.Fatalf("%s: got %v, %v, want %q", s.Subject, m, err, want)
	}
}

func TestLocalMessagesReachOnlyTheSubscribersOfTheirNode(t *testing.T) {
	buses := join(t, 2)
	here, near := buses[0], connectWith(t, buses[0], RelayToken)
	far := subscribeTo(t, connectWith(t, buses[1], RelayToken), tailSubject, "")
	poll.Until(t, "the subscription crosses the route", func() bool { return here.HasClientSubscribers(tailSubject) })
	if here.HasLocalSubscribers(tailSubject) {
		t.Error("got local subscribers, want only those of the other node")
	}
	subscribers := []*nats.Subscription{
		subscribeTo(t, near, tailSubject, ""), subscribeTo(t, near, TailSubjects, ""), subscribeTo(t, near, tailSubject, "workers"),
	}
	for range 2 {
		if got := here.GatherSubscribers(tailSubject).Subscribers; got != len(subscribers) {
			t.Fatalf("got %d subscribers, want %d", got, len(subscribers))
		}
	}
	sendOn(t, connectWith(t, here, LocalToken), "local")
	sendOn(t, connectWith(t, here, GatewayToken), "for all")
	wantMessage(t, far, "for all")
	for _, s := range subscribers {
		wantMessage(t, s, "local")
		wantMessage(t, s, "for all")
	}
}

func TestLocalMessagesCountTowardsTheLimitOfASubscription(t *testing.T) {
	b := start(t, node(1))
	conn := connectWith(t, b, RelayToken)
	if err := subscribeTo(t, conn, tailSubject, "").AutoUnsubscribe(1); err != nil {
		t.Fatal(err)
	}
	flush(t, conn)
	b.GatherSubscribers(tailSubject)
	sendOn(t, connectWith(t, b, LocalToken), "last")
	if got, kept := b.GatherSubscribers(tailSubject).Subscribers, b.borrowing.to.Count(); got != 0 || kept != 0 {
		t.Errorf("got %d subscribers and %d borrowed subscriptions, want none", got, kept)
	}
}

func TestOnlyAQueueGroupOnSeveralNodesIsSplit(t *testing.T) {
	buses := join(t, 2)
	first, second := connectWith(t, buses[0], RelayToken), connectWith(t, buses[1], RelayToken)
	subscribeTo(t, first, tailSubject, "a")
	subscribeTo(t, first, tailSubject, "a")
	subscribeTo(t, second, tailSubject, "b")
	subscribeTo(t, second, tailSubject, "b")
	subscribeTo(t, second, "troupe.tail.last", "")
	poll.Until(t, "the subscriptions cross the route", func() bool { return buses[0].HasClientSubscribers("troupe.tail.last") })
	if buses[0].SplitsQueueGroup(tailSubject) {
		t.Error("got a split queue group, want none while each has one node")
	}
	subscribeTo(t, second, TailSubjects, "a")
	poll.Until(t, "both nodes know of the split", func() bool {
		return buses[0].SplitsQueueGroup(tailSubject) && buses[1].SplitsQueueGroup(tailSubject)
	})
}

func TestNodeKnowsWhichOthersHaveSubscribers(t *testing.T) {
	buses := join(t, 3)
	subscribeTo(t, connectWith(t, buses[0], RelayToken), tailSubject, "")
	subscribeTo(t, connectWith(t, buses[2], RelayToken), TailSubjects, "workers")
	first, third := buses[0].options.Node, buses[2].options.Node
	for i, want := range [][]msg.NodeID{{third}, {first, third}, {first}} {
		poll.NoError(t, func() error {
			got := slices.Sorted(slices.Values(buses[i].NodesWithSubscribers(tailSubject)))
			return poll.Want(slices.Equal(got, want), "at node %d: got the nodes %v, want %v", buses[i].options.Node, got, want)
		})
	}
}
