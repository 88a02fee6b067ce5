package consume

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

func callerOf(user string) *groups.Caller {
	return &groups.Caller{Client: &auth.Client{Principal: auth.User(user), Address: netip.MustParseAddr("127.0.0.1")}, ID: user}
}

// inbox returns a subscription that the server knows.
func (w *testNode) inbox() *nats.Subscription {
	w.Helper()
	sub, err := w.conn.SubscribeSync(nats.NewInbox())
	if err == nil {
		err = w.conn.FlushTimeout(patience)
	}
	if err != nil {
		w.Fatal(err)
	}
	return sub
}

// requestAs sends a group request of a user, and returns the name of its error.
func (w *testNode) requestAs(user, verb, body string) string {
	w.Helper()
	sub := w.inbox()
	w.api.ReceiveRequest(callerOf(user), &wire.Message{Subject: []byte(protocol.GroupSubject("g", verb)), Reply: []byte(sub.Subject),
		Payload: []byte(body)})
	return w.next(sub).Header.Get(protocol.ErrorName)
}

func TestManyFetchesWaitAtOnePartition(t *testing.T) {
	w := newTestNode(t)
	ann, bob := w.inbox(), w.inbox()
	fetch := func(user string, to *nats.Subscription) {
		w.api.ReceiveFetch(&wire.Message{Subject: []byte(protocol.FetchSubject("t", 0)), Reply: []byte(to.Subject),
			Header: FetchHeader(callerOf(user).Client), Payload: []byte(`{"offset":0,"wait_ms":60000}`)})
	}
	const fetches = 1100
	for range fetches {
		fetch("ann", ann)
	}
	fetch("bob", bob)
	w.await("all fetches wait", func() bool { return w.broker.Reader().Waiting() == fetches+1 })
	w.partition.put("a")
	if m := w.next(bob); string(m.Data) != "a" {
		t.Errorf("got %s, want the record", m.Data)
	}
	w.await("all slots are free", func() bool { return w.broker.Reader().Waiting() == 0 })
}

// The NATS server closes a connection that sends too large a message, and all clients share the node's.
func TestResponseLargerThanAMessageIsAnError(t *testing.T) {
	w := newTestNode(t)
	body := `{"offsets":[` + strings.Repeat("{},", 8000) + `{}]}`
	if got, want := w.requestAs("ann", protocol.VerbCommit, body), "MESSAGE_TOO_LARGE"; got != want {
		t.Errorf("got error %q, want %s", got, want)
	}
	w.await("all memory is released", func() bool { return w.api.o.Expansion.InUse() == 0 })
}

// Nothing counts the bytes of a fetch that waits, and "from" is not validated beside an offset.
func TestWaitingFetchKeepsNoTextOfItsStart(t *testing.T) {
	w := newTestNode(t)
	q := &fetchRequest{reply: w.inbox().Subject, conn: w.api.conn}
	if err := ReadFetch([]byte(`{"offset":0,"from":"up to a MiB","wait_ms":60000}`), &q.FetchRequest); err != nil {
		t.Fatal(err)
	}
	w.api.localReader(msg.TopicPartition{Topic: testTopic}).enqueue(q)
	w.await("the fetch waits", func() bool { return w.broker.Reader().Waiting() == 1 })
	if got := q.From + q.read.Start.From; got != "" {
		t.Errorf("got the text %q in the waiting fetch, want none", got)
	}
}
