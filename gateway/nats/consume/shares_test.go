package consume

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const throttled = "THROTTLING_QUOTA_EXCEEDED"

func callerOf(user string) *Caller {
	return &Caller{Client: &auth.Client{Principal: auth.User(user), Address: netip.MustParseAddr("127.0.0.1")}, Inbox: user}
}

// inbox returns a subscription that the server knows.
func (w *testNode) inbox() *nats.Subscription {
	w.Helper()
	sub, err := w.conn.SubscribeSync(nats.NewInbox())
	if err == nil {
		err = w.conn.Flush()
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

func TestUserWithAllItsMembersLeavesRoomForOthers(t *testing.T) {
	w := newTestNode(t, 2)
	for i, c := range []struct{ user, want string }{{"ann", ""}, {"ann", ""}, {"ann", throttled}, {"bob", ""}} {
		if got := w.requestAs(c.user, protocol.VerbPull, fmt.Sprintf(`{"member":"m%d","topics":["t"]}`, i)); got != c.want {
			t.Errorf("member %d, of %s: got error %q, want %q", i, c.user, got, c.want)
		}
	}
}

func TestUserWithAllItsWaitingFetchesLeavesRoomForOthers(t *testing.T) {
	w := newTestNode(t, 1)
	ann, bob := w.inbox(), w.inbox()
	fetch := func(user string, to *nats.Subscription) {
		w.api.ReceiveFetch(&wire.Message{Subject: []byte(protocol.FetchSubject("t", 0)), Reply: []byte(to.Subject),
			Header: callerOf(user).fetchHeader(), Payload: []byte(`{"offset":0,"wait_ms":60000}`)})
	}
	for range maxWaiting + 1 {
		fetch("ann", ann)
	}
	w.next(ann)
	fetch("bob", bob)
	w.await("bob's fetch waits", func() bool { return w.api.waiting.InUse() == maxWaiting+1 })
	w.partition.put("a")
	if m := w.next(bob); string(m.Data) != "a" {
		t.Errorf("got %s, want the record", m.Data)
	}
	w.await("all slots are free", func() bool { return w.api.waiting.InUse() == 0 })
}

func TestMemberThatKeepsMoreThanItsShareLeaves(t *testing.T) {
	w := newTestNode(t, 2)
	others := w.api.held.For(auth.User("ann"))
	others.TryGrow(maxHeldBytes)
	body := `{"member":"%s","topics":["t"],"wait_ms":%d,"client":"` + strings.Repeat("x", 2*uncountedBytes) + `"}`
	if got := w.requestAs("ann", protocol.VerbPull, fmt.Sprintf(body, "a", 60_000)); got != throttled {
		t.Errorf("ann: got error %q, want %s", got, throttled)
	}
	if got := w.requestAs("bob", protocol.VerbPull, fmt.Sprintf(body, "b", 0)); got != "" {
		t.Errorf("bob: got error %q, want none", got)
	}
}

// The NATS server closes a connection that sends too large a message, and all clients share the node's.
func TestResponseLargerThanAMessageIsAnError(t *testing.T) {
	w := newTestNode(t, 1)
	body := `{"offsets":[` + strings.Repeat("{},", 8000) + `{}]}`
	if got, want := w.requestAs("ann", protocol.VerbCommit, body), "MESSAGE_TOO_LARGE"; got != want {
		t.Errorf("got error %q, want %s", got, want)
	}
	w.await("all memory is released", func() bool { return w.api.o.Expansion.InUse()+w.api.queued.InUse()+w.api.retrying.InUse() == 0 })
}
