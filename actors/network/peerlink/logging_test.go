package peerlink

import (
	"fmt"
	"io"
	"net"
	"testing"
)

// sendAndWait sends text to a node, and returns when the node has closed the connection, which it does after it has logged.
func sendAndWait(t *testing.T, n *node, text string) {
	t.Helper()
	c, err := net.Dial("tcp", n.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, text)
	_ = c.(*net.TCPConn).CloseWrite()
	_, _ = io.Copy(io.Discard, c)
}

func TestResetConnectionsOfOneHostAreLoggedOnce(t *testing.T) {
	n := start(t, options(1))
	for range 10 {
		c, err := net.Dial("tcp", n.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_ = c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
	sendAndWait(t, n, "") // the others were accepted before it
	n.awaitLine("a peer is rejected")
	if got := n.log.Count("a peer is rejected"); got != 1 {
		t.Errorf("got %d warnings, want 1: %s", got, n.log)
	}
}

func TestProbeOfANodeIsNotLoggedUnlikeOtherHTTPRequests(t *testing.T) {
	for _, required := range []bool{false, true} {
		n := start(t, options(1, func(o *Options) { o.Security.Required = required }))
		for want, requests := range [][]string{{"GET " + ProbePath, "PUT " + ProbePath}, {"GET /metrics"}} {
			for _, request := range requests {
				sendAndWait(t, n, request+" HTTP/1.1\r\nHost: h\r\n\r\n")
			}
			if got := n.log.Count("a peer is rejected"); got != want {
				t.Errorf("TLS required %v, after %q: got %d warnings, want %d", required, requests, got, want)
			}
		}
	}
}
