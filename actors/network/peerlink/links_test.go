package peerlink

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/tcpproxy"
)

// node is one end of a link, and records its events.
type node struct {
	*Links
	t        *testing.T
	listener net.Listener
	served   chan error
	log      *logtest.Buffer

	mu     sync.Mutex
	events []string // "up 2", "down 2"
	got    []string
	why    error
	// stop holds the handler of blockedKind until it is closed.
	stop chan struct{}
}

// hangTimeout is how long a test waits for something that must happen.
const hangTimeout = 30 * time.Second

func init() { poll.HangAfter = hangTimeout }

// Kinds of the tests.
const (
	recordedKind = Actor   // its payload is remembered
	droppedKind  = Files   // its payload is dropped
	blockedKind  = Leaders // its handler stops at node.stop
)

// options returns those of a node whose links outlast any stall of the machine.
func options(id msg.NodeID, changes ...func(*Options)) Options {
	o := Options{
		Self:         Identity{Cluster: "c", Directory: fmt.Sprintf("d%d", id), Incarnation: fmt.Sprintf("i%d", id), Node: id},
		Clock:        clock.System(),
		PingInterval: 10 * time.Millisecond,
		DeadAfter:    time.Minute,
	}
	for _, change := range changes {
		change(&o)
	}
	return o
}

// expires is for tests that wait until a silent link breaks, or until the node with the higher id dials.
func expires(o *Options) { o.DeadAfter = time.Second }

// start runs a node. Its goroutines are counted at the end of the test.
func start(t *testing.T, o Options) *node {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return startOn(t, o, listener)
}

func startOn(t *testing.T, o Options, listener net.Listener) *node {
	n := &node{t: t, listener: listener, served: make(chan error, 1), log: &logtest.Buffer{}, stop: make(chan struct{})}
	close(n.stop)
	o.Log = zerolog.New(n.log)
	if os.Getenv("LINK_LOG") != "" {
		o.Log = zerolog.New(io.MultiWriter(n.log, os.Stderr))
	}
	o.Self.Peer = endpointOf(listener)
	o.Up = func(id Identity) { n.note(fmt.Sprintf("up %d", id.Node), nil) }
	o.Down = func(id msg.NodeID, why error) { n.note(fmt.Sprintf("down %d", id), why) }
	n.Links = New(o)
	n.Handle(recordedKind, func(from msg.NodeID, p []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.got = append(n.got, fmt.Sprintf("%d:%s", from, p))
	})
	n.Handle(droppedKind, func(msg.NodeID, []byte) {})
	n.Handle(blockedKind, func(msg.NodeID, []byte) { <-n.blocked() })
	go func() { n.served <- n.Serve(listener) }()
	t.Cleanup(n.end)
	return n
}

// blockHandler makes the handler of blockedKind wait until the returned function is called.
func (n *node) blockHandler() (goOn func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	stop := make(chan struct{})
	n.stop = stop
	goOn = sync.OnceFunc(func() { close(stop) })
	n.t.Cleanup(goOn)
	return goOn
}

func (n *node) blocked() chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stop
}

func (n *node) note(event string, why error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, event)
	n.why = why
}

func (n *node) end() {
	n.Close()
	if err := <-n.served; err != nil {
		n.t.Errorf("serving: %v", err)
	}
	_ = n.listener.Close()
	n.served <- nil
}

func (n *node) endpoint() msg.Endpoint { return endpointOf(n.listener) }

func endpointOf(l net.Listener) msg.Endpoint {
	return msg.Endpoint{Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)}
}

func (n *node) observed() (events, got string, why error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.events, ", "), strings.Join(n.got, " "), n.why
}

// awaitEvents waits until the node's events are these.
func (n *node) awaitEvents(events string) {
	n.t.Helper()
	poll.NoError(n.t, func() error {
		now, _, why := n.observed()
		return poll.Want(now == events, "got the events %s (%v), want %s", now, why, events)
	})
}

func (n *node) awaitFrames(got string) {
	n.t.Helper()
	poll.NoError(n.t, func() error {
		_, now, _ := n.observed()
		return poll.Want(now == got, "got the frames %s, want %s", now, got)
	})
}

func (n *node) awaitLine(text string) {
	n.t.Helper()
	poll.NoError(n.t, func() error { return poll.Want(n.log.Count(text) > 0, "got the log %s, want %q in it", n.log, text) })
}

// noLeaks counts goroutines when everything else of the test has ended.
func noLeaks(t *testing.T) {
	before := runtime.NumGoroutine()
	t.Cleanup(func() {
		poll.NoError(t, func() error {
			now := runtime.NumGoroutine()
			if now <= before {
				return nil
			}
			stacks := make([]byte, 1<<20)
			return poll.Want(false, "got %v, want %s", string(stacks[:runtime.Stack(stacks, true)]), fmt.Sprintf("%d goroutines", before))
		})
	})
}

