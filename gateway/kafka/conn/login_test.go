package conn

import (
	"net"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/unverified"
)

// startSecure starts a server whose clients must log in, at most max at a time, and another listener on which they need not.
// Each client of the first connects with the function that it returns.
func startSecure(t *testing.T, max int, change ...func(*Options)) (env *testEnv, dial func() *client) {
	t.Helper()
	logins := Logins{Timeout: time.Minute, MaxBytes: func(string) int { return 100 }, Connections: unverified.New(max, max)}
	env = startServer(t, append(change, func(o *Options) { o.Logins = logins })...)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = env.Serve(l, Listener{Name: "secure", Login: true}) }()
	secure := *env
	secure.addr = l.Addr().String()
	return env, func() *client { return secure.dial(t) }
}

func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	_, dial := startSecure(t, 3)
	all := []*client{dial(), dial(), dial(), dial(), dial()}
	all[0].expectClosed()
	all[1].expectClosed()
	all[4].roundTrip()
}

func TestFullServerClosesConnectionsWithoutLoginFirst(t *testing.T) {
	env, dial := startSecure(t, 10, func(o *Options) { o.MaxConnections = func() (int, int) { return 2, 10 } })
	silent, other := dial(), dial()
	other.roundTrip() // both are accepted
	env.dial(t).roundTrip()
	silent.expectClosed()
}

func TestLoginHasADeadline(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	// The server may still be ending a write when the clock advances.
	env, dial := startSecure(t, 10, func(o *Options) { o.Clock, o.StallTimeout = virtual, time.Hour })
	silent, verified := dial(), dial()
	verified.roundTrip()
	for _, c := range env.Connections() {
		if c.RemoteAddr().String() == verified.LocalAddr().String() {
			c.Verified()
		}
	}
	virtual.Advance(2 * time.Minute)
	silent.expectClosed()
	verified.roundTrip()
}

func TestFramesAreSmallBeforeTheLogin(t *testing.T) {
	env, dial := startSecure(t, 10)
	before, without := dial(), env.dial(t)
	for _, c := range []*client{before, without} {
		request := append(newRequest(apiVersionsKey, 1), make([]byte, 100)...)
		if _, err := c.Write(append([]byte{0, 0, 0, byte(len(request))}, request...)); err != nil {
			t.Fatal(err)
		}
	}
	before.expectClosed()
	without.receive()
}
