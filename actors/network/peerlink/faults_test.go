package peerlink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
)

// linked returns nodes 1 and 2 with a link over a proxy. Node 1 dials.
func linked(t *testing.T, change ...func(*Options)) (a, b *node, p *tcpproxy.Proxy) {
	t.Helper()
	noLeaks(t)
	a, b = start(t, options(1, change...)), start(t, options(2, change...))
	p = tcpproxy.Start(t, b.listener.Addr().String())
	connectOver(t, p, a, b)
	return a, b, p
}

func connectOver(t *testing.T, p *tcpproxy.Proxy, a, b *node) {
	t.Helper()
	a.Connect(2, endpointOf(p.Listener))
	a.awaitEvents("up 2")
	b.awaitEvents("up 1")
}

// Both sides notice in time, whichever direction is cut, and the link returns when the connection works again.
func TestSilentConnectionBreaksLink(t *testing.T) {
	for _, c := range []struct {
		name string
		cut  func(p *tcpproxy.Proxy, cut bool)
	}{
		{"half open", func(p *tcpproxy.Proxy, cut bool) { p.Forth.Cut.Store(cut); p.Back.Cut.Store(cut) }},
		{"the way there", func(p *tcpproxy.Proxy, cut bool) { p.Forth.Cut.Store(cut) }},
		{"the way back", func(p *tcpproxy.Proxy, cut bool) { p.Back.Cut.Store(cut) }},
		{"nobody reads", func(p *tcpproxy.Proxy, cut bool) { p.Forth.Stall.Store(cut); p.Back.Stall.Store(cut) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			linkedInVirtualTime(t, func(t *testing.T, a, b *node, p *tcpproxy.Proxy) {
				p.Dead.Store(true)
				c.cut(p, true)
				a.awaitEvents("up 2, down 2")
				b.awaitEvents("up 1, down 1")
				_, _, atA := a.observed()
				_, _, atB := b.observed()
				both := errors.Join(atA, atB)
				if !errors.Is(both, ErrSilent) {
					t.Errorf("the link broke because of %v and %v, want %v on one side", atA, atB, ErrSilent)
				}
				if !a.Echo(2).IsZero() || a.Send(2, Urgent, recordedKind) {
					t.Error("a link that is down has an echo, or takes frames")
				}
				p.Dead.Store(false)
				c.cut(p, false)
				p.Reset()
				a.awaitEvents("up 2, down 2, up 2")
				if lost := a.Peers()[0].Lost; lost != 1 {
					t.Errorf("the link was lost %d times", lost)
				}
				b.awaitEvents("up 1, down 1, up 1")
			})
		})
	}
}

// The data queued for a slow peer is bounded, too.
func TestSlowBulkHandlerDoesNotDelayUrgentLane(t *testing.T) {
	const limit = 1 << 20
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		goOn := b.blockHandler()
		payload := make([]byte, 100<<10)
		// The reader and the proxy take some frames.
		deadline := time.Now().Add(hangTimeout)
		for refused := 0; refused < 50; {
			if !a.Send(2, Bulk, blockedKind, payload) {
				refused++
				time.Sleep(time.Millisecond)
			} else {
				refused = 0
			}
			if time.Now().After(deadline) {
				t.Fatal("the queue never fills")
			}
			if q := a.Peers()[0].Queued[Bulk]; q > limit {
				t.Fatalf("%d bytes wait", q)
			}
		}
		// The urgent lane works for much longer than a silent link would last.
		end := time.Now().Add(3 * a.o.DeadAfter)
		poll.NoError(t, func() error {
			return poll.Want(a.Echo(2).After(end), "got %v, want the answer to a ping while bulk is stalled", a.Echo(2))
		})
		a.Send(2, Urgent, recordedKind, []byte("overtakes"))
		b.awaitFrames("1:overtakes")
		if events, _, why := a.observed(); events != "up 2" {
			t.Errorf("a peer that works slowly was given up: %s, %v", events, why)
		}
		goOn()
		poll.Until(t, "an empty queue", func() bool { return a.Peers()[0].Queued[Bulk] == 0 })
		a.Send(2, Bulk, recordedKind, []byte("after"))
		b.awaitFrames("1:overtakes 1:after")
	}, func(o *Options) { o.QueueBytes = limit })
}

