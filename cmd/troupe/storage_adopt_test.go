package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/wal/objects"
	objectkeys "github.com/troupe/troupe/wal/remote"
)

func TestStorageAdoptResumesDeletionAfterAnUnknownClaim(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store := objects.Directory(dir)
	kafka, http, _ := serveNodeWith(t, func(o *node.Options) { o.ObjectStore, o.Static["remote.log.gc.grace.ms"] = store, "1000" })
	adopt := func(answer string) string {
		return runShell(t, nil, answer+"\n", "storage", "adopt", "--bootstrap", kafka, "--operator", http)
	}
	await := func(what string, holds func() bool) {
		t.Helper()
		for late := time.Now().Add(hangAfter); !holds(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(late) {
				t.Fatalf("got a timeout, want %s", what)
			}
		}
	}
	if got, want := adopt(""), "deletion is not suspended"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	var claims []string
	await("a claim", func() bool {
		claims, _ = filepath.Glob(filepath.Join(dir, "*", "claims"))
		return len(claims) == 1
	})
	id := filepath.Base(filepath.Dir(claims[0]))
	garbage := id + "/" + objectkeys.Key{Term: 1}.String()
	for _, key := range []string{id + "/claims/staging", garbage} {
		if err := store.Put(t.Context(), key, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	await("a prompt that names the claim", func() bool { return strings.Contains(adopt("no"), "claims/staging") })
	if got, want := adopt("adopt"), "deletion resumes"; !strings.Contains(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	await("the garbage deleted", func() bool {
		_, err := os.Stat(filepath.Join(dir, garbage))
		return os.IsNotExist(err)
	})
}
