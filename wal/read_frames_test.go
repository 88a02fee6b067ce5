package wal

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// Some segments were rewritten, so there are gaps between the offsets.
func TestFramesAreReadFromAnyOffset(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 90))
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rng, 6, 10)
	for i := range 3 {
		if err := rewrite(t, l, w, i, 1, anyOf(rng)); err != nil {
			t.Fatal(err)
		}
	}
	for range 200 {
		from := rng.Int64N(w.next)
		to := from + rng.Int64N(w.next-from+1)
		var want []Frame
		for _, f := range w.frames {
			if f.Kind() == KindRecords && f.NextOffset() > from && f.BaseOffset() < to {
				want = append(want, f)
			}
		}
		n := 0
		for f, err := range l.Reader().Frames(from, to) {
			if err != nil {
				t.Fatal(err)
			}
			if n == len(want) || !bytes.Equal(f, want[n]) {
				t.Fatalf("from offset %d to %d, frame %d of %d begins at offset %d", from, to, n, len(want), f.BaseOffset())
			}
			n++
		}
		if n != len(want) {
			t.Fatalf("from offset %d to %d, there are %d frames, want %d", from, to, n, len(want))
		}
	}
}

func TestFramesEndWithDamage(t *testing.T) {
	l, w := newFilledLog(t, openStore(t, scratch.Dir(t)), "p", rand.New(rand.NewPCG(1, 91)), 3, 10)
	rewriteFile(t, l.sealed[1].seg.path(), func(b []byte) []byte { return flipBit(b, int64(len(b)/2)) })
	failed := false
	for f, err := range l.Reader().Frames(0, w.next) {
		if failed {
			t.Fatal("the iteration goes on after an error")
		}
		if failed = err != nil; failed && f != nil {
			t.Error("a damaged frame is returned")
		}
	}
	if !failed {
		t.Error("damage is not reported")
	}
}