// The peer still sends pings, but its urgent lane handles none. It closes the link as well, as it receives no answers.
func TestUnansweredPingsBreakLink(t *testing.T) {
	a, b, _ := linked(t, expires)
	goOn := b.blockHandler()
	a.Send(2, Urgent, blockedKind)
	poll.NoError(t, func() error {
		events, _, _ := a.observed()
		return poll.Want(strings.HasPrefix(events, "up 2, down 2"), "got %v, want the end of the link", events)
	})
	poll.NoError(t, func() error {
		return poll.Want(a.log.Count("no ping got a response")+b.log.Count("no ping got a response") > 0,
			"got %v, want the reason, at the side that noticed", fmt.Sprint(a.log, b.log))
	})
	goOn()
	poll.NoError(t, func() error {
		events, _, _ := a.observed()
		return poll.Want(events == "up 2, down 2, up 2", "got %v, want a new link", events)
	})
}

func TestCorruptFrameBreaksLink(t *testing.T) {
	a, b, p := linked(t, func(o *Options) { o.PingInterval = 100 * time.Millisecond })
	p.Forth.Flip.Store(true)
	a.awaitEvents("up 2, down 2, up 2")
	b.awaitEvents("up 1, down 1, up 1")
	if b.log.Count("checksum") != 1 {
		t.Errorf("log: %s", b.log)
	}
}

func TestDelayOnlyRaisesRoundTrip(t *testing.T) {
	a, _, p := linked(t)
	p.Forth.Delay.Store(int64(20 * time.Millisecond))
	poll.NoError(t, func() error {
		trip := a.Peers()[0].RoundTrip
		return poll.Want(min(trip, a.RoundTrip(2)) >= 20*time.Millisecond,
			"got %v, want a longer round trip", fmt.Sprint(trip, a.RoundTrip(2)))
	})
	if events, _, _ := a.observed(); events != "up 2" {
		t.Errorf("saw %s", events)
	}
}

func TestCrossingDialsEndWithOneLink(t *testing.T) {
	noLeaks(t)
	for round := range 8 {
		oa, ob := options(1), options(2)
		ob.DeadAfter = 100 * time.Millisecond // the higher node's patience
		slowly := func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{}).DialContext(ctx, network, address)
			time.Sleep(time.Duration(round%4) * time.Millisecond)
			return c, err
		}
		oa.Dial, ob.Dial = slowly, slowly
		a, b := start(t, oa), start(t, ob)
		b.Connect(1, a.endpoint())
		time.Sleep(75*time.Millisecond + time.Duration(round)*6*time.Millisecond)
		a.Connect(2, b.endpoint())
		poll.Until(t, "a link", func() bool {
			return a.Send(2, Bulk, recordedKind, []byte("x")) && b.Send(1, Bulk, recordedKind, []byte("y"))
		})
		a.end()
		b.end()
	}
}

