package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestClusterCheckPassesOnlyIfAllNodesDo(t *testing.T) {
	serve := func(answer http.HandlerFunc) string {
		s := httptest.NewServer(answer)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	ready := serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ready\na limitation\n") })
	faulty := serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ready\nfault: all replicas are lost\n") })
	echo := serve(func(w http.ResponseWriter, q *http.Request) {
		http.Error(w, q.RequestURI, http.StatusServiceUnavailable)
	})
	other := serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") })
	silent := serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	var asked atomic.Bool
	late := serve(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Swap(true) {
			fmt.Fprintln(w, "ready")
		}
	})
	for args, want := range map[string][2]string{
		ready:                                 {"all replicas are in sync", "sync\n"},
		late + " --wait 1h":                   {"all replicas are in sync", "sync\n"},
		ready + " " + echo + " --max-nodes 3": {echo + ": /readyz?scope=cluster&replicas=in-sync&max-nodes=3", "exit 1\n"},
		faulty:                                {"all replicas are lost", "not healthy: see the faults above\n"},
		other:                                 {"want the response of a node's HTTP listener", "exit 1\n"},
		silent + " " + ready:                  {silent + ": no response", "exit 1\n"},
		"http://" + ready:                     {"want HOST:PORT", "exit 2\n"},
	} {
		got := runShell(t, nil, "", strings.Fields("cluster check "+args)...)
		if !strings.Contains(got, want[0]) || !strings.HasSuffix(got, want[1]) {
			t.Errorf("%s: got %q, want %q and the end %q", args, got, want[0], want[1])
		}
	}
}
