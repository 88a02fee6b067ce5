package peerlink

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
)

// lateClock holds up the caller that sets the third timer of a duration, until long after that timer has fired.
type lateClock struct {
	clock.Clock
	duration time.Duration
	timers   atomic.Int32
}

func (c *lateClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	timer := c.Clock.AfterFunc(d, f)
	if d == c.duration && c.timers.Add(1) == 3 {
		time.Sleep(5 * d)
	}
	return timer
}

func TestPingsContinueAfterBeatThatStalled(t *testing.T) {
	a, _, _ := linked(t, func(o *Options) { o.Clock = &lateClock{Clock: o.Clock, duration: o.PingInterval} })
	end := time.Now().Add(20 * a.o.PingInterval)
	poll.NoError(t, func() error {
		return poll.Want(a.Echo(2).After(end), "got %v, want the answer to a later ping", a.Echo(2))
	})
}

// stuckClock never fires the timers of a duration, like a processor that marks for the garbage collector.
type stuckClock struct {
	clock.Clock
	duration time.Duration
}

func (c stuckClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	if d == c.duration {
		d = time.Hour
	}
	return c.Clock.AfterFunc(d, f)
}

func TestTrafficKeepsPingsGoingWhileTheirTimerIsStuck(t *testing.T) {
	a, b, _ := linked(t, func(o *Options) { o.Clock = stuckClock{o.Clock, o.PingInterval} })
	end := time.Now().Add(5 * a.o.PingInterval)
	poll.NoError(t, func() error {
		b.Send(1, Urgent, Members, []byte("traffic"))
		return poll.Want(a.Echo(2).After(end), "got %v, want the response to a later ping", a.Echo(2))
	})
}

func TestShortestTripIgnoresDelaysAndFollowsALongerPath(t *testing.T) {
	var p keepalive
	now := time.Unix(1000, 0)
	for _, step := range []struct {
		pings      int
		trip, want time.Duration
	}{{0, 0, 0}, {1, 10, 10}, {len(p.trips) - 1, 500, 10}, {1, 100, 100}} {
		for range step.pings {
			p.pongReceived(p.next(now), now.Add(step.trip))
		}
		if got := p.shortestTrip(); got != step.want {
			t.Errorf("after %d pings of %v: got %v, want %v", step.pings, step.trip, got, step.want)
		}
	}
}

func TestKeepaliveDetectsDeadLink(t *testing.T) {
	const dead = time.Second
	start := time.Unix(1000, 0)
	// A lane that is odd listens. A beat is 100 ms.
	for _, c := range []struct {
		name  string
		steps func(beat int) [lanes]uint64
		// answers tells whether the ping of a beat is answered at the next one.
		answers func(beat int) bool
		beats   int // until it is dead, 0: it lives
		why     string
	}{
		{name: "all is well", steps: func(b int) [lanes]uint64 { return [lanes]uint64{uint64(2*b + 1), uint64(2*b + 1)} },
			answers: func(int) bool { return true }},
		{name: "bulk is silent", steps: func(b int) [lanes]uint64 { return [lanes]uint64{uint64(2*b + 1), uint64(min(2*b, 9) + 1 | 1)} },
			answers: func(int) bool { return true }, beats: 15, why: "on the bulk lane for 1s"},
		{name: "urgent is silent", steps: func(b int) [lanes]uint64 { return [lanes]uint64{1, uint64(2*b + 1)} },
			answers: func(int) bool { return true }, beats: 11, why: "on the urgent lane for 1s"},
		{name: "bulk is busy, and so not listening", steps: func(b int) [lanes]uint64 { return [lanes]uint64{uint64(2*b + 1), 8} },
			answers: func(int) bool { return true }},
		{name: "it speaks but does not hear", steps: func(b int) [lanes]uint64 { return [lanes]uint64{uint64(2*b + 1), uint64(2*b + 1)} },
			answers: func(b int) bool { return b < 5 }, beats: 44, why: "no ping got a response for 4s"},
		{name: "it never answers", steps: func(b int) [lanes]uint64 { return [lanes]uint64{uint64(2*b + 1), uint64(2*b + 1)} },
			answers: func(int) bool { return false }, beats: 40, why: "no ping got a response for 4s"},
	} {
		var p keepalive
		p.start(start)
		died := 0
		var why error
		for b := 1; b <= 100 && why == nil; b++ {
			now := start.Add(time.Duration(b) * 100 * time.Millisecond)
			if c.answers(b-1) && b > 1 {
				p.pongReceived(uint64(b-1), now)
			}
			if why = p.check(now, c.steps(b), dead, 0); why != nil {
				died = b
				break
			}
			p.next(now)
		}
		if died != c.beats || why != nil && !strings.Contains(why.Error(), c.why) {
			t.Errorf("%s: dead at beat %d, %v; want beat %d, %s", c.name, died, why, c.beats, c.why)
		}
	}
}

func TestEchoIsTimeOfNewestAnsweredPing(t *testing.T) {
	var p keepalive
	at := func(ms int) time.Time { return time.Unix(1000, 0).Add(time.Duration(ms) * time.Millisecond) }
	p.start(at(0))
	if echo, _ := p.latest(); !echo.IsZero() {
		t.Errorf("an echo before there was an answer: %v", echo)
	}
	for i := range 1000 {
		p.next(at(i))
	}
	for _, c := range []struct {
		answer   uint64
		echo     time.Time
		describe string
	}{
		{1001, time.Time{}, "an answer to what was not asked"},
		{0, time.Time{}, "an answer to nothing"},
		{20, time.Time{}, "an answer to what is long forgotten"},
		{600, at(599), "an answer"},
		{500, at(599), "an answer that comes late"},
		{600, at(599), "an answer that comes twice"},
		{1000, at(999), "an answer to the last"},
	} {
		p.pongReceived(c.answer, at(1100))
		if echo, _ := p.latest(); !echo.Equal(c.echo) {
			t.Errorf("%s: echo %v, want %v", c.describe, echo, c.echo)
		}
	}
	if _, trip := p.latest(); trip != 101*time.Millisecond {
		t.Errorf("round trip %v", trip)
	}
}

