package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/test/long"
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

func TestCheckOfOneNodeAsksOnlyAboutThatNode(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		http.Error(w, q.RequestURI, http.StatusServiceUnavailable)
	}))
	defer s.Close()
	expectParts(t, runShell(t, nil, "", "cluster", "check-node", s.Listener.Addr().String()), ": /readyz?scope=node\n", "exit 1")
	expectParts(t, runShell(t, nil, "", "cluster", "check-node", s.URL), "want HOST:PORT", "exit 2")
}

func TestCheckOfOneNodeNeedsNeitherCredentialsNorTLS(t *testing.T) {
	long.Test(t)
	t.Parallel()
	dir := t.TempDir()
	certs, users := filepath.Join(dir, "tls"), filepath.Join(dir, "users")
	if err := os.WriteFile(users, []byte("admin:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	expectParts(t, runShell(t, nil, "", "cert", "ca", "--dir", certs), "not exit")
	expectParts(t, runShell(t, nil, "", "cert", "node", "--dir", certs, "--host", "127.0.0.1"), "not exit")
	n := spawn(t, filepath.Join(dir, "data"), "--kafka", "SASL_SSL=127.0.0.1:0", "--http", "127.0.0.1:0", "--tls", certs,
		"--http-tls", "require", "--users", users, "--super-users", "admin")
	expectParts(t, runShell(t, nil, "", "cluster", "check-node", n.address("http"), "--wait", "1m"), "the node serves clients", "not exit")
}
