package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/poll"
)

func TestStorageMoveGoesThereAndBackBesideANode(t *testing.T) {
	t.Parallel()
	s := newClaimedStore(t)
	old, next := filepath.Dir(s.dir), t.TempDir()
	expect := func(want string, flags ...string) {
		t.Helper()
		if got := runShell(t, nil, "", append([]string{"storage", "move"}, flags...)...); !strings.Contains(got, want) {
			t.Fatalf("%q: got %q, want %q", flags, got, want)
		}
	}
	expect("give --from with --to", "--from", old)
	expect("no cluster has a marker", "--from", next, "--to", old)
	expect("keeps its store", "--from", old, "--to", next, "--copy-only")
	expect("the store has moved", "--from", old, "--to", next)
	expect("the cluster has moved", "--from", old, "--cancel")
	if err := os.CopyFS(filepath.Join(next, "other"), os.DirFS(filepath.Join(next, filepath.Base(s.dir)))); err != nil {
		t.Fatal(err)
	}
	expect("give --storage-id", "--from", next, "--to", old)
	expect("the store has moved", "--from", next, "--to", old, "--storage-id", filepath.Base(s.dir))
	expect("open for uploads", "--from", old, "--cancel")
}

func TestStorageAdoptReplacesAnUnusedStore(t *testing.T) {
	t.Parallel()
	s := newClaimedStore(t)
	if err := os.Remove(filepath.Join(s.dir, "marker")); err != nil {
		t.Fatal(err)
	}
	poll.Until(s.t, "a prompt", func() bool { return strings.Contains(s.adopt(s.http, "no"), "is not the cluster's") })
	if got, want := s.adopt(s.http, "adopt"), "now uses this node's object store"; !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	poll.Until(s.t, "claims under a new storage id", func() bool {
		claims, _ := filepath.Glob(filepath.Join(filepath.Dir(s.dir), "*", "claims"))
		return len(claims) == 2
	})
}