// The phase of the peer and the node ids decide whether a hello is accepted, so that there is never a second link.
func TestHelloIsAcceptedByPhase(t *testing.T) {
	const lower, higher = 1, 3 // than node 2, which says hello
	for _, c := range []struct {
		doing phase
		self  msg.NodeID
		since time.Duration // in phase greeted
		taken bool
	}{
		{idle, lower, 0, true},
		{idle, higher, 0, true},
		{dialing, lower, 0, true}, // nothing was said yet, so nothing can cross
		{dialing, higher, 0, true},
		{greeted, lower, 0, false},
		{greeted, lower, crossedHelloTimeout, true}, // nobody seems to hear it
		{greeted, higher, 0, true},
		{halfOpen, lower, 0, true}, // node 2 tries anew
		{halfOpen, higher, 0, true},
		{established, lower, 0, false},
		{established, higher, 0, false},
	} {
		l := New(options(c.self))
		s := newSession(l, options(2).Self, 1)
		p := &peer{links: l, node: 2, phase: c.doing, session: s, wake: make(chan struct{}, 1), greetedAt: l.o.Clock.Now().Add(-c.since)}
		gaveUp := false
		p.cancelDial = func() { gaveUp = true }
		g := greeting{Identity: options(2).Self, To: c.self, Session: 2}
		err := p.acceptUrgent(&g, newSession(l, g.Identity, 2))
		if accepted := err == nil; accepted != c.taken || gaveUp != c.taken || c.taken && p.phase != halfOpen || !c.taken &&
			p.phase != c.doing {
			t.Errorf("node %d in phase %d: %v, now in phase %d, its own attempt given up: %v", c.self, c.doing, err, p.phase, gaveUp)
		}
		if c.doing == halfOpen && !s.failed() {
			t.Error("the attempt before is kept")
		}
		if c.taken {
			if err := p.acceptUrgent(&g, newSession(l, g.Identity, 2)); err == nil || !strings.Contains(err.Error(), "comes late") {
				t.Errorf("the same hello once more: %v", err)
			}
		}
		p.disconnect(errClosed, true)
		g.Session++
		if err := p.acceptUrgent(&g, newSession(l, g.Identity, 3)); err == nil {
			t.Error("a hello is taken after the end")
		}
	}
}

