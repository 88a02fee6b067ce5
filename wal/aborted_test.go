package wal

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupe/troupe/test/scratch"
)

// abortedLog appends transactions of one producer to l, each with two records and an abort marker, and a new segment
// after every second one.
func abortedLog(t testing.TB, l *Log, transactions int) (list []AbortedTransaction) {
	t.Helper()
	for i := range transactions {
		first := l.NextOffset()
		appendTo(t, l, recordsFrame(1, first, 2, 1, nil), recordsFrame(1, first+2, 1, 1, nil))
		list = append(list, AbortedTransaction{ProducerID: 7, FirstOffset: first, LastOffset: first + 2, LastStable: first + 3})
		if i%2 == 1 {
			if err := l.Roll(); err != nil {
				t.Fatal(err)
			}
		}
	}
	return list
}

func addAborted(l *Log, list []AbortedTransaction) {
	for _, a := range list {
		l.AddAborted(a)
	}
}

func checkAborted(t testing.TB, l *Log, want []AbortedTransaction) {
	t.Helper()
	if got := l.Reader().Aborted(0, 1<<40); !slices.Equal(got, want) {
		t.Fatalf("aborted transactions:\n got %v\nwant %v", got, want)
	}
}

func saveState(t testing.TB, l *Log, index uint64) {
	t.Helper()
	l.SaveState(index, []byte("state"), nil)
	waitForBackground(l.store)
}

