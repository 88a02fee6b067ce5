package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/test/poll"
)

// serving is an API whose reads the test responds to.
type serving struct {
	*tailing
	// leader responds through the relay, and local as this node does.
	leader, local *wire.Conn
	// replies has the reply subjects of the reads that the API has passed on.
	replies chan string
}

func newServing(t *testing.T) *serving {
	w := &serving{replies: make(chan string, 100)}
	var inbox string
	var receive func(*wire.Message)
	w.tailing = newTailing(t, func(o *Options) {
		o.Fetch = func(m *wire.Message) { w.replies <- string(m.Reply) }
		o.Divert = func(prefix string, handle func(*wire.Message)) { inbox, receive = prefix, handle }
		o.Leader = func(_ string, partition int32) msg.NodeID { return partition % 2 }
		o.Group = func(_ *groups.Caller, m *wire.Message) { o.Fetch(m) }
	})
	w.leader, w.local = w.connect(), w.connect()
	w.local.Divert(inbox, receive)
	return w
}

func (w *serving) connect() *wire.Conn {
	conn, err := wire.Open(wire.Options{Dial: w.node.InProcessConn, Token: bus.GatewayToken, Clock: clock.System(), Log: zerolog.Nop()})
	w.must(err)
	w.Cleanup(conn.Close)
	return conn
}

// read sends a request, and returns when the API has handled it.
func (w *serving) read(subject string) *nats.Subscription {
	return w.request(subject, `{"from":"latest"}`)
}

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

func TestLocalResponseEndsWithAnErrorWhenTheQueueIsFull(t *testing.T) {
	w := newServing(t)
	w.leader = w.local
	sub, reply := w.read(protocol.FetchSubject("t", 0)), <-w.replies
	w.record(reply, "first")
	w.api.maxQueued.Store(-1)
	w.record(reply, "dropped")
	w.api.maxQueued.Store(maxQueued)
	w.status(reply)
	w.wantResponse(sub, "first", "retriable: true")
}

func TestLocalAndRelayedResponsesArriveWholeSideBySide(t *testing.T) {
	w := newServing(t)
	header := func(field, value string) []byte {
		return wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), field, value))
	}
	var subs []*nats.Subscription
	var replies [][]byte
	for range 40 {
		subs = append(subs, w.read(protocol.FetchSubject("t", 0)))
		replies = append(replies, []byte(<-w.replies))
	}
	for i, reply := range replies {
		from := []*wire.Conn{w.leader, w.local}[i%2]
		from.Publish(reply, header(protocol.TopicHeader, "t"), []byte("record"))
		from.Publish(reply, header(protocol.StatusHeader, protocol.StatusEnd), []byte("status"))
	}
	for _, sub := range subs {
		w.wantResponse(sub, "record", "status")
	}
}

// wantPassed returns the reply subjects of the reads that the API has passed on since the last call.
func (w *serving) wantPassed(when string, want int) (replies []string) {
	w.Helper()
	w.settle()
	if len(w.replies) != want {
		w.Fatalf("%s: got %d fetches at their leaders, want %d", when, len(w.replies), want)
	}
	for range want {
		replies = append(replies, <-w.replies)
	}
	return replies
}

// fetch asks for 4 MiB. The partitions with even numbers have one leader, and the others another.
func (w *serving) fetch(partition int32, offset int64) *nats.Subscription {
	return w.request(protocol.FetchSubject("t", partition), fmt.Sprintf(`{"offset":%d,"max_bytes":4194304,"wait_ms":5000}`, offset))
}

// endsAt sends a status without records.
func (w *serving) endsAt(reply string, end int64) {
	w.send(reply, protocol.StatusHeader, protocol.StatusEnd, fmt.Sprintf(`{"offset":0,"next":0,"end":%d}`, end))
}

func TestOnlyFetchesWithABacklogAtOneLeaderTakeTurns(t *testing.T) {
	const end = 1000
	w := newServing(t)
	w.fetch(0, 0)
	w.endsAt(w.wantPassed("the lookup", 1)[0], end)
	var subs []*nats.Subscription
	for range 8 {
		subs = append(subs, w.fetch(0, 0))
	}
	admitted := w.wantPassed("with responses of 4 MiB", 2)
	w.fetch(0, end)
	w.wantPassed("for a reader without a backlog", 1)
	w.fetch(1, 0)
	w.endsAt(w.wantPassed("the lookup at another leader", 1)[0], end)
	w.wantPassed("at another leader", 1)
	w.endsAt(admitted[0], end)
	w.wantPassed("after a response", 1)
	w.must(subs[2].Unsubscribe()) // the next in turn
	w.settle()
	w.clock.Advance(maxAdmitted + sweepInterval)
	for i, reply := range w.wantPassed("when the admitted fetches get no response", 2) {
		if want := subs[3+i].Subject; !strings.HasSuffix(reply, want) {
			t.Errorf("got a fetch for %s, want the next one whose client still listens, for %s", reply, want)
		}
	}
	w.clock.Advance(maxHeld - maxAdmitted)
	w.wantResponse(subs[7], "retriable: true")
	late := w.fetch(2, 0)
	stopped := make(chan struct{})
	w.api.Flush(func() { close(stopped) })
	<-stopped
	w.wantResponse(late, "retriable: true")
}

func TestFetchesThatWaitForRecordsHoldUpNoOthers(t *testing.T) {
	const readers = 10
	w := newServing(t)
	var last *nats.Subscription
	for p := range int32(readers) {
		last = w.fetch(2*p, 0)
	}
	for _, reply := range w.wantPassed("the lookups", readers) {
		w.endsAt(reply, 0)
	}
	reply := w.wantPassed("the fetches", readers)[readers-1]
	w.record(reply, "new")
	w.status(reply)
	w.wantResponse(last, "new", "status")
}

func TestFetchesThatWaitForObjectStorageHoldNoBudget(t *testing.T) {
	const end, loading = 1000, `{"error":{"retriable":true}}`
	w := newServing(t)
	w.fetch(0, 0)
	w.endsAt(w.wantPassed("the lookup", 1)[0], end)
	second := w.fetch(0, 0)
	cold := w.wantPassed("with responses of 4 MiB", 2)
	w.fetch(0, 0)
	w.fetch(0, 0)
	w.wantPassed("without a budget", 0)
	for _, reply := range cold {
		w.send(reply, protocol.StatusHeader, "loading", "")
	}
	hot := w.wantPassed("while the first fetches wait for object storage", 2)

	w.send(cold[1], protocol.StatusHeader, protocol.StatusEnd, loading)
	w.wantPassed("when records are loaded, and others have the budget", 0)
	w.endsAt(hot[0], end)
	again := w.wantPassed("in the next turn", 1)[0]
	w.record(again, "loaded")
	w.status(again)
	w.wantResponse(second, "loaded", "status")

	stuck := w.fetch(0, 0)
	reply := w.wantPassed("after that response", 1)[0]
	w.send(reply, protocol.StatusHeader, "loading", "")
	w.clock.Advance(5 * time.Second)
	w.send(reply, protocol.StatusHeader, protocol.StatusEnd, loading)
	w.wantResponse(stuck, loading)
}
