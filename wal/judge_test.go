package wal

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// fileFaults change the bytes of a segment, whose last entry begins at last. nil removes the file.
var fileFaults = map[string]func(b []byte, last int64) []byte{
	"none":                 func(b []byte, _ int64) []byte { return b },
	"missing":              func([]byte, int64) []byte { return nil },
	"empty":                func(b []byte, _ int64) []byte { return b[:0] },
	"cut in an entry":      func(b []byte, _ int64) []byte { return b[:len(b)-3] },
	"cut between entries":  func(b []byte, last int64) []byte { return b[:last] },
	"first length flipped": func(b []byte, _ int64) []byte { return flipBit(b, 0) },
	"middle flipped":       func(b []byte, _ int64) []byte { return flipBit(b, int64(len(b)/2)) },
	"last byte flipped":    func(b []byte, _ int64) []byte { return flipBit(b, int64(len(b)-1)) },
	"all zeros":            func(b []byte, _ int64) []byte { clear(b); return b },
	"zeros in the middle":  func(b []byte, _ int64) []byte { clear(b[len(b)/3 : len(b)/2]); return b },
	"last entry zeros":     func(b []byte, last int64) []byte { clear(b[last:]); return b },
	"zeros behind":         func(b []byte, _ int64) []byte { return append(b, make([]byte, 500)...) },
	"garbage behind":       func(b []byte, _ int64) []byte { return append(b, "garbage"...) },
	"last entry repeated":  func(b []byte, last int64) []byte { return append(b, b[last:]...) },
}

// crashedLayouts returns data directories whose log a-0 has files of all kinds.
func crashedLayouts(t *testing.T) map[string]string {
	rng := rand.New(rand.NewPCG(12, 1))
	c := newCrashedLog(t, rng, 40, 18, 600, noBallast, func(o *Options) { o.SegmentBytes = 3 << 10 })
	single := newCrashedLog(t, rng, 5, 2, 600, noBallast, func(o *Options) { o.SegmentBytes = 1 })
	s := openStore(t, scratch.Dir(t), noBallast)
	l, w := newFilledLog(t, s, "a-0", rng, 3, 6)
	if err := rewrite(t, l, w, 0, 1, func(f Frame) bool { return f.BaseOffset() == 0 }); err != nil {
		t.Fatal(err)
	}
	if err := l.TruncateBack(l.LastIndex() - 8); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		appendTo(t, l, recordsFrame(99, l.NextOffset(), 2, 1, randomBytes(rng, 100)))
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"listed": c.dir, "unlisted": c.unlisted(t).dir, "one entry per file": single.unlisted(t).dir,
		"compacted and truncated": s.opts.Dir}
}

func TestRecoveryVerifyAndRepairAgree(t *testing.T) {
	t.Parallel()
	for layout, original := range crashedLayouts(t) {
		lastEntries := map[string]int64{}
		for _, e := range verifyFiles(t, original).entries {
			lastEntries[filepath.Base(e.File)] = e.From
		}
		for i, file := range slices.Sorted(maps.Keys(lastEntries)) {
			for k, name := range slices.Sorted(maps.Keys(fileFaults)) {
				if (i+k)%long.Size(4, 1) != 0 {
					continue
				}
				t.Run(fmt.Sprint(layout, "/", strings.TrimLeft(file, "0"), "/", name), func(t *testing.T) {
					dir, changed := copyDir(t, original), []byte(nil)
					path := filepath.Join(dir, partitionsDir, "a-0", file)
					rewriteFile(t, path, func(b []byte) []byte {
						b = fileFaults[name](b, lastEntries[file])
						changed = b
						return b
					})
					if changed == nil {
						os.Remove(path)
					}
					checkAgreement(t, dir)
				})
			}
		}
	}
}

func TestLostBeginningIsNotTakenForRetention(t *testing.T) {
	dir := crashedLayouts(t)["unlisted"]
	if err := os.Remove(firstSegment(dir)); err != nil {
		t.Fatal(err)
	}
	checkAgreement(t, dir)
}

func TestLogWithoutEntriesIsWhole(t *testing.T) {
	s := openStore(t, scratch.Dir(t), noBallast)
	openLog(t, s, "a-0")
	checkAgreement(t, copyDir(t, s.opts.Dir))
	dir := copyDir(t, s.opts.Dir)
	if err := os.Remove(firstSegment(dir)); err != nil {
		t.Fatal(err)
	}
	checkAgreement(t, dir)
}

// verdict is what verifying the files of the log a-0 finds. entries are those before a torn write.
type verdict struct {
	entries []Entry
	damage  []Damage
	corrupt bool
}

func verifyFiles(t *testing.T, dir string) (v verdict) {
	t.Helper()
	var err error
	v.damage, err = ReadPendingReplay(dir).Inspect(filepath.Join(dir, partitionsDir, "a-0"), func(e Entry) error {
		e.Frame = bytes.Clone(e.Frame)
		v.entries = append(v.entries, e)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	v.corrupt = len(v.damage) > 0 && !strings.Contains(v.damage[0].Reason, "torn write")
	if len(v.damage) > 0 && !v.corrupt {
		v.entries = slices.DeleteFunc(v.entries, func(e Entry) bool { return e.Index >= v.damage[0].FirstIndex })
	}
	return v
}

// recoverCopy opens the log a-0 in a copy of dir. It also reads all of it, since recovery leaves durable files to readers.
func recoverCopy(t *testing.T, dir string) (*Log, []Damage) {
	t.Helper()
	s, err := openScratchStore(copyDir(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Abandon() })
	l := openLog(t, s, "a-0")
	_, damage, err := l.Reader().Verify(func(int64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return l, damage
}

// checkAgreement checks that all three find corruption or none, and that the entries which verify calls whole are those that remain.
func checkAgreement(t *testing.T, dir string) {
	l, damage := recoverCopy(t, dir)
	verified := verifyFiles(t, dir)
	repair := repairLog(t, dir)
	if corrupt := len(damage) > 0; verified.corrupt != corrupt || len(repair.Damage) > 0 != corrupt {
		t.Fatalf("got %+v from verify and %+v from repair, want the verdict of recovery: %+v", verified.damage, repair.Damage, damage)
	}
	if verified.corrupt {
		if got, want := repair.Damage[0].FirstIndex, verified.damage[0].FirstIndex; got != want {
			t.Errorf("got corruption from index %d on from repair, want %d as from verify", got, want)
		}
		if l, damage = recoverCopy(t, dir); len(damage) > 0 {
			t.Fatalf("got %+v after the repair, want no corruption", damage)
		}
	}
	kept := verifyFiles(t, l.store.opts.Dir)
	kept.entries = slices.DeleteFunc(kept.entries, func(e Entry) bool {
		return slices.ContainsFunc(repair.Lost, func(l LostEntries) bool { return l.FirstIndex <= e.Index && e.Index <= l.LastIndex })
	})
	same := func(a, b Entry) bool { return a.Index == b.Index && bytes.Equal(a.Frame, b.Frame) }
	if len(kept.damage) > 0 || !slices.EqualFunc(kept.entries, verified.entries, same) {
		t.Errorf("got %d entries and %+v in the end, want the %d whole ones", len(kept.entries), kept.damage, len(verified.entries))
	}
}
