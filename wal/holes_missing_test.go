package wal

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
)

func TestMissingDirectoryIsNotLoggedWithEachAssessment(t *testing.T) {
	c := newCrashedLog(t, rand.New(rand.NewPCG(5, 5)), 10, 0, 100)
	if err := os.RemoveAll(filepath.Dir(c.path(1))); err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	s := openStore(t, c.dir, func(o *Options) { o.Log = zerolog.New(zerolog.SyncWriter(&logged)) })
	p := openLog(t, s, "a-0").Patcher()
	for range 3 {
		if got := p.Assess(); !got.Structural {
			t.Fatalf("got %+v, want structural corruption", got)
		}
	}
	if got := logged.String(); p.stored == "" || strings.Contains(got, "could not record") {
		t.Errorf("got the places %q and the log %s, want a place and no warning about recording it", p.stored, got)
	}
}