// A peer that does not answer is dialed with one connection at a time.
func TestCloseEndsPendingDials(t *testing.T) {
	noLeaks(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	var mu sync.Mutex
	var dials []context.Context
	o := options(1)
	o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		mu.Lock()
		dials = append(dials, ctx)
		mu.Unlock()
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	a := start(t, o)
	a.Connect(2, endpointOf(silent))
	a.Connect(3, endpointOf(silent))
	c, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a.Close()
	if !slices.ContainsFunc(dials, func(ctx context.Context) bool { return errors.Is(ctx.Err(), context.Canceled) }) {
		t.Errorf("none of %d dials was cancelled by Close: it waited until they timed out", len(dials))
	}
	if len(a.Links.peers) != 0 {
		t.Errorf("%d peers are left", len(a.Links.peers))
	}
}

// Connections without a valid greeting must not keep other nodes out, however many there are.
func TestSilentConnectionsKeepNoNodeOut(t *testing.T) {
	noLeaks(t)
	a := start(t, options(1))
	var silent []net.Conn
	for range maxHandshakes + 50 {
		c, err := net.Dial("tcp", a.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		silent = append(silent, c)
	}
	if n := a.unverified.Len(); n > maxHandshakes/2 {
		t.Errorf("%d connections from one address are kept, want at most %d", n, maxHandshakes/2)
	}
	node, err := net.Dial("tcp", a.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	_, _ = node.Write(appendGreeting(nil, hello, greeting{Identity: options(2).Self, To: 1, Lane: Urgent, Session: 7}))
	if _, _, err := readGreeting(node, welcome); err != nil {
		t.Errorf("another node is not welcomed: %v", err)
	}
	for _, c := range silent {
		_, _ = c.Write(bytes.Repeat([]byte("no"), 100))
		_ = c.Close()
	}
	poll.NoError(t, func() error {
		return poll.Want(a.unverified.Len() == 0, "got %v, want the end of the others", a.unverified.Len())
	})
}

func TestSilentConnectionsBreakNoLink(t *testing.T) {
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		for _, n := range []*node{a, b} {
			for range 2 * maxHandshakes {
				c, err := n.o.Dial(t.Context(), "tcp", n.listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
			}
		}
		time.Sleep(10 * a.o.DeadAfter)
		a.Send(2, Urgent, recordedKind, []byte("still linked"))
		b.awaitFrames("1:still linked")
		atA, _, why := a.observed()
		if atB, _, _ := b.observed(); atA != "up 2" || atB != "up 1" {
			t.Errorf("got the events %q and %q (%v), want no lost link", atA, atB, why)
		}
	})
}

// It is a health check or a port scan.
func TestEmptyConnectionIsNotLogged(t *testing.T) {
	noLeaks(t)
	a := start(t, options(1))
	c, err := net.Dial("tcp", a.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = c.(*net.TCPConn).CloseWrite()
	if _, err := io.ReadAll(c); err != nil { // its refusal
		t.Error(err)
	}
	_ = c.Close()
	poll.Until(t, "the end of it", func() bool { return a.unverified.Len() == 0 })
	if a.log.Count("warn") != 0 {
		t.Errorf("log: %s", a.log)
	}
}

func TestHalfOpenLinkExpires(t *testing.T) {
	noLeaks(t)
	a := start(t, options(1))
	c, err := net.Dial("tcp", a.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = c.Write(appendGreeting(nil, hello, greeting{Identity: options(2).Self, To: 1, Lane: Urgent, Session: 7}))
	if k, _, err := readGreeting(c, welcome); k != welcome {
		t.Fatal(err)
	}
	if p := a.Peers(); len(p) != 1 || p[0].Up {
		t.Errorf("peers %+v", p)
	}
	other := options(2).Self
	other.Incarnation = "another"
	for _, g := range []greeting{{Identity: options(2).Self, Session: 6}, {Identity: other, Session: 7}} {
		bulk, err := net.Dial("tcp", a.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer bulk.Close()
		g.To, g.Lane = 1, Bulk
		_, _ = bulk.Write(appendGreeting(nil, hello, g))
		if _, _, err := readGreeting(bulk, welcome); err == nil || !strings.Contains(err.Error(), "no urgent lane") {
			t.Errorf("the bulk lane of another session: %v", err)
		}
	}
	// A node that is not a peer is forgotten when its attempt to connect has failed.
	poll.NoError(t, func() error { return poll.Want(len(a.Peers()) == 0, "got %v, want no peers", a.Peers()) })
	if events, _, _ := a.observed(); events != "" {
		t.Errorf("saw %s", events)
	}
}

func TestAsk(t *testing.T) {
	for _, secured := range []bool{false, true} {
		noLeaks(t)
		o := options(1)
		if secured {
			o.Security = Security{Certificates: ofNode(t, newAuthority(t)), Required: true}
		}
		o.Self.Cluster = ""
		o.Answer = func(from Identity, request []byte) []byte {
			return append([]byte(fmt.Sprintf("to %d: ", from.Node)), request...)
		}
		a := start(t, o)
		self := Identity{Node: 5, Directory: "d5"}
		large := bytes.Repeat([]byte("q"), 3<<20)
		peer, reply, err := Ask(t.Context(), nil, o.Security, a.listener.Addr().String(), self, large)
		if err != nil || peer.Node != 1 || peer.Directory != "d1" || string(reply) != "to 5: "+string(large) {
			t.Errorf("from %+v: %d bytes, %v", peer, len(reply), err)
		}
	}
}

func TestAskReturnsErrors(t *testing.T) {
	noLeaks(t)
	mute := start(t, options(1))
	o := options(2)
	asked := make(chan struct{})
	o.Answer = func(Identity, []byte) []byte { <-asked; return nil }
	slow := start(t, o)
	defer close(asked)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, c := range []struct {
		address string
		request []byte
		want    string
	}{
		{mute.listener.Addr().String(), nil, "accepts no queries"},
		{slow.listener.Addr().String(), nil, context.DeadlineExceeded.Error()},
		{silent.Addr().String(), nil, context.DeadlineExceeded.Error()},
		{"127.0.0.1:1", nil, "refused"},
		{mute.listener.Addr().String(), make([]byte, maxQuestion+1), "too long"},
	} {
		patience := 10 * time.Second
		if c.want == context.DeadlineExceeded.Error() {
			patience = 100 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		_, _, err := Ask(ctx, nil, Security{}, c.address, Identity{Node: 9}, c.request)
		cancel()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.address, err, c.want)
		}
	}
}

func TestUnexpectedNoteIsRefused(t *testing.T) {
	noLeaks(t)
	o := options(1)
	o.Answer = func(Identity, []byte) []byte { return nil }
	a := start(t, o)
	c, err := net.Dial("tcp", a.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = c.Write(appendNote(appendGreeting(nil, ask, greeting{Identity: options(2).Self}), reply, nil))
	if _, _, err := readGreeting(c, welcome); err == nil || !strings.Contains(err.Error(), "is no question") {
		t.Errorf("a reply where a question belongs: %v", err)
	}
	near, far := tcpPair(t)
	_, _ = far.Write(appendNote(appendGreeting(nil, welcome, greeting{}), question, nil))
	if _, _, err := exchange(connection{near, near}, Identity{}, nil); err == nil || !strings.Contains(err.Error(), "is no reply") {
		t.Errorf("a question where a reply belongs: %v", err)
	}
}

// The sender refuses it. If one arrives nevertheless, the receiver closes the link.
func TestOversizedFrameIsRefused(t *testing.T) {
	a, b, _ := linked(t)
	if a.Send(2, Urgent, recordedKind, make([]byte, maxPayload[Urgent]+1)) {
		t.Error("a frame too long for the lane was taken")
	}
	if !a.Send(2, LaneFor(maxPayload[Urgent]+1), recordedKind, make([]byte, maxPayload[Urgent]+1)) || LaneFor(100) != Urgent {
		t.Error("there is no lane for a large frame, or a small one goes with the large ones")
	}
	s := a.find(2).live.Load()
	s.lanes[Urgent].send(newFrame(recordedKind, [][]byte{make([]byte, maxPayload[Urgent]+1)}))
	b.awaitEvents("up 1, down 1, up 1")
	if b.log.Count("are allowed") != 1 {
		t.Errorf("log: %s", b.log)
	}
}

func TestRepeatedLossesReportUpAndDownInPairs(t *testing.T) {
	a, b, p := linked(t)
	for i := range 20 {
		p.Reset()
		want := strings.Repeat("up 2, down 2, ", i+1) + "up 2"
		a.awaitEvents(want)
	}
	poll.NoError(t, func() error {
		events, _, _ := b.observed()
		return poll.Want(events == strings.Repeat("up 1, down 1, ", 20)+"up 1", "got %v, want pairs of events", events)
	})
}

func TestSendToUnknownNodeFails(t *testing.T) {
	noLeaks(t)
	a := start(t, options(1))
	a.Connect(1, msg.Endpoint{Host: "127.0.0.1", Port: 1})
	a.Connect(-1, msg.Endpoint{Host: "127.0.0.1", Port: 1})
	a.Disconnect(8)
	if a.Send(9, Urgent, recordedKind) || !a.Echo(9).IsZero() || len(a.Peers()) != 0 {
		t.Error("a link to nobody")
	}
}

// Frames that were read together with the last handled one are dropped.
func TestNoFrameIsHandledAfterDisconnect(t *testing.T) {
	a, b, _ := linked(t)
	goOn := b.blockHandler()
	s := a.find(2).live.Load()
	q := s.lanes[Bulk].queue
	q.mu.Lock() // so that both go out in one write
	for _, f := range []frame{newFrame(blockedKind, nil), newFrame(recordedKind, [][]byte{[]byte("late")})} {
		q.frames = append(q.frames, f)
		q.bytes += f.cost()
	}
	q.signal()
	q.mu.Unlock()
	poll.Until(t, "both frames on their way", func() bool { return q.queuedBytes() == 0 })
	other := b.find(1).live.Load()
	poll.Until(t, "the handler", func() bool { return other.lanes[Bulk].reader.steps.Load()%2 == 0 })
	b.Disconnect(1)
	poll.NoError(t, func() error {
		events, _, _ := b.observed()
		return poll.Want(strings.HasPrefix(events, "up 1, down 1"), "got %v, want the end", events)
	})
	goOn()
	other.running.Wait()
	if _, got, _ := b.observed(); got != "" {
		t.Errorf("handled %s", got)
	}
}

func TestInvalidPingBreaksLink(t *testing.T) {
	a, b, _ := linked(t)
	a.find(2).live.Load().lanes[Bulk].send(newFrame(ping, [][]byte{[]byte("short")}))
	b.awaitEvents("up 1, down 1, up 1")
	if b.log.Count("a ping of 5 bytes is none") != 1 {
		t.Errorf("log: %s", b.log)
	}
}

func TestCloseDoesNotReportDown(t *testing.T) {
	a, b, _ := linked(t)
	a.Close()
	b.awaitEvents("up 1, down 1")
	if events, _, _ := a.observed(); events != "up 2" {
		t.Errorf("a node that closes its links received the events %s", events)
	}
}

func TestPeerInUseIsNotRemoved(t *testing.T) {
	noLeaks(t)
	a := start(t, options(1))
	p, err := a.peer(7)
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Millisecond); time.Now().Before(end); {
		p.signal()
		if a.find(7) != p {
			t.Fatal("the peer was forgotten")
		}
	}
	p.release()
	poll.Until(t, "no peers", func() bool { return a.find(7) == nil })
}

// The dialing side checks the other's identity as well.
func TestWelcomeWithWrongIdentityIsRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(id *Identity, lane Lane)
		want   string
	}{
		{"another cluster", func(id *Identity, _ Lane) { id.Cluster = "x" }, `it belongs to cluster \"x\"`},
		{"another node", func(id *Identity, _ Lane) { id.Node = 3 }, "node 3 responds there"},
		{"not admitted", func(id *Identity, _ Lane) { id.Directory = "bad" }, "not admitted"},
		{"two processes", func(id *Identity, lane Lane) { id.Incarnation = lane.String() }, "lead to two processes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			noLeaks(t)
			o := options(1)
			o.Admit = func(id Identity) error {
				if id.Directory == "bad" {
					return errors.New("not admitted")
				}
				return nil
			}
			a := start(t, o)
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				for c2, err := l.Accept(); err == nil; c2, err = l.Accept() {
					if _, g, err := readGreeting(c2, hello); err == nil {
						id := options(2).Self
						c.change(&id, g.Lane)
						_, _ = c2.Write(appendGreeting(nil, welcome, greeting{Identity: id, To: 1, Lane: g.Lane, Session: g.Session}))
					}
					defer c2.Close()
				}
			}()
			a.Connect(2, endpointOf(l))
			a.awaitLine(c.want)
			if events, _, _ := a.observed(); events != "" {
				t.Errorf("saw %s", events)
			}
		})
	}
}

func TestCancelledAttemptIsIgnored(t *testing.T) {
	l := New(options(1))
	for name, p := range map[string]*peer{
		"another attempt":  {links: l, phase: greeted, attempt: 4},
		"given up":         {links: l, phase: idle, attempt: 3},
		"the other's half": {links: l, phase: halfOpen, attempt: 3},
		"the other's link": {links: l, phase: established, attempt: 3},
	} {
		before := p.phase
		if p.endDial(3, newSession(l, Identity{}, 1)) || p.phase != before || p.session != nil {
			t.Errorf("%s: attempt 3 still counts", name)
		}
		if p.phase = dialing; p.attempt != 3 && p.startGreeting(3) {
			t.Errorf("%s: attempt 3 still says hello", name)
		}
	}
}
