package http

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/test/poll"
)

// statusOn sends a request on a connection, which stays open. It returns 0 if that fails.
func statusOn(conn net.Conn) int {
	_, _ = io.WriteString(conn, "GET /events/t HTTP/1.1\r\nHost: localhost\r\n\r\n") // if it fails, so does the read
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.Body.Close() != nil {
		return 0
	}
	return response.StatusCode
}

func TestFullNodeClosesAnIdleConnectionForANewOneAndKeepsABusyOne(t *testing.T) {
	const served = http.StatusNotFound
	share, now := descriptors.New(64).HTTP, clock.NewVirtual(time.Unix(1, 0))
	for range share.Limit() - 2 {
		share.Overdraw()
	}
	o := Options{Descriptors: share}
	o.Clock = now
	s, url := serve(t, o)
	connect := func(want int) (conn net.Conn) {
		t.Helper()
		poll.NoError(t, func() (err error) { // a client that is slow to send its request may lose its place in the overflow
			conn, err = net.Dial("tcp", strings.TrimPrefix(url, "http://"))
			if err != nil {
				return err
			}
			got := statusOn(conn)
			if got != want {
				conn.Close()
			}
			return poll.Want(got == want, "a new connection: got status %d, want %d", got, want)
		})
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	expect := func(what string, conn net.Conn, want int) {
		t.Helper()
		if got := statusOn(conn); got != want {
			t.Errorf("%s: got status %d, want %d", what, got, want)
		}
	}
	busy, idle := connect(served), connect(served)
	poll.Until(t, "both wait for a request", func() bool {
		s.idle.mu.Lock()
		defer s.idle.mu.Unlock()
		return s.idle.all.Len() == 2
	})
	now.Advance(minIdle)
	expect("the busy connection", busy, served)
	connect(served)
	connect(http.StatusServiceUnavailable)
	expect("the busy connection at the limit", busy, served)
	expect("the idle connection", idle, 0)
}
