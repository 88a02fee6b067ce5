package bus

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/tcpproxy"
)

func TestRestartedNodeIsHeardAgain(t *testing.T) {
	t.Parallel()
	buses := join(t, 3)
	a, b, c := buses[0], buses[1], buses[2]
	address := c.RoutesAddress()
	c.Close()
	poll.NoError(t, doesNotHear(a, c))
	poll.NoError(t, doesNotHear(b, c))
	if !a.Heard(2) || !b.Heard(1) {
		t.Error("the survivors lost each other")
	}
	o := node(3)
	o.Routes = address
	c = start(t, o)
	poll.NoError(t, hears(a, c))
	poll.NoError(t, hears(c, b))
}

func TestNodeIsNotHeardBeforeAnnounce(t *testing.T) {
	t.Parallel()
	a := start(t, node(1))
	b, err := Start(node(2))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	peer(t, a, b.RoutesAddress())
	poll.Until(t, "one node is heard", func() bool { return b.Stats().Heard == 1 })
	if a.Stats().Heard != 0 {
		t.Error("it is heard")
	}
	b.Announce()
	b.Announce()
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
}

// pair starts two nodes whose only wire is a proxy in front of the second.
func pair(t *testing.T) (a, b *Bus, wire *tcpproxy.Proxy) {
	t.Helper()
	second := node(2)
	b = start(t, second)
	wire = tcpproxy.Start(t, b.RoutesAddress())
	a = start(t, node(1))
	peer(t, a, wire.Address())
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
	return a, b, wire
}

func TestRouteRecoversAfterCut(t *testing.T) {
	t.Parallel()
	a, b, wire := pair(t)
	box := listen(t, b, "troupe.news.y")
	reaches(t, a, box, "troupe.news.y")
	wire.Dead.Store(true)
	wire.Reset()
	poll.NoError(t, doesNotHear(a, b))
	poll.NoError(t, doesNotHear(b, a))
	publish(t, a, "troupe.news.y", "into the void")
	wire.Dead.Store(false)
	wire.Reset()
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
	publish(t, a, "troupe.news.y", "back")
	got := box.next(t)
	for isProbe(got) {
		got = box.next(t)
	}
	if got != "troupe.news.y back" {
		t.Errorf("heard %q", got)
	}
}

// The first node receives nothing. The second one still does, and learns from the first one's beats that it is not
// heard.
func TestOneWaySilenceCountsForBothSides(t *testing.T) {
	t.Parallel()
	a, b, wire := pair(t)
	wire.Back.Mute.Store(true)
	poll.NoError(t, doesNotHear(a, b))
	poll.NoError(t, doesNotHear(b, a))
	wire.Back.Mute.Store(false)
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
}

func TestRouteNeedsSecretAndCluster(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name   string
		change func(o *Options)
		says   string
	}{
		{"another secret", func(o *Options) { o.Secret = "guessed" }, "authentication error"},
		{"another cluster", func(o *Options) { o.Cluster = "garden" }, "does not match"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var log logtest.Buffer
			home := node(1)
			home.Log = zerolog.New(&log)
			a := start(t, home)
			o := node(2)
			c.change(&o)
			b := start(t, o)
			box := listen(t, a, "troupe.news.y")
			peer(t, b, a.RoutesAddress())
			poll.NoError(t, func() error { return poll.Want(log.Count(c.says) > 0, "got the log %s, want %q in it", &log, c.says) })
			publish(t, b, "troupe.news.y", "let me in")
			publish(t, a, "troupe.news.y", "nobody there")
			if got := box.next(t); got != "troupe.news.y nobody there" {
				t.Errorf("heard %q", got)
			}
			if a.Stats().Routes != 0 || a.Heard(2) || b.Heard(1) {
				t.Error("a route is up")
			}
			// The dialing node has a route for a moment, until the other one refuses it. It tries again every second.
			poll.Until(t, "no routes", func() bool { return b.Stats().Routes == 0 })
		})
	}
}

