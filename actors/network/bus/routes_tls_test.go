package bus

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
)

func TestSecretOfARouteIsReplaced(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	read := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(far)
		read <- string(text)
	}()
	c := ReplaceSecret(near, func(secret string) (string, error) {
		if secret != "own" {
			return "", errors.New("another server")
		}
		return "theirs", nil
	})
	for _, piece := range []string{`CONNECT {"user":"troupe","pa`, `ss":"own","lnoc":true}` + "\r\nPI", "NG\r\n"} {
		if n, err := c.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("writing %q: %d, %v", piece, n, err)
		}
	}
	near.Close()
	if got, want := <-read, `CONNECT {"lnoc":true,"pass":"theirs","user":"troupe"}`+"\r\nPING\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConnectionsThatAreNoRoutesAreRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"GET / HTTP/1.1\r\n", "CONNECT {\r\n", `CONNECT {"pass":"guess"}` + "\r\n",
		strings.Repeat("x", maxRouteLogin+1)} {
		near, far := net.Pipe()
		_ = near.SetWriteDeadline(time.Now().Add(time.Minute))
		c := ReplaceSecret(near, func(string) (string, error) { return "", errors.New("another server") })
		if _, err := c.Write([]byte(text)); err == nil {
			t.Errorf("%.30q was passed on", text)
		}
		_, _ = near.Close(), far.Close()
	}
}

// A server whose own secret never leaves its process is reached by one that has another secret.
func TestServersWithOwnSecretsJoinThroughATunnel(t *testing.T) {
	t.Parallel()
	o := node(2)
	o.Tunneled, o.Secret = true, "secret of node 2"
	b := start(t, o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tcpproxy.StartOn(t, l, func() (net.Conn, error) {
		far, err := net.Dial("tcp", b.RoutesAddress())
		if err != nil {
			return nil, err
		}
		return ReplaceSecret(far, func(string) (string, error) { return "secret of node 2", nil }), nil
	})
	o = node(1)
	o.Tunneled, o.Secret = true, "secret of node 1"
	a := start(t, o)
	if err := a.SetPeers(nil, l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	poll.NoError(t, hears(a, b))
	poll.NoError(t, hears(b, a))
}
