package kafka

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/test/poll"
)

// startSecure starts a server with a listener on which clients log in. admin is a static user, and ann and bob have SCRAM
// credentials. All passwords are "secret".
func (env *testEnv) startSecure(k clock.Clock, configs map[string]string) (s *Server, authority *auth.Authority, addr string) {
	env.Helper()
	for user, m := range map[string]msg.ScramMechanism{"ann": msg.ScramSHA256, "bob": msg.ScramSHA512} {
		c, err := auth.NewCredential(user, "secret", m)
		if err != nil {
			env.Fatal(err)
		}
		env.apply(metadata.UserCredentialSet{ScramCredential: c})
	}
	static := map[string]string{
		"listener.name.secure.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";`,
		"connection.failed.authentication.delay.ms":   "1",
	}
	for k, v := range configs {
		static[k] = v
	}
	authority, err := auth.New(auth.Options{Image: env.Image, Static: static, Clock: k})
	if err != nil {
		env.Fatal(err)
	}
	s, _ = env.startServer(func(o *Options) { o.Authority, o.Static, o.Clock = authority, static, k })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		env.Fatal(err)
	}
	go func() { _ = s.Serve(l, conn.Listener{Name: "SECURE", Login: true}) }()
	return s, authority, l.Addr().String()
}

func TestClientsLogInWithEachMechanism(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	for name, test := range map[string]struct {
		mechanism sasl.Mechanism
		refused   bool
	}{
		"PLAIN, static user":           {mechanism: plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()},
		"PLAIN, stored user":           {mechanism: plain.Auth{User: "ann", Pass: "secret"}.AsMechanism()},
		"PLAIN, wrong password":        {plain.Auth{User: "admin", Pass: "wrong"}.AsMechanism(), true},
		"PLAIN, unknown user":          {plain.Auth{User: "eve", Pass: "secret"}.AsMechanism(), true},
		"SCRAM-SHA-256":                {mechanism: scram.Auth{User: "ann", Pass: "secret"}.AsSha256Mechanism()},
		"SCRAM-SHA-512":                {mechanism: scram.Auth{User: "bob", Pass: "secret"}.AsSha512Mechanism()},
		"SCRAM, wrong password":        {scram.Auth{User: "bob", Pass: "wrong"}.AsSha512Mechanism(), true},
		"SCRAM, unknown user":          {scram.Auth{User: "eve", Pass: "secret"}.AsSha512Mechanism(), true},
		"SCRAM, another mechanism's":   {scram.Auth{User: "bob", Pass: "secret"}.AsSha256Mechanism(), true},
		"SCRAM, unknown token":         {scram.Auth{User: "id", Pass: "secret", IsToken: true}.AsSha512Mechanism(), true},
		"PLAIN, on behalf of somebody": {plain.Auth{Zid: "ann", User: "admin", Pass: "secret"}.AsMechanism(), true},
	} {
		t.Run(name, func(t *testing.T) {
			client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.SASL(test.mechanism))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
			defer cancel()
			if err = client.Ping(ctx); (err != nil) != test.refused || test.refused && !errors.Is(err, kerr.SaslAuthenticationFailed) {
				t.Fatalf("got error %v, want a refused login: %v", err, test.refused)
			}
		})
	}
}

func newHandshake(version int16, mechanism string) *kmsg.SASLHandshakeRequest {
	return &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
}

func newToken(text string) *kmsg.SASLAuthenticateRequest {
	return &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte(text)}
}

func TestRequestsBeforeTheLoginCloseTheConnection(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	for name, requests := range map[string][]kmsg.Request{
		"before the handshake":        {kmsg.NewPtrMetadataRequest()},
		"a token without a handshake": {newToken("\x00admin\x00secret")},
		"during the login":            {newHandshake(1, "PLAIN"), newAPIVersionsRequest(3)},
		"a frame that is too large":   {&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: string(make([]byte, maxLoginBytes))}},
	} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, addr)
			for _, r := range requests[:len(requests)-1] {
				c.send(r)
				c.receive()
			}
			c.send(requests[len(requests)-1])
			c.expectClosed()
		})
	}
}

func TestHandshakeListsEnabledMechanisms(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), map[string]string{"listener.name.secure.sasl.enabled.mechanisms": "PLAIN"})
	c := dial(t, addr)
	resp := roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "SCRAM-SHA-256"))
	if resp.ErrorCode != kerr.UnsupportedSaslMechanism.Code || !slices.Equal(resp.SupportedMechanisms, []string{"PLAIN"}) {
		t.Fatalf("got %+v, want error 33 and the mechanism PLAIN", resp)
	}
	c.expectClosed()
}

func TestLoginExpiresUnlessItIsRepeated(t *testing.T) {
	env := newTestEnv(t)
	time := clock.NewVirtual(time.Now())
	_, _, addr := env.startSecure(time, map[string]string{"connections.max.reauth.ms": "300"})
	c := dial(t, addr)
	login := func() {
		t.Helper()
		if resp := roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN")); resp.ErrorCode != 0 {
			t.Fatalf("the handshake failed with error %d", resp.ErrorCode)
		}
		if resp := roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken("\x00admin\x00secret")); resp.ErrorCode != 0 ||
			resp.SessionLifetimeMillis != 300 {
			t.Fatalf("got %+v, want a lifetime of 300 ms", resp)
		}
	}
	login()
	time.Advance(300e6)
	login()
	time.Advance(300e6)
	c.send(newAPIVersionsRequest(3))
	c.expectClosed()
}

func TestAWaitingFetchEndsWithItsSession(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	virtual := clock.NewVirtual(time.Now())
	_, _, addr := env.startSecure(virtual, map[string]string{"connections.max.reauth.ms": "300"})
	c := dial(t, addr)
	roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
	roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken("\x00admin\x00secret"))
	req := newFetchRequest(13, "topic", 0, 0)
	req.MaxWaitMillis = 60_000
	c.send(req)
	poll.Until(t, "the waiter", func() bool { return p.waiterCount() == 1 })
	virtual.Advance(300 * time.Millisecond)
	c.receive()
}

func TestDeletedUserIsDisconnected(t *testing.T) {
	env := newTestEnv(t)
	_, authority, addr := env.startSecure(clock.System(), nil)
	ann, admin := dial(t, addr), dial(t, addr)
	for c, token := range map[*client]string{ann: "\x00ann\x00secret", admin: "\x00admin\x00secret"} {
		roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
		if resp := roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken(token)); resp.ErrorCode != 0 {
			t.Fatalf("the login failed with error %d", resp.ErrorCode)
		}
	}
	env.apply(metadata.UserCredentialRemoved{User: "ann", Mechanism: msg.ScramSHA256})
	authority.Apply(env.Image())
	ann.expectClosed()
	roundTrip[*kmsg.ApiVersionsResponse](admin, newAPIVersionsRequest(3))
}

// Clients of the first version of SaslHandshake send their messages without headers.
func TestFirstHandshakeVersionTakesRawMessages(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	c := dial(t, addr)
	roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(0, "PLAIN"))
	token := "\x00admin\x00secret"
	if _, err := c.Write(append([]byte{0, 0, 0, byte(len(token))}, token...)); err != nil {
		t.Fatal(err)
	}
	answer := make([]byte, 4)
	if _, err := io.ReadFull(c, answer); err != nil || string(answer) != "\x00\x00\x00\x00" {
		t.Fatalf("got %x (%v), want an empty message", answer, err)
	}
	roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(3))
}

func TestOversizedCredentialsGetAnError(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	for version := range int16(3) {
		c := dial(t, addr)
		roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
		resp := roundTrip[*kmsg.SASLAuthenticateResponse](c,
			&kmsg.SASLAuthenticateRequest{Version: version, SASLAuthBytes: make([]byte, 2*maxLoginBytes)})
		if resp.ErrorCode != saslFailed || !strings.Contains(*resp.ErrorMessage, "sasl.server.max.receive.size") {
			t.Errorf("version %d: got %+v, want error %d that names the limit", version, resp, saslFailed)
		}
		c.expectClosed()
	}
}

func TestUserWhoIsDeletedDuringSCRAMIsRejected(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	exchange, first, err := scram.Auth{User: "ann", Pass: "secret"}.AsSha256Mechanism().Authenticate(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	c := dial(t, addr)
	roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "SCRAM-SHA-256"))
	_, final, err := exchange.Challenge(roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken(string(first))).SASLAuthBytes)
	if err != nil {
		t.Fatal(err)
	}
	env.apply(metadata.UserCredentialRemoved{User: "ann", Mechanism: msg.ScramSHA256})
	if got := roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken(string(final))).ErrorCode; got != saslFailed {
		t.Errorf("got error %d, want %d", got, saslFailed)
	}
}

// Its connection stays open for up to recheckAfter.
func TestDeletedUserGetsNoDelegationToken(t *testing.T) {
	env := newTestEnv(t)
	_, _, addr := env.startSecure(clock.System(), nil)
	c := dial(t, addr)
	roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
	roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken("\x00ann\x00secret"))
	env.apply(metadata.UserCredentialRemoved{User: "ann", Mechanism: msg.ScramSHA256})
	resp := roundTrip[*kmsg.CreateDelegationTokenResponse](c, &kmsg.CreateDelegationTokenRequest{Version: 3})
	if want := kerr.DelegationTokenRequestNotAllowed.Code; resp.ErrorCode != want {
		t.Errorf("got error %d, want %d", resp.ErrorCode, want)
	}
}