// The first and the third node only know the second one. The first learns of the third from gossip and dials its
// advertised address, which is a proxy. Nobody could dial the first.
func TestAdvertisedAddressIsDialed(t *testing.T) {
	t.Parallel()
	b := start(t, node(2))
	first := node(1)
	first.RoutesAdvertise = "127.0.0.1:1"
	a := start(t, first)
	peer(t, a, b.RoutesAddress())
	poll.NoError(t, hears(a, b))
	third := node(3)
	third.Routes = ports.Free(t, 1)[0]
	proxy := tcpproxy.Start(t, third.Routes)
	third.RoutesAdvertise = proxy.Address()
	c := start(t, third)
	peer(t, c, b.RoutesAddress())
	poll.NoError(t, hears(a, c))
	poll.NoError(t, hears(c, a))
	if proxy.Accepted.Load() == 0 {
		t.Error("nobody came through the advertised address")
	}
}

func TestPeersCanBeAddedAndRemoved(t *testing.T) {
	t.Parallel()
	a, b, c := start(t, node(1)), start(t, node(2)), start(t, node(3))
	box := listen(t, a, "troupe.news.y")
	peer(t, a, b.RoutesAddress(), a.RoutesAddress(), b.RoutesAddress())
	poll.NoError(t, hears(a, b))
	peer(t, a, b.RoutesAddress(), c.RoutesAddress())
	poll.NoError(t, hears(a, c))
	poll.NoError(t, hears(c, b))
	if !a.Heard(2) {
		t.Error("a new peer broke the route to the old one")
	}
	publish(t, a, "troupe.news.y", "still here")
	if got := box.next(t); got != "troupe.news.y still here" {
		t.Errorf("heard %q", got)
	}
	peer(t, a)
	poll.Until(t, "no routes", func() bool { return a.Stats().Routes == 0 })
	poll.NoError(t, doesNotHear(a, b))
	if err := a.SetPeers([]string{"nowhere"}); err == nil {
		t.Error("an address without a port was taken")
	}
	peer(t, a, c.RoutesAddress())
	poll.NoError(t, hears(a, c))
}

// The other node only dials if there is no route a second later.
func TestNodeWithLowerAddressDialsFirst(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1e9, 0))
	o := node(1)
	o.Clock, o.RoutesAdvertise = virtual, "127.0.0.1:5"
	b := start(t, o)
	dials := func(want ...string) {
		t.Helper()
		if b.peersMu.Lock(); !slices.Equal(b.peers.dialed, want) {
			t.Errorf("it dials %v, want %v", b.peers.dialed, want)
		}
		b.peersMu.Unlock()
	}
	peer(t, b, "127.0.0.1:7", "127.0.0.1:3", o.RoutesAdvertise, "127.0.0.1:7")
	dials("127.0.0.1:7")
	virtual.Advance(remainingDelay)
	dials("127.0.0.1:3", "127.0.0.1:7")
	peer(t, b, "127.0.0.1:3", "127.0.0.1:4")
	dials("127.0.0.1:3")
	b.Close()
	virtual.Advance(remainingDelay)
	dials()
	if _, waits := virtual.Next(); waits {
		t.Error("a closed bus still waits for something")
	}
}

func TestPatientRouteOutlastsMissingPongs(t *testing.T) {
	t.Parallel()
	a, b := start(t, node(1)), start(t, node(2))
	if err := errors.Join(a.SetPatience(time.Hour), b.SetPatience(time.Hour)); err != nil {
		t.Fatal(err)
	}
	wire := tcpproxy.Start(t, b.RoutesAddress())
	peer(t, a, wire.Address())
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
	wire.Back.Mute.Store(true)
	time.Sleep((routePingsOut + 3) * routePing)
	if got := a.Stats().Routes; got == 0 {
		t.Errorf("got %d routes, want the one from before the silence", got)
	}
}
