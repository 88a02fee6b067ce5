package http

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/test/poll"
)

func TestFullNodeServesProbesAndTellsOthersWhy(t *testing.T) {
	share := descriptors.New(64).HTTP
	var releases []func()
	for range share.Limit() {
		releases = append(releases, share.Overdraw())
	}
	_, url := serve(t, Options{Descriptors: share})
	expect := func(path, lastEvent string, status int, text string) {
		t.Helper()
		poll.NoError(t, func() error { // a client that is slow to send its request may lose its place
			q, _ := http.NewRequest(http.MethodGet, url+path, nil)
			q.Header = http.Header{"Accept": {"text/event-stream"}, "Last-Event-Id": {lastEvent}}
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(q)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			return poll.Want(response.StatusCode == status && strings.Contains(string(body), text), "%s: got %d %s, want %d with %q",
				path, response.StatusCode, body, status, text)
		})
	}
	for range share.Overflow() {
		silent, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
	}
	for range share.Overflow() + 1 {
		expect("/healthz", "", http.StatusOK, "")
		expect("/metrics", "", http.StatusOK, "troupe_records_total")
		expect("/events/t", "", http.StatusServiceUnavailable, "limit of open files")
		expect("/events/t", "1", http.StatusOK, "retry: 1000") // or a browser would never come back
	}
	for _, release := range releases {
		release()
	}
	expect("/events/t", "", http.StatusNotFound, "")
	poll.Until(t, "closed connections don't count", func() bool { return share.Used() == 0 })
}