func TestLinkOutlastsASlowCallOfStarted(t *testing.T) {
	var returned atomic.Int32
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		a.Send(2, Urgent, recordedKind, []byte("early"))
		b.awaitFrames("1:early")
		if got := returned.Load(); got != 0 {
			t.Errorf("got the frame after %d calls of Started had returned, want it before", got)
		}
		time.Sleep(6 * a.o.DeadAfter)
		if events, _, why := a.observed(); events != "up 2" || returned.Load() != 2 {
			t.Errorf("got the events %q (%v) and %d calls, want only up and 2", events, why, returned.Load())
		}
	}, func(o *Options) {
		o.Started = func(msg.NodeID) {
			time.Sleep(5 * time.Second)
			returned.Add(1)
		}
	})
}

func TestPatienceDelaysTheEndOfALinkWhosePeerIsStuck(t *testing.T) {
	const patience = time.Second / 2
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		goOn := b.blockHandler()
		defer goOn()
		a.Send(2, Urgent, blockedKind)
		began := time.Now()
		a.awaitEvents("up 2, down 2")
		if got, want := time.Since(began).Round(time.Second), msg.PongTimeouts*a.o.DeadAfter+pongsPatience*patience; got != want {
			t.Errorf("got the end of the link after %v, want %v", got, want)
		}
	}, func(o *Options) { o.Patience = func() time.Duration { return patience } })
}

func TestPatienceKeepsALinkWhosePongsAreLateButNotASilentOne(t *testing.T) {
	const patience, lateBeats = 4500 * time.Millisecond, 200 // as with 100,000 replicas; 20 s
	var p keepalive
	now := time.Unix(1000, 0)
	p.start(now)
	var steps [lanes]uint64
	for beat := range uint64(1000) {
		now, steps = now.Add(100*time.Millisecond), [lanes]uint64{2*beat + 1, 2*beat + 1}
		if number := p.next(now); number > lateBeats {
			p.pongReceived(number-lateBeats, now)
		}
		if err := p.check(now, steps, time.Second, patience); err != nil {
			t.Fatalf("got %q at beat %d, want the link to last", err, beat)
		}
	}
	if err := p.check(now.Add(time.Second+patience), steps, time.Second, patience); err == nil {
		t.Errorf("got no error after a silence of %v, want the end of the link", time.Second+patience)
	}
}

func TestNodeIsBehindOnlyWhileItsUrgentReaderIsBusy(t *testing.T) {
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		expect := func(when string, want bool) {
			time.Sleep(time.Second)
			if a.Behind() || b.Behind() != want {
				t.Errorf("%s: got the sender behind: %v, the receiver: %v, want false and %v", when, a.Behind(), b.Behind(), want)
			}
		}
		expect("at rest", false)
		goOn := b.blockHandler()
		a.Send(2, Urgent, blockedKind)
		expect("during a slow handler", true)
		goOn()
		expect("after it", false)
	})
}

func TestLinkEndsSoonerForSilenceThanForLatePongs(t *testing.T) {
	for name, c := range map[string]struct {
		sends [lanes]bool
		want  time.Duration
	}{
		"late pongs":         {[lanes]bool{Urgent: true, Bulk: true}, 4 * time.Second},
		"a silent bulk lane": {[lanes]bool{Urgent: true}, time.Second},
		"a silent peer":      {[lanes]bool{}, time.Second},
	} {
		var p keepalive
		began, steps, got := time.Now(), [lanes]uint64{1, 1}, time.Duration(0)
		p.start(began)
		for ; p.check(began.Add(got), steps, time.Second, 0) == nil; got += 100 * time.Millisecond {
			for l, sends := range c.sends {
				if sends {
					steps[l] += 2
				}
			}
		}
		if got != c.want {
			t.Errorf("%s: got the end of the link after %v, want %v", name, got, c.want)
		}
	}
}

// improvingClock fires each timer a little less late than the one before.
type improvingClock struct {
	clock.Clock
	timers atomic.Int64
}

func (c *improvingClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.Clock.AfterFunc(d+time.Millisecond-time.Duration(c.timers.Add(1)), f)
}

func TestJitterOfTimersDoesNotDelayTheEndOfALink(t *testing.T) {
	linkedInVirtualTime(t, func(t *testing.T, a, b *node, _ *tcpproxy.Proxy) {
		time.Sleep(time.Second)
		defer b.blockHandler()()
		a.Send(2, Urgent, blockedKind)
		time.Sleep(time.Second)
		time.Sleep(time.Until(a.Echo(2).Add(msg.PongTimeouts*msg.LinkTimeout + 2*time.Millisecond)))
		if got, _, _ := a.observed(); got != "up 2, down 2" {
			t.Errorf("got the events %q just after the deadline, want the end of the link", got)
		}
	}, func(o *Options) { o.Clock, o.PingInterval = &improvingClock{Clock: clock.System()}, msg.Tick })
}
