package wal

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

func TestLogsThatTakeTurnsWithDescriptorsKeepTheirSegments(t *testing.T) {
	dir, rng := scratch.Dir(t), rand.New(rand.NewPCG(5, 6))
	s := openStore(t, dir)
	s.tails.limit = 1
	names, models := []string{"p-0", "p-1"}, []*model{newModel(), newModel()}
	logs := []*Log{openLog(t, s, names[0]), openLog(t, s, names[1])}
	for logs[0].Size() < 2*maxReopenBytes {
		for i, l := range logs {
			appendTo(t, l, models[i].add(rng, 400<<10))
			syncLog(t, l, nil)
		}
	}
	if got := len(logs[0].Segments()); got != 1 {
		t.Errorf("got %d segments for %d bytes, want 1", got, logs[0].Size())
	}
	s.Close()
	s = openStore(t, dir)
	for i, name := range names {
		models[i].checkLog(t, openLog(t, s, name))
	}
}

func TestTailThatWasCutWhileClosedIsNotResumed(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t)), "p-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, bytes.Repeat([]byte("x"), 100)))
	syncLog(t, l, nil)
	l.CloseFiles()
	if err := os.Truncate(l.tail.seg.path(), l.tail.end-10); err != nil {
		t.Fatal(err)
	}
	appendTo(t, l, recordsFrame(1, 1, 1, 1, nil))
	if damage, segments := l.Damage(), len(l.Segments()); len(damage) != 1 || segments != 2 {
		t.Errorf("got the damage %v and %d segments, want the cut entry and a new segment for the next one", damage, segments)
	}
}
