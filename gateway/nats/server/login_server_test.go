package server

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/poll"
)

// loginServer starts a server that lets in every user whose password is the same as the name, into an account of that name.
func loginServer(t *testing.T, change func(*LoginOptions)) *LoginServer {
	t.Helper()
	o := LoginOptions{Node: 1, Clients: "127.0.0.1:0", WebSocket: "127.0.0.1:0", Clock: clock.System(), Log: zerolog.Nop()}
	o.Login = func(q *Login) (Admission, error) {
		if q.User == "" || q.Password != q.User {
			return Admission{}, errors.New("wrong password")
		}
		return Admission{Account: q.User, Left: func() {}}, nil
	}
	if change != nil {
		change(&o)
	}
	s, err := StartLoginServer(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestClientsOfAnAccountReachOnlyItsOwnConnection(t *testing.T) {
	t.Parallel()
	s := loginServer(t, nil)
	clients, webSocket := s.Addresses()
	for _, account := range []string{"ann", "bob"} {
		own, err := nats.Connect("", nats.Timeout(patience), nats.InProcessServer(s), nats.Token(account))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(own.Close)
		if _, err := own.Subscribe("troupe.>", func(m *nats.Msg) { _ = m.Respond([]byte("you are " + account)) }); err != nil {
			t.Fatal(err)
		}
		if err := own.FlushTimeout(patience); err != nil {
			t.Fatal(err)
		}
	}
	eve, _ := client(t, clients, nats.UserInfo("eve", "eve"))
	overheard, err := eve.SubscribeSync("_INBOX.>")
	if err != nil {
		t.Fatal(err)
	}
	if err := eve.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{clients, "ws://" + webSocket} {
		for _, user := range []string{"ann", "bob"} {
			conn, _ := client(t, address, nats.UserInfo(user, user))
			answer, err := conn.Request("troupe.x", nil, patience)
			if err != nil || string(answer.Data) != "you are "+user {
				t.Errorf("%s at %s got %v, %v", user, address, answer, err)
			}
		}
		begin := time.Now()
		if _, err := nats.Connect(address, nats.Timeout(patience), nats.UserInfo("ann", "guess")); !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("a wrong password at %s: %v, want a refusal", address, err)
		}
		if took := time.Since(begin); took < failedLoginDelay {
			t.Errorf("a wrong password at %s is refused after %v, which allows fast guessing", address, took)
		}
		if _, err := nats.Connect(address, nats.Timeout(patience)); !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("no login at %s: %v, want a refusal", address, err)
		}
	}
	if n, _, _ := overheard.Pending(); n != 0 {
		t.Errorf("a client of another account received %d answers", n)
	}
}

// Connections that don't log in must not keep others out, however many there are, and whether they send something or not.
func TestConnectionsWithoutLoginAreReplaced(t *testing.T) {
	t.Parallel()
	s := loginServer(t, nil)
	clients, webSocket := s.Addresses()
	var ended atomic.Int64
	for i := range maxAnonymousPerAddress + 100 {
		silent, err := net.Dial("tcp", []string{clients, webSocket}[i%2])
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		if _, err := silent.Write([]byte("P")[:i%3%2]); err != nil {
			t.Fatal(err)
		}
		go func() {
			for buf := make([]byte, 1<<10); ; {
				if _, err := silent.Read(buf); err != nil {
					ended.Add(1)
					return
				}
			}
		}()
	}
	for _, address := range []string{clients, "ws://" + webSocket} {
		client(t, address, nats.UserInfo("ann", "ann"))
	}
	poll.Until(t, "the oldest silent connections are closed", func() bool { return ended.Load() >= 100 })
	poll.Until(t, "the others are closed after the time for a login", func() bool {
		s.admission.mu.Lock()
		defer s.admission.mu.Unlock()
		return s.admission.unverified.Len() == 0 && s.admission.admitted == 2
	})
}

