package conn

import (
	"math"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/test/poll"
)

func TestIdleConnectionsUseLittleMemory(t *testing.T) {
	env := startServer(t)
	const n = 500
	memory := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapInuse + m.StackInuse)
	}
	var clients [n]net.Conn
	before := memory()
	for i := range clients {
		c := env.dial(t)
		c.roundTrip()
		clients[i] = c.Conn
	}
	if each := (memory() - before) / n; each > 20<<10 {
		t.Errorf("an idle connection takes %d bytes, want at most 20 KiB", each)
	}
	if got := len(env.Connections()); got != n {
		t.Errorf("%d connections are counted, want %d", got, n)
	}
}

func TestConnectionLimits(t *testing.T) {
	for name, limits := range map[string][2]int{"of all": {3, math.MaxInt}, "of one address": {math.MaxInt, 3}} {
		t.Run(name, func(t *testing.T) {
			env := startServer(t, func(o *Options) { o.MaxConnections = func() (all, perIP int) { return limits[0], limits[1] } })
			var last *client
			for range 3 {
				last = env.dial(t)
				last.roundTrip()
			}
			env.dial(t).expectClosed()
			last.Close()
			poll.Until(t, "the connection to be removed", func() bool { return len(env.Connections()) == 2 })
			env.dial(t).roundTrip()
		})
	}
}

// waitForWrites waits until no write is in progress: the server may still record one that its client has read
// already.
func (env *testEnv) waitForWrites(t *testing.T) {
	poll.Until(t, "the server's side of the write", func() bool {
		for _, c := range env.Connections() {
			if c.writeStall.since.Load() != 0 {
				return false
			}
		}
		return true
	})
}

func TestIdleAndStalledConnectionsAreClosed(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	env := startServer(t, func(o *Options) { o.Clock = virtual })
	idle, busy, stuck := env.dial(t), env.dial(t), env.dial(t)
	for _, c := range []*client{idle, busy, stuck} {
		c.roundTrip()
	}
	if _, err := stuck.Write(append([]byte{0, 0, 0, 100}, newRequest(apiVersionsKey, 2)...)); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the server to read half a frame", func() bool {
		for _, c := range env.Connections() {
			if c.readStall.since.Load() != 0 {
				return true
			}
		}
		return false
	})
	for range 11 { // the stalled one is closed within the first minute, the idle one after the tenth
		env.waitForWrites(t)
		virtual.Advance(time.Minute)
		busy.roundTrip()
		stuck.expectClosed()
	}
	idle.expectClosed()
}

// A client may send slowly, but not while others wait for the budget that its frame takes.
func TestSlowFrameIsClosedWhileOthersWaitForBudget(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	env := startServer(t, func(o *Options) { o.Clock, o.Requests = virtual, budget.New(2<<20) })
	overdraft := env.Requests.For(auth.User("ann"))
	overdraft.Grow(nil, 4<<20)
	defer overdraft.Release()
	slow := env.dial(t)
	poll.Until(t, "the connection", func() bool { return len(env.Connections()) == 1 })
	reading := &env.Connections()[0].readStall.since
	trickle := func(b ...byte) {
		_, _ = slow.Write(b)
		poll.Until(t, "the server to read it", func() bool {
			return reading.Load() == virtual.Now().UnixNano() || len(env.Connections()) == 1
		})
		virtual.Advance(20 * time.Second)
	}
	other := env.dial(t)
	other.roundTrip()
	env.waitForWrites(t)
	trickle(append([]byte{0, 0x10, 0, 0}, newRequest(produceKey, 1)...)...) // 1 MiB
	for range 5 {
		trickle(0)
	}
	if n := len(env.Connections()); n != 2 {
		t.Fatalf("%d connections, want 2: nobody else waits", n)
	}
	for { // light requests have memory of their own
		light := env.Requests.For(auth.Anonymous)
		if !light.GrowAtOnce(1 << 10) {
			break
		}
		defer light.Release()
	}
	other.send(apiVersionsKey)
	poll.Until(t, "the other client to wait for budget", func() bool { return env.Requests.Waiting() > 0 })
	trickle(0)
	other.receive()
}
