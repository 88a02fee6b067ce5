package wal

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// repairWithoutLoss repairs a log whose owner has deleted the records before logStart.
func repairWithoutLoss(t *testing.T, dir, name string, logStart int64) {
	t.Helper()
	r, err := NewRepairer(dir)
	mustSucceed(t, err)
	defer r.Close()
	r.DecodeState = func([]byte) (uint64, int64) { return 1, logStart }
	if done, err := r.Repair(name); err != nil || len(done.Lost) > 0 {
		t.Fatalf("repair: got %+v, %v, want nothing lost", done, err)
	}
}

// checkNoWrongRecords reads a log from an offset, which may end early only with an error.
func checkNoWrongRecords(t *testing.T, l *Log, from int64, want []byte) {
	t.Helper()
	for len(want) > 0 {
		chunks, n, release, err := l.Reader().Read(from, l.NextOffset(), 1, true)
		if n == 0 && err == nil { // as the owner finds out that the end is lost
			_, err = l.Heads(l.LastIndex(), l.LastIndex()+1, 1)
		}
		if err != nil {
			return
		}
		if n == 0 || !bytes.HasPrefix(want, chunks[0]) {
			t.Fatalf("offset %d: got %d other bytes, want the next batch or an error", from, n)
		}
		_, from, _, _ = batchBounds(want, len(want))
		want = want[n:]
		release()
	}
}

// manifestChanges are what only a manifest records. Each returns the log that it has changed.
var manifestChanges = map[string]func(*testing.T, *Log, *model, *rand.Rand) *Log{
	"compacted": func(t *testing.T, l *Log, w *model, rng *rand.Rand) *Log {
		mustSucceed(t, rewrite(t, l, w, 0, 2, anyOf(rng)), rewrite(t, l, w, 2, 1, func(Frame) bool { return true }))
		return l
	},
	"new segment compacted": func(t *testing.T, l *Log, w *model, rng *rand.Rand) *Log {
		mustSucceed(t, sealAndSync(l), rewrite(t, l, w, 5, 1, anyOf(rng)))
		return l
	},
	"dropped": func(t *testing.T, l *Log, _ *model, _ *rand.Rand) *Log {
		_, err := l.DropHead(l.sealed[1].next)
		mustSucceed(t, err)
		return l
	},
	"truncated": func(t *testing.T, l *Log, _ *model, _ *rand.Rand) *Log {
		mustSucceed(t, l.TruncateBack(l.LastIndex()-3))
		return l
	},
	"forked": func(t *testing.T, l *Log, _ *model, _ *rand.Rand) *Log {
		end := l.sealed[2].next - 7
		_, _, err := l.store.Fork("fork", offerForFork(t, l, end), forkPlan(end))
		mustSucceed(t, err)
		return openLog(t, l.store, "fork")
	},
}

func TestBadManifestServesNothingWrongAndIsRebuilt(t *testing.T) {
	for name, change := range manifestChanges {
		dir, rng := scratch.Dir(t), rand.New(rand.NewPCG(5, 5))
		s := openStore(t, dir)
		l, w := newFilledLog(t, s, "p", rng, 6, 8)
		l.SaveState(40, []byte("state"), nil)
		waitForBackground(s)
		older, err := os.ReadFile(filepath.Join(l.dir, manifestFileName))
		l = change(t, l, w, rng)
		appendTo(t, l, recordsFrame(w.term, l.NextOffset(), 30, 1, []byte("last")))
		syncLog(t, l, nil)
		waitForBackground(s)
		start, want := l.head.offset, readAll(t, l.Reader(), l.head.offset, l.NextOffset(), 1<<20)
		mustSucceed(t, err, s.Close())
		for fault, text := range map[string][]byte{"corrupt": older[1:], "missing": nil, "older": older} {
			if name == "forked" && fault == "older" {
				continue // it has had one manifest
			}
			t.Run(name+"/"+fault, func(t *testing.T) {
				dir := copyDir(t, dir)
				path := filepath.Join(dir, partitionsDir, l.name, manifestFileName)
				mustSucceed(t, os.Remove(path))
				if text != nil {
					mustSucceed(t, os.WriteFile(path, text, 0o640))
				}
				s := openStore(t, dir, noBallast)
				checkNoWrongRecords(t, openLog(t, s, l.name), start, want)
				mustSucceed(t, s.Close())
				repairWithoutLoss(t, dir, l.name, start)
				again := openLog(t, openStore(t, dir, noBallast), l.name)
				got := readAll(t, again.Reader(), start, again.NextOffset(), 1<<20)
				if !bytes.Equal(got, want) || again.LastIndex() != l.LastIndex() {
					t.Errorf("got %d bytes up to entry %d, want %d up to %d", len(got), again.LastIndex(), len(want), l.LastIndex())
				}
				appendTo(t, again, emptyFrame(w.term, l.NextOffset()))
			})
		}
	}
}

// Compaction keeps only the frames that it gets.
func TestFramesSkipsNoFrameWithACorruptHeader(t *testing.T) {
	l, _ := newFilledLog(t, openStore(t, scratch.Dir(t), noBallast), "p", rand.New(rand.NewPCG(5, 6)), 2, 3)
	path := l.sealed[0].seg.path()
	whole, err := os.ReadFile(path)
	mustSucceed(t, err)
	for bit := range 8 * FrameHeader {
		text := bytes.Clone(whole)
		text[bit/8] ^= 1 << (bit % 8)
		mustSucceed(t, os.WriteFile(path, text, 0o640))
		var last error
		for _, err := range l.Reader().Frames(0, l.NextOffset()) {
			last = err
		}
		if last == nil {
			t.Fatalf("bit %d: got no error, want corruption", bit)
		}
	}
}