func TestLeftIsCalledWhenClientDisconnects(t *testing.T) {
	t.Parallel()
	var here atomic.Int64
	logins := make(chan *Login, 10)
	s := loginServer(t, func(o *LoginOptions) {
		o.Login = func(q *Login) (Admission, error) {
			here.Add(1)
			logins <- q
			return Admission{Account: "a", Left: func() { here.Add(-1) }}, nil
		}
	})
	clients, webSocket := s.Addresses()
	for _, address := range []string{clients, "ws://" + webSocket} {
		conn, _ := client(t, address, nats.Token("t"), nats.Name("me"))
		if q := <-logins; q.Token != "t" || q.Name != "me" || !q.Address.IsLoopback() {
			t.Errorf("the login at %s is %+v", address, q)
		}
		conn.Close()
		poll.Until(t, "the client of "+address+" has left", func() bool { return here.Load() == 0 })
		conn, _ = client(t, address, nats.Token("t"))
		(<-logins).Disconnect()
		poll.Until(t, "a client is disconnected", conn.IsClosed)
		poll.Until(t, "the disconnected client has left", func() bool { return here.Load() == 0 })
	}
}

func TestWebPagesOfOtherSitesAreRefused(t *testing.T) {
	t.Parallel()
	own := loginServer(t, nil)
	listed := loginServer(t, func(o *LoginOptions) { o.Origins = []string{"https://console.example"} })
	optional := loginServer(t, func(o *LoginOptions) { o.AllowPlain = true })
	for _, c := range []struct {
		server *LoginServer
		origin string
		want   int
	}{
		{own, "", 101}, {own, "http://HOST", 101}, {own, "https://console.example", 403},
		{listed, "https://console.example", 101}, {listed, "https://other.example", 403},
		{optional, "https://console.example", 101},
	} {
		_, address := c.server.Addresses()
		request, err := http.NewRequest(http.MethodGet, "http://"+address, nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, value := range map[string]string{"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
			"Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==", "Origin": strings.Replace(c.origin, "HOST", address, 1)} {
			if value != "" {
				request.Header.Set(name, value)
			}
		}
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != c.want {
			t.Errorf("a page of %q got status %d, want %d", c.origin, answer.StatusCode, c.want)
		}
	}
}

func TestClientsGetTLSOneByOne(t *testing.T) {
	authority, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	text, key, err := authority.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Valid: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair(text, key)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority.PEM)
	for _, allowPlain := range []bool{true, false} {
		s := loginServer(t, func(o *LoginOptions) {
			o.TLS, o.AllowPlain = &tls.Config{Certificates: []tls.Certificate{certificate}}, allowPlain
		})
		address, _ := s.Addresses()
		// A client that knows nothing of TLS sends its login at once.
		plain, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer plain.Close()
		if _, err := plain.Write([]byte(`CONNECT {"user":"ann","pass":"ann"}` + "\r\nPING\r\n")); err != nil {
			t.Fatal(err)
		}
		_ = plain.SetReadDeadline(time.Now().Add(patience))
		answered := false
		for lines := bufio.NewScanner(plain); !answered && lines.Scan(); {
			answered = lines.Text() == "PONG"
		}
		if answered != allowPlain {
			t.Errorf("plain clients allowed: %v; one could log in: %v", allowPlain, answered)
		}
		secured, err := nats.Connect("tls://"+address, nats.Timeout(patience), nats.UserInfo("ann", "ann"),
			nats.Secure(&tls.Config{RootCAs: trusted}))
		if err != nil {
			t.Fatalf("with TLS, plain clients allowed: %v: %v", allowPlain, err)
		}
		secured.Close()
	}
}

func TestConnectionReadsLittleBeforeAuthentication(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer client.Close()
		_, _ = client.Write(make([]byte, 2*maxAnonymousBytes)) // it fails when the other end closes
	}()
	socket, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	conn := newAdmission(clock.System(), connectionLimit{configured: 1}).admit(socket, newPace(clock.System()))
	defer conn.Close()
	if got, err := io.ReadAll(conn); len(got) != maxAnonymousBytes || err == nil {
		t.Errorf("got %d bytes and error %v, want %d and an error", len(got), err, maxAnonymousBytes)
	}
}
