package access

import (
	"crypto/rand"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/ports"
)

// eagerClient is a clock that lets a client log in as soon as a timer is set while the listener is open.
type eagerClient struct {
	clock.Clock
	address   string
	connected atomic.Bool
	err       error
}

func (e *eagerClient) AfterFunc(d time.Duration, f func()) clock.Timer {
	if e.connected.CompareAndSwap(false, true) {
		if probe, err := net.Dial("tcp", e.address); err != nil {
			e.connected.Store(false)
		} else {
			_ = probe.Close()
			var conn *nats.Conn
			if conn, e.err = nats.Connect(e.address, nats.NoReconnect(), nats.Timeout(30*time.Second)); e.err == nil {
				conn.Close()
			}
		}
	}
	return e.Clock.AfterFunc(d, f)
}

// After a restart, clients come back before the node has finished opening the API.
func TestClientsLogInWhileAPIIsBeingOpened(t *testing.T) {
	system, log := clock.System(), zerolog.Nop()
	node, err := bus.Start(bus.Options{Node: 1, Cluster: "c", Clock: system, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	authority, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: system, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	client := &eagerClient{Clock: system, address: ports.Free(t, 1)[0]}
	a, err := Open(Options{
		Node: 1, Clients: client.address, Anonymous: true, Authority: authority, Dial: node.InProcessConn, Token: bus.RelayToken,
		Image: metadatatest.New(t).Image, Published: func(done func()) { done() }, Clock: client, Log: log, Random: rand.Reader,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	if !client.connected.Load() || client.err != nil {
		t.Errorf("a client connected: %v, with the error %v, want a login while the API was opened", client.connected.Load(), client.err)
	}
}

func TestDepartedUsersAreForgottenWithoutAFlush(t *testing.T) {
	now := clock.NewVirtual(time.Unix(1e9, 0))
	stays, left := &account{clients: 1}, &account{unused: now.Now()}
	a := &API{o: Options{Clock: now}, accounts: map[accountKey]*account{}, listed: []*account{left, stays}}
	for name, acc := range map[string]*account{"stays": stays, "left": left} {
		acc.opened, acc.listed = make(chan struct{}), true
		close(acc.opened)
		a.accounts[accountKey{principal: auth.User(name)}] = acc
	}
	now.Advance(unusedTimeout)
	a.closeUnused()
	if len(a.listed) != 1 || a.listed[0] != stays {
		t.Errorf("got %d accounts that flush waits for, want only the one with a client", len(a.listed))
	}
}

// nats.go stops reconnecting after two authorization violations.
func TestOnlyWrongCredentialsAreAnAuthorizationViolation(t *testing.T) {
	system, log := clock.System(), zerolog.Nop()
	node, err := bus.Start(bus.Options{Node: 1, Cluster: "c", Clock: system, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	authority, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: system, Log: log,
		Static: map[string]string{"sasl.oauthbearer.jwks.endpoint.url": "file://" + t.TempDir() + "/missing.json"}})
	if err != nil {
		t.Fatal(err)
	}
	address := ports.Free(t, 1)[0]
	a, err := Open(Options{
		Node: 1, Clients: address, Authority: authority, Dial: node.InProcessConn, Token: bus.RelayToken,
		Image: metadatatest.New(t).Image, Published: func(done func()) { done() }, Clock: system, Log: log, Random: rand.Reader,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	for _, tt := range []struct {
		name, token string
		violation   bool
	}{{"no credentials", "", true}, {"a malformed token", "!", true}, {"a token whose provider is down", "e30.e30.c2ln", false}} {
		conn, err := nats.Connect(address, nats.NoReconnect(), nats.Timeout(30*time.Second), nats.Token(tt.token))
		conn.Close()
		if err == nil || errors.Is(err, nats.ErrAuthorization) != tt.violation {
			t.Errorf("%s: got %v, want an error that is an authorization violation: %v", tt.name, err, tt.violation)
		}
	}
}
