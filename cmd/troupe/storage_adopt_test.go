package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/tcpproxy"
	"github.com/troupe/troupe/wal/objects"
	objectkeys "github.com/troupe/troupe/wal/remote"
)

// claimedStore is a node that has claimed its object store.
type claimedStore struct {
	t           *testing.T
	kafka, http string
	// dir has the objects of the cluster.
	dir string
}

func newClaimedStore(t *testing.T) *claimedStore {
	dir := t.TempDir()
	s := &claimedStore{t: t}
	s.kafka, s.http, _ = nodetest.Serve(t, func(o *node.Options) {
		o.ObjectStore, o.Static["remote.log.gc.grace.ms"] = objects.Directory(dir), "1000"
	})
	poll.Until(s.t, "a claim", func() bool {
		claims, _ := filepath.Glob(filepath.Join(dir, "*", "claims"))
		if len(claims) == 1 {
			s.dir = filepath.Dir(claims[0])
		}
		return s.dir != ""
	})
	return s
}

func (s *claimedStore) adopt(operator, answer string) string {
	return runShell(s.t, nil, answer+"\n", "storage", "adopt", "--bootstrap", s.kafka, "--operator", operator)
}

func (s *claimedStore) put(key string) {
	s.t.Helper()
	if err := objects.Directory(s.dir).Put(s.t.Context(), key, []byte("x")); err != nil {
		s.t.Fatal(err)
	}
}

// suspend puts the claim of another cluster, and waits until the command shows it.
func (s *claimedStore) suspend() {
	s.t.Helper()
	s.put("claims/staging")
	poll.Until(s.t, "a prompt that names the claim", func() bool { return strings.Contains(s.adopt(s.http, "no"), "claims/staging") })
}

func TestStorageAdoptResumesDeletionAfterAnUnknownClaim(t *testing.T) {
	t.Parallel()
	s := newClaimedStore(t)
	if got, want := s.adopt(s.http, ""), "deletion is not suspended"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	s.suspend()
	garbage := objectkeys.Key{Term: 1}.String()
	s.put(garbage)
	if got, want := s.adopt(s.http, "adopt"), "deletion resumes"; !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	poll.Until(s.t, "the garbage deleted", func() bool {
		_, err := os.Stat(filepath.Join(s.dir, garbage))
		return os.IsNotExist(err)
	})
}

func TestStorageAdoptEndsNoSuspensionThatItHasNotShown(t *testing.T) {
	t.Parallel()
	s := newClaimedStore(t)
	s.suspend()
	for _, c := range []struct{ before, want string }{
		{`{"suspended":""}`, "nothing was changed"},
		{`{"suspended":"an earlier reason"}`, `check it and try again: deletion is suspended because the store has the unknown claim`},
	} {
		// The command's first request gets the state from before the claim.
		routes := http.NewServeMux()
		routes.Handle("/", tcpproxy.HTTP(s.http))
		routes.HandleFunc("GET /admin/storage/deletion", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(c.before)) })
		proxy := httptest.NewServer(routes)
		t.Cleanup(proxy.Close)
		if got := s.adopt(proxy.Listener.Addr().String(), "adopt"); !strings.Contains(got, c.want) {
			t.Errorf("after %s: got %q, want %q", c.before, got, c.want)
		}
		if got, want := s.adopt(s.http, "no"), "Deletion is suspended"; !strings.Contains(got, want) {
			t.Fatalf("after %s: got %q, want %q", c.before, got, want)
		}
	}
	got := runShell(t, nil, "", "storage", "adopt", "--yes", "--bootstrap", s.kafka, "--operator", s.http)
	if want := "deletion resumes"; !strings.Contains(got, want) {
		t.Errorf("with --yes: got %q, want %q", got, want)
	}
}
