//troupe:slow

package wal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/record"
)

// stoppedWithTransactions returns a data directory with this log, its aborted transactions, and the paths of its segments:
//
//	offset   0  1  2 | 3   4   5 | 6   7  8
//	         A  b  C | -A  -b  B | -C  a  -B      capitals are aborted, and - is a marker
func stoppedWithTransactions(t *testing.T) (dir string, aborted []AbortedTransaction, segments []string) {
	dir = scratch.Dir(t)
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	data := func(producer int64) record.Batch {
		b := record.Build([]record.Record{{Value: []byte("x")}}, time.UnixMilli(1))
		b.StampProducer(producer, 0, 0)
		b.StampTransaction()
		return b
	}
	marker := func(producer int64, commit bool) record.Batch {
		return record.BuildMarker(record.Marker{ProducerID: producer, Commit: commit}, time.UnixMilli(1))
	}
	for i, b := range []record.Batch{
		data(1), data(2), data(3), marker(1, false), marker(2, true), data(2), marker(3, false), data(1), marker(2, false),
	} {
		if i%3 == 0 {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
			segments = append(segments, l.tail.seg.path())
		}
		b.Stamp(int64(i), 1)
		f := append(NewFrame(len(b)), b...)
		f.Seal(KindRecords, 1, int64(i), 1, 1)
		appendTo(t, l, f)
	}
	aborted = []AbortedTransaction{{1, 0, 3, 1}, {3, 2, 6, 5}, {2, 5, 8, 7}}
	addAborted(l, aborted)
	syncLog(t, l, nil)
	saveState(t, l, l.LastIndex())
	s.Close()
	return dir, aborted, segments
}

func removeAll(t *testing.T, dir, suffix string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, partitionsDir, "a-0", "*"+suffix))
	for _, path := range files {
		err = errors.Join(err, os.Remove(path))
	}
	if err != nil || len(files) != 2 {
		t.Fatalf("removing %q: %v; want two files", files, err)
	}
}

func TestLostAbortedTransactionsAreRebuilt(t *testing.T) {
	for name, lose := range map[string]func(dir string, segments []string){
		"missing": func(dir string, _ []string) { removeAll(t, dir, abortedSuffix) },
		"corrupt": func(_ string, segments []string) {
			rewriteFile(t, segments[2]+abortedSuffix, func(b []byte) []byte { return flipBit(b, 20) })
		},
		"written by an earlier release, and missing after the next start": func(dir string, _ []string) {
			removeAll(t, dir, abortedMarkSuffix)
			s := openStore(t, dir)
			openLog(t, s, "a-0")
			s.Close()
			removeAll(t, dir, abortedSuffix)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, want, segments := stoppedWithTransactions(t)
			lose(dir, segments)
			l := openLog(t, openStore(t, dir), "a-0")
			checkAborted(t, l, want)
			if got, err := readAborted(l.tail.seg); err != nil || !slices.Equal(got, want[1:]) || len(l.Damage()) > 0 {
				t.Errorf("got %v, %v in the last file and the damage %v, want %v and no damage", got, err, l.Damage(), want[1:])
			}
		})
	}
}

func TestRebuiltAbortedTransactionsThatCannotBeWrittenAreKnown(t *testing.T) {
	dir, want, segments := stoppedWithTransactions(t)
	path := segments[1] + abortedSuffix
	if err := errors.Join(os.Remove(path), os.Mkdir(path, 0o750)); err != nil { // no file can be renamed to that
		t.Fatal(err)
	}
	checkAborted(t, openLog(t, openStore(t, dir), "a-0"), want)
}

func TestLostAbortedTransactionsOfCorruptLogAreDamage(t *testing.T) {
	dir, _, segments := stoppedWithTransactions(t)
	removeAll(t, dir, abortedSuffix)
	rewriteFile(t, segments[0], func(b []byte) []byte { return flipBit(b, 100) })
	got, want := openLog(t, openStore(t, dir), "a-0").Damage(), segments[1]+abortedSuffix
	if !slices.ContainsFunc(got, func(d Damage) bool { return d.File == want }) {
		t.Errorf("got the damage %v, want %s in it", got, want)
	}
}