func TestThereIsOneLinkWhicheverSideConnects(t *testing.T) {
	for _, who := range []string{"lower", "higher", "both"} {
		t.Run(who, func(t *testing.T) {
			noLeaks(t)
			a, b := start(t, options(1)), start(t, options(2, expires))
			if who != "higher" {
				a.Connect(2, b.endpoint())
			}
			if who != "lower" {
				b.Connect(1, a.endpoint())
			}
			a.awaitEvents("up 2")
			b.awaitEvents("up 1")
			for lane := range Lane(lanes) {
				if !a.Send(2, lane, recordedKind, []byte("to "), nil, []byte("b")) || !b.Send(1, lane, recordedKind, []byte("to a")) {
					t.Error("a link that is up takes nothing")
				}
			}
			b.awaitFrames("1:to b 1:to b")
			a.awaitFrames("2:to a 2:to a")
			a.Disconnect(2)
			a.awaitEvents("up 2, down 2")
			if a.Send(2, Bulk, recordedKind) || !a.Echo(2).IsZero() {
				t.Error("a link that was ended still takes frames, or has an echo")
			}
		})
	}
}

func TestFramesKeepTheirOrderAndContent(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	var mu sync.Mutex
	var got [][]byte
	b.Handle(Raft, func(_ msg.NodeID, p []byte) {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, p)
	})
	a.Connect(2, b.endpoint())
	a.awaitEvents("up 2")
	var want [][]byte
	for i := range 2000 {
		// The sizes cover empty payloads, copied ones, gathered ones, and those that need several writes.
		size := []int{0, 1, 100, 1000, 1025, 5000, 70_000, 3 << 20}[i%8]
		if i > 16 && size > 1<<20 {
			size = 2000
		}
		p := bytes.Repeat([]byte{byte(i), byte(i >> 8), 7}, size/3+1)
		want = append(want, p)
		poll.Until(t, "room in the queue", func() bool {
			return a.Send(2, Bulk, Raft, p[:len(p)/3], p[len(p)/3:len(p)/2], p[len(p)/2:])
		})
	}
	poll.NoError(t, func() error {
		mu.Lock()
		defer mu.Unlock()
		return poll.Want(len(got) == len(want), "got %v, want all frames", len(got))
	})
	for i := range want {
		if !bytes.Equal(got[i], want[i]) {
			t.Fatalf("frame %d of %d bytes came as %d others", i, len(want[i]), len(got[i]))
		}
	}
	if q := a.Peers()[0].Queued; q[Bulk] != 0 {
		poll.Until(t, "an empty queue", func() bool { return a.Peers()[0].Queued[Bulk] == 0 })
	}
}

func TestTimeoutsAreThoseThatLeasesRelyOn(t *testing.T) {
	l := New(Options{})
	defer l.Close()
	if l.o.PingInterval != msg.Tick || l.o.DeadAfter != msg.LinkTimeout {
		t.Errorf("got pings every %v and a timeout of %v, want %v and %v", l.o.PingInterval, l.o.DeadAfter, msg.Tick, msg.LinkTimeout)
	}
}

func TestEchoAdvancesWithAnsweredPings(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	before := time.Now()
	a.Connect(2, b.endpoint())
	a.awaitEvents("up 2")
	for _, n := range []struct {
		*node
		other msg.NodeID
	}{{a, 2}, {b, 1}} {
		poll.Until(t, "an echo", func() bool { return n.Echo(n.other).After(before) })
		first := n.Echo(n.other)
		poll.Until(t, "the next echo", func() bool { return n.Echo(n.other).After(first) })
		if age := time.Since(n.Echo(n.other)); age < 0 {
			t.Errorf("an echo of the future: %v", age)
		}
	}
	st := a.Peers()[0]
	if st.Node != 2 || !st.Up || st.RoundTrip <= 0 || st.RoundTrip > time.Since(before) || st.Since.Before(before) {
		t.Errorf("status %+v", st)
	}
}

