package access

import (
	"crypto/rand"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/ports"
)

// tailing is an API with the topic t and a client. Its regular check runs only when the test advances the clock.
type tailing struct {
	*testing.T
	api    *API
	node   *bus.Bus
	clock  *clock.Virtual
	image  atomic.Pointer[metadata.Image]
	client *nats.Conn
	// relays has the first connections of the relay.
	relays chan net.Conn
}

func newTailing(t *testing.T, changes ...func(*Options)) *tailing {
	w, log := &tailing{T: t, relays: make(chan net.Conn, 2), clock: clock.NewVirtual(time.Now())}, zerolog.Nop()
	w.image.Store(metadatatest.New(t).Topic("t", msg.TopicID{1}, 1).Image())
	authority, err := auth.New(auth.Options{Image: w.image.Load, Clock: w.clock, Log: log})
	w.must(err)
	w.node, err = bus.Start(bus.Options{Node: 1, Cluster: "c", Clock: clock.System(), Log: log})
	w.must(err)
	t.Cleanup(w.node.Close)
	address := ports.Free(t, 1)[0]
	o := Options{
		Node: 1, Clients: address, Anonymous: true, Authority: authority, Dial: w.dial, Token: bus.RelayToken,
		Image: w.image.Load, Published: func(done func()) { done() }, Clock: w.clock, Log: log, Random: rand.Reader,
	}
	for _, change := range changes {
		change(&o)
	}
	w.api, err = Open(o)
	w.must(err)
	t.Cleanup(w.api.Close)
	w.client, err = nats.Connect(address, nats.NoReconnect(), nats.Timeout(30*time.Second))
	w.must(err)
	t.Cleanup(w.client.Close)
	return w
}

func (w *tailing) dial() (net.Conn, error) {
	conn, err := w.node.InProcessConn()
	select {
	case w.relays <- conn:
	default:
	}
	return conn, err
}

func (w *tailing) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *tailing) subscribe(subject string) *nats.Subscription {
	w.Helper()
	sub, err := w.client.SubscribeSync(subject)
	w.must(err)
	return sub
}

// wantTail checks whether leaders see a subscriber, once the server has begun to read past what the client has sent so far.
func (w *tailing) wantTail(subject string, want bool) {
	w.Helper()
	for range 2 {
		w.must(w.client.FlushTimeout(30 * time.Second))
	}
	w.api.SyncRelay()
	if got := w.node.HasClientSubscribers(subject); got != want {
		w.Errorf("leaders see a subscriber of %s: got %v, want %v", subject, got, want)
	}
}

func TestTailBeginsWithItsSubscription(t *testing.T) {
	w := newTailing(t)
	first := w.subscribe(protocol.TailSubject("t"))
	w.wantTail(first.Subject, true)
	w.must(first.Unsubscribe()) // the number of subscriptions stays the same
	missing := w.subscribe(protocol.TailSubject("missing"))
	w.wantTail(missing.Subject, true)
	w.subscribe(asciiTailPrefix + "*")
	w.wantTail(protocol.ASCIITailSubject("t"), true)

	w.clock.Advance(checkInterval)
	w.wantTail(missing.Subject, true)
	w.wantTail(first.Subject, false)
	w.subscribe(first.Subject)
	w.wantTail(first.Subject, true)
}

func TestCheckKeepsATailThatBeganWhileItListedSubscriptions(t *testing.T) {
	w := newTailing(t)
	listed, _, err := w.api.tailSubscribers(w.image.Load(), w.api.server.Subscriptions)
	w.must(err)
	sub := w.subscribe(protocol.TailSubject("t"))
	w.wantTail(sub.Subject, true)
	w.api.replaceTails(listed)
	w.wantTail(sub.Subject, true)
}

func TestWildcardTailBeginsWhenATopicIsCreated(t *testing.T) {
	w := newTailing(t)
	w.subscribe(tailPrefix + "*")
	w.wantTail(protocol.TailSubject("t"), true)
	for i, name := range []string{"before-a-check", "after-a-check"} {
		w.image.Store(metadatatest.From(t, w.image.Load()).Topic(name, msg.TopicID{2, byte(i)}, 1).Image())
		topic, _ := w.image.Load().Topic(name)
		w.api.TopicsCreated([]*metadata.Topic{topic})
		w.clock.Advance(0)
		w.wantTail(protocol.TailSubject(name), true)
		w.clock.Advance(checkInterval)
	}
}

// All clients subscribe again when a node returns, and each waits for those before it.
func TestBeginningATailCostsNoMoreBesideOtherSubscribers(t *testing.T) {
	const accounts, maxBytesEach = 2000, 4 << 10
	w := newTailing(t)
	all := make([]account, accounts)
	for i := range all {
		all[i].api, all[i].client = w.api, &auth.Client{Principal: auth.User("ann")}
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range all {
		w.api.beginTails(&all[i], []string{protocol.TailSubject("t")})
	}
	runtime.ReadMemStats(&after)
	w.wantTail(protocol.TailSubject("t"), true)
	if got := (after.TotalAlloc - before.TotalAlloc) / accounts; got > maxBytesEach {
		t.Errorf("got %d bytes allocated for each of %d subscribers, want at most %d", got, accounts, maxBytesEach)
	}
}
