package access

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/test/poll"
)

// serving is an API whose reads the test responds to.
type serving struct {
	*tailing
	leader *wire.Conn
	// replies has the reply subjects of the reads that the API has passed on.
	replies chan string
	// waits counts those that may wait for records.
	waits atomic.Int64
}

func newServing(t *testing.T) *serving {
	w := &serving{replies: make(chan string, 100)}
	w.tailing = newTailing(t, func(o *Options) {
		o.Fetch = func(m *wire.Message) {
			w.waits.Add(int64(bytes.Count(m.Payload, []byte(`"wait_ms"`))))
			w.replies <- string(m.Reply)
		}
		o.Group = func(_ *groups.Caller, m *wire.Message) { o.Fetch(m) }
	})
	var err error
	w.leader, err = wire.Open(wire.Options{Dial: w.node.InProcessConn, Token: bus.GatewayToken, Clock: clock.System(), Log: zerolog.Nop()})
	w.must(err)
	t.Cleanup(w.leader.Close)
	return w
}

// read sends a request, and returns when the API has handled it.
func (w *serving) read(subject string) *nats.Subscription { return w.request(subject, "{}") }

func (w *serving) request(subject, body string) *nats.Subscription {
	sub := w.subscribe(nats.NewInbox())
	w.must(w.client.PublishRequest(subject, sub.Subject, []byte(body)))
	w.settle()
	return sub
}

func (w *serving) settle() {
	w.must(w.client.FlushTimeout(30 * time.Second))
	w.leader.Sync()
	w.api.SyncRelay()
	done := make(chan struct{})
	w.api.flushAccounts(func() { close(done) })
	<-done
}

func (w *serving) send(reply, field, value, payload string) {
	w.leader.Publish([]byte(reply), wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), field, value)), []byte(payload))
	w.settle()
}

func (w *serving) record(reply, value string) { w.send(reply, protocol.TopicHeader, "t", value) }
func (w *serving) status(reply string) {
	w.send(reply, protocol.StatusHeader, protocol.StatusEnd, "status")
}

func (w *serving) wantResponse(sub *nats.Subscription, want ...string) {
	w.Helper()
	var got []string
	for ended := false; !ended; {
		m, err := sub.NextMsg(30 * time.Second)
		w.must(err)
		if ended = m.Header.Get(protocol.StatusHeader) != ""; m.Header.Get(protocol.ErrorName) != "" {
			m.Data = fmt.Append(nil, "retriable: ", strings.Contains(string(m.Data), `"retriable":true`))
		}
		got = append(got, string(m.Data))
	}
	if !slices.Equal(got, want) {
		w.Errorf("got the response %q, want %q", got, want)
	}
}

func TestResponseEndsWithAnErrorWhereAMessageIsLost(t *testing.T) {
	losses := map[string]func(w *serving, reply string){
		"a full queue": func(w *serving, reply string) {
			w.api.maxQueued.Store(-1)
			w.record(reply, "dropped")
			w.api.maxQueued.Store(maxQueued)
		},
		"a broken relay": func(w *serving, reply string) {
			broken := <-w.relays
			w.must(broken.Close())
			poll.Until(w.T, "the relay has dialed", func() bool { return len(w.relays) > 0 })
			w.api.SyncRelay() // this one may end before the relay has subscribed again
			w.api.SyncRelay()
		},
	}
	for name, lose := range losses {
		for _, subject := range []string{protocol.FetchSubject("t", 0), "troupe.group.g.pull", "troupe.group.g.take"} {
			t.Run(name+"/"+subject, func(t *testing.T) {
				w := newServing(t)
				sub, reply := w.read(subject), <-w.replies
				w.record(reply, "first")
				lose(w, reply)
				w.record(reply, "third")
				w.status(reply)
				w.wantResponse(sub, "first", "retriable: true")

				sub, reply = w.read(subject), <-w.replies
				w.record(reply, "second")
				w.status(reply)
				w.wantResponse(sub, "second", "status")
			})
		}
	}
}

func TestOnlyFetchesWithLargeResponsesTakeTurns(t *testing.T) {
	w, large := newServing(t), strings.Repeat("x", 1<<20-100)
	wantPassed := func(when string, want int) (replies []string) {
		t.Helper()
		if w.settle(); len(w.replies) != want {
			t.Fatalf("%s: got %d fetches at their leaders, want %d", when, len(w.replies), want)
		}
		for range want {
			replies = append(replies, <-w.replies)
		}
		return replies
	}
	w.read(protocol.FetchSubject("t", 1))
	w.status(<-w.replies)
	w.read(protocol.FetchSubject("t", 0))
	first := <-w.replies
	for range 3 {
		w.record(first, large)
	}
	w.status(first)

	for range 8 {
		w.read(protocol.FetchSubject("t", 0))
	}
	admitted := wantPassed("with responses of 3 MiB", 3)
	w.read(protocol.FetchSubject("t", 1))
	wantPassed("for a reader without a backlog", 1)
	w.record(admitted[0], large)
	w.status(admitted[0])
	wantPassed("after a response", 1)
	w.clock.Advance(lapseInterval)
	wantPassed("while records arrive", 0)
	w.clock.Advance(lapseInterval)
	wantPassed("when the admitted fetches get no response", 3)
	stopped := make(chan struct{})
	w.api.Flush(func() { close(stopped) })
	<-stopped
	wantPassed("in a stop", 1)
}

func TestFetchesThatWaitForRecordsHoldUpNoOthers(t *testing.T) {
	w := newServing(t)
	const readers = 5
	var subs []*nats.Subscription
	for p := range int32(readers) {
		subs = append(subs, w.request(protocol.FetchSubject("t", p), `{"offset":0,"max_bytes":4194304,"wait_ms":5000}`))
		if got := w.waits.Load(); got != int64(p) || len(w.replies) != 1 {
			t.Fatalf("got %d new fetches at the leaders, and %d that wait, want 1 and %d", len(w.replies), got, p)
		}
		w.status(<-w.replies)
		if reply := <-w.replies; p == readers-1 {
			w.record(reply, "new")
			w.status(reply)
		}
	}
	w.wantResponse(subs[readers-1], "new", "status")
}