// Producers abort transactions that overlap in any way. The answer must match a search of the whole list.
func TestAbortedTransactionsOfRangeMatchList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 61))
	l := openLog(t, openStore(t, scratch.Dir(t)), "a-0")
	const end = 300
	appendTo(t, l, recordsFrame(1, 0, end, 1, nil))
	open, all := map[int64]int64{}, []AbortedTransaction{}
	for at := range int64(end) {
		producer := rng.Int64N(5)
		first, inProgress := open[producer]
		switch {
		case !inProgress:
			open[producer] = at
		case rng.IntN(4) == 0:
			delete(open, producer)
			stable := at + 1
			for _, o := range open {
				stable = min(stable, o)
			}
			if rng.IntN(2) == 0 { // the others were committed
				all = append(all, AbortedTransaction{producer, first, at, stable})
			}
		}
	}
	addAborted(l, all)
	addAborted(l, all[len(all)/2:]) // the owner applies them again after a start
	r := l.Reader()
	for range 1000 {
		from := rng.Int64N(end)
		to := from + rng.Int64N(40)
		var want []AbortedTransaction
		for _, a := range all {
			if a.FirstOffset < to && a.LastOffset >= from {
				want = append(want, a)
			}
		}
		slices.SortFunc(want, func(a, b AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
		if got := r.Aborted(from, to); !slices.Equal(got, want) {
			t.Fatalf("offsets %d to %d:\n got %v\nwant %v", from, to, got, want)
		}
	}
}

func TestReaderHasAbortedTransactionsOfItsTime(t *testing.T) {
	l := openLog(t, openStore(t, scratch.Dir(t)), "a-0")
	list := abortedLog(t, l, 3)
	addAborted(l, list[:2])
	r := l.Reader()
	l.AddAborted(list[2])
	if got := r.Aborted(0, 1<<40); !slices.Equal(got, list[:2]) {
		t.Errorf("an earlier reader has %v", got)
	}
	checkAborted(t, l, list)
}

// After a start, the owner applies what follows its last saved state. So the log must have all transactions that the
// state includes, whenever the process was killed while it was saved.
func TestSavedStateIncludesAbortedTransactions(t *testing.T) {
	for n, finished := 0, false; !finished; n++ {
		disk := newCrashingDisk(-1)
		s := openStore(t, scratch.Dir(t), withDisk(disk), func(o *Options) { o.Fatal = func(error) {} })
		l := openLog(t, s, "a-0")
		list := abortedLog(t, l, 5)
		addAborted(l, list[:1])
		saveState(t, l, 2)
		addAborted(l, list[1:4])
		syncLog(t, l, nil)
		disk.left.Store(int64(n))
		saveState(t, l, 8)
		finished = disk.left.Load() > 0
		k := openLog(t, openStore(t, copyDir(t, s.opts.Dir)), "a-0")
		index, _, err := k.LoadState()
		if err != nil || index != 2 && index != 8 || finished && index != 8 {
			t.Fatalf("killed at step %d: state of index %d, %v", n, index, err)
		}
		if got := k.Reader().Aborted(0, 1<<40); !slices.Equal(got[:index/2], list[:index/2]) {
			t.Fatalf("killed at step %d: the state of index %d has %v", n, index, got)
		}
		addAborted(k, list[index/2:])
		checkAborted(t, k, list)
		disk.left.Store(0)
	}
}

func TestAbortedTransactionsAreTruncatedAndDroppedWithLog(t *testing.T) {
	dir := scratch.Dir(t)
	s := openStore(t, dir)
	l := openLog(t, s, "a-0")
	list := abortedLog(t, l, 8)
	addAborted(l, list)
	saveState(t, l, l.LastIndex())
	if err := l.TruncateBack(11); err != nil { // within the file of transactions 4 and 5
		t.Fatal(err)
	}
	checkAborted(t, l, list[:5])
	if _, err := l.DropHead(list[2].FirstOffset); err != nil {
		t.Fatal(err)
	}
	checkAborted(t, l, list[2:5])
	s.Close()
	s = openStore(t, dir)
	l = openLog(t, s, "a-0")
	checkAborted(t, l, list[2:5])
	files, err := listLog(l.dir)
	if want := []string{segmentName(5), segmentName(9)}; err != nil || !slices.Equal(files.aborted, want) {
		t.Errorf("files of aborted transactions: %v, %v; want %v", files.aborted, err, want)
	}
	// Other entries take the offsets of the truncated ones.
	appendTo(t, l, recordsFrame(2, l.NextOffset(), 10, 1, nil))
	s.Close()
	checkAborted(t, openLog(t, openStore(t, dir), "a-0"), list[2:5])
}

// A power failure has removed entries that were saved as applied, which write.caching allows. Their offsets are used
// again.
func TestAbortedTransactionsBeyondLostEndAreForgotten(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil), recordsFrame(1, 1, 1, 1, nil))
	size := l.Size()
	appendTo(t, l, recordsFrame(1, 2, 1, 1, nil))
	list := []AbortedTransaction{{1, 0, 1, 2}, {2, 0, 2, 3}}
	addAborted(l, list)
	saveState(t, l, 3)
	dir := copyDir(t, s.opts.Dir)
	if err := os.Truncate(filepath.Join(dir, partitionsDir, "a-0", segmentName(1)), size); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, dir)
	l = openLog(t, s, "a-0")
	checkAborted(t, l, list[:1])
	appendTo(t, l, recordsFrame(2, 2, 1, 1, nil))
	syncLog(t, l, nil)
	checkAborted(t, openLog(t, openStore(t, copyDir(t, dir)), "a-0"), list[:1])
}

func TestTransferIncludesAbortedTransactions(t *testing.T) {
	from, to := openStore(t, scratch.Dir(t)), openStore(t, scratch.Dir(t))
	l := openLog(t, from, "p")
	list := abortedLog(t, l, 6)
	addAborted(l, list)
	o := newOffer(t, l, 10, "state") // up to transaction 4
	m, err := ParseManifest(o.Manifest.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	in := newIncoming(t, to, "p", m)
	if err := errors.Join(transfer(o, in, 50, everything), in.Seal(), to.Install("p", m, HardState{Term: 1})); err != nil {
		t.Fatal(err)
	}
	k := openLog(t, to, "p")
	checkAborted(t, k, list[:5])
	if index, state, err := k.LoadState(); index != 10 || string(state) != "state" || err != nil {
		t.Errorf("the state of %d is %q, %v", index, state, err)
	}
}