// Both sides log the reason, once.
func TestHelloWithWrongIdentityIsRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(o *Options)
		want   string
	}{
		{"another cluster", func(o *Options) { o.Self.Cluster = "x" }, `this node belongs to cluster \"c\", not to \"x\"`},
		{"the same node id", func(o *Options) { o.Self.Node = 2 }, "this is node 2, too: the same node id was started twice"},
		{"itself", func(o *Options) { o.Self = Identity{Cluster: "c", Node: 2, Incarnation: "i2"} }, "dialed by itself"},
		{"not admitted", func(o *Options) { o.Self.Directory = "bad" }, "directory bad is not this node's"},
	} {
		t.Run(c.name, func(t *testing.T) {
			noLeaks(t)
			ob := options(2)
			ob.Admit = func(id Identity) error {
				if id.Directory == "bad" {
					return errors.New("directory bad is not this node's")
				}
				return nil
			}
			b := start(t, ob)
			oa := options(1)
			c.change(&oa)
			a := start(t, oa)
			to := msg.NodeID(2)
			if oa.Self.Node == 2 {
				to = 3 // whom it believes to be there
			}
			a.Connect(to, b.endpoint())
			for _, n := range []*node{a, b} {
				n.awaitLine(c.want)
			}
			// It is logged once, however often it is tried.
			poll.Until(t, "more attempts", func() bool { return a.sessions.Load() > 3 })
			if n, m := a.log.Count(c.want), b.log.Count(c.want); n != 1 || m != 1 {
				t.Errorf("logged %d times by who dials, %d times by who refuses", n, m)
			}
			if events, _, _ := b.observed(); events != "" {
				t.Errorf("the one that refuses has seen %s", events)
			}
		})
	}
}

func TestHelloToWrongNodeIsRefused(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	a.Connect(3, b.endpoint())
	poll.Until(t, "a line about it", func() bool { return a.log.Count("this is node 2, not 3") == 1 })
}

func TestLinkWaitsUntilClusterIsSet(t *testing.T) {
	noLeaks(t)
	ob := options(2)
	ob.Self.Cluster = ""
	a, b := start(t, options(1)), start(t, ob)
	a.Connect(2, b.endpoint())
	poll.Until(t, "attempts", func() bool { return a.sessions.Load() > 2 })
	if a.log.Count("warn")+b.log.Count("warn") != 0 {
		t.Error("it is a matter of a moment, and a warning was logged")
	}
	b.SetCluster("c")
	a.awaitEvents("up 2")
	b.awaitEvents("up 1")
}

func TestRestartedNodeReplacesLink(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	p := tcpproxy.Start(t, b.listener.Addr().String())
	a.Connect(2, endpointOf(p.Listener))
	a.awaitEvents("up 2")
	// Node 2 dies without a sound, and is started again elsewhere.
	p.Dead.Store(true)
	p.Forth.Cut.Store(true)
	p.Back.Cut.Store(true)
	b.Close()
	o := options(2, expires)
	o.Self.Incarnation = "i2 again"
	again := start(t, o)
	again.Connect(1, a.endpoint())
	again.awaitEvents("up 1")
	a.awaitEvents("up 2, down 2, up 2")
	if a.log.Count("the node was started again") != 1 {
		t.Errorf("log: %s", a.log.String())
	}
}

func TestSecondDirectoryWithSameNodeIDIsRefused(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	a.Connect(2, b.endpoint())
	a.awaitEvents("up 2")
	o := options(2, expires)
	o.Self.Incarnation, o.Self.Directory = "other", "other"
	twin := start(t, o)
	twin.Connect(1, a.endpoint())
	poll.Until(t, "a line about it", func() bool { return twin.log.Count("was the same node id started twice?") == 1 })
	a.awaitEvents("up 2")
}

func TestBrokenLinkIsRedialed(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2))
	p := tcpproxy.Start(t, b.listener.Addr().String())
	a.Connect(2, endpointOf(p.Listener))
	a.awaitEvents("up 2")
	b.awaitEvents("up 1")
	if wait := a.find(2).newBackoff().wait(); wait != 0 {
		t.Errorf("a broken link is dialed again after %v, want at once", wait)
	}
	p.Reset()
	a.awaitEvents("up 2, down 2, up 2")
	b.awaitEvents("up 1, down 1, up 1")
	a.Send(2, Urgent, recordedKind, []byte("x"))
	b.awaitFrames("1:x")
}

func TestHigherNodeDialsIfLowerCannot(t *testing.T) {
	noLeaks(t)
	a, b := start(t, options(1)), start(t, options(2, expires))
	nowhere, err := net.Listen("tcp", ports.Free(t, 1)[0])
	if err != nil {
		t.Fatal(err)
	}
	at := endpointOf(nowhere)
	_ = nowhere.Close()
	a.Connect(2, at)
	b.Connect(1, a.endpoint())
	a.awaitEvents("up 2")
	b.awaitEvents("up 1")
	a.Connect(2, b.endpoint())
	if events, _, _ := a.observed(); events != "up 2" {
		t.Errorf("a new address broke the link: %s", events)
	}
}
