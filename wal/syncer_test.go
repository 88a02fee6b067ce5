package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/poll"
)

// While a sync is in progress, 64 logs make 1,000 requests. One more cycle answers all of them.
func TestManyRequestsShareOneSync(t *testing.T) {
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), withDisk(d))
	withoutTicks(s)
	logs := make([]*Log, 64)
	for i := range logs {
		logs[i] = openLog(t, s, fmt.Sprintf("p-%d", i))
	}
	gate := make(chan struct{})
	d.reset()
	d.set(func(d *faultyDisk) { d.gate = gate })
	before := s.Stats()
	var wg sync.WaitGroup
	ask := func(l *Log) {
		appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, []byte("x")))
		wg.Add(1)
		l.Sync(nil, func(err error) {
			if err != nil {
				t.Error(err)
			}
			wg.Done()
		})
	}
	ask(logs[0])
	poll.Until(t, "the first cycle has started its sync", func() bool {
		names, all := d.syncs()
		return all > 0 || strings.Contains(names, journalFile) || strings.Contains(names, segmentName(1))
	})
	d.reset()
	for i := range 1000 {
		ask(logs[i%len(logs)])
	}
	close(gate)
	wg.Wait()
	after := s.Stats()
	if n := after.Cycles - before.Cycles; n != 2 {
		t.Errorf("%d cycles for 1,001 requests, want 2", n)
	}
	if after.SyncedLogs-before.SyncedLogs != 65 {
		t.Errorf("%d logs were synced, want 65", after.SyncedLogs-before.SyncedLogs)
	}
}

// waitFor waits for a condition that depends on other goroutines.
func init() { poll.HangAfter = 10 * time.Second }

func TestRequestsAreAnsweredInOrder(t *testing.T) {
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	var next atomic.Int64
	var wg sync.WaitGroup
	for i := range int64(500) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, nil))
		wg.Add(1)
		l.Sync(nil, func(error) {
			if got := next.Add(1) - 1; got != i {
				t.Errorf("answer %d came as number %d", i, got)
			}
			wg.Done()
		})
	}
	wg.Wait()
}

func TestFailedSyncIsPermanent(t *testing.T) {
	d := &faultyDisk{}
	var fatal atomic.Int64
	s := openStore(t, t.TempDir(), withDisk(d), func(o *Options) { o.Fatal = func(error) { fatal.Add(1) } })
	l, other := openLog(t, s, "a-0"), openLog(t, s, "b-0")
	d.set(func(d *faultyDisk) { d.failSync = syscall.EIO })
	ask := func(l *Log) error {
		appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, nil))
		answer := make(chan error, 1)
		l.Sync(nil, func(err error) { answer <- err })
		return <-answer
	}
	if err := ask(l); !errors.Is(err, syscall.EIO) {
		t.Fatalf("a failed sync was answered with %v", err)
	}
	d.set(func(d *faultyDisk) { d.failSync = nil })
	for _, l := range []*Log{l, other} {
		if err := ask(l); !errors.Is(err, syscall.EIO) {
			t.Errorf("a sync after a failed one was answered with %v", err)
		}
	}
	s.syncer.fail(errors.New("and another one"))
	if fatal.Load() != 1 {
		t.Errorf("Fatal was called %d times", fatal.Load())
	}
	if err := s.Close(); err == nil {
		t.Error("the store says that it was closed cleanly")
	}
	if _, err := os.Stat(filepath.Join(s.opts.Dir, cleanFile)); err == nil {
		t.Error("there is a mark of a clean stop")
	}
}

// A sync that no request waits for may be the only one that reports lost data or names.
func TestEveryFailedSyncStopsNode(t *testing.T) {
	dropHead := func(l *Log) { _, _ = l.DropHead(1) }
	saveState := func(l *Log) { l.SaveState(1, []byte("x"), nil) }
	for _, c := range []struct {
		do      func(*Log)
		failing string
	}{
		{dropHead, manifestFileName + tempSuffix}, {dropHead, "a-0"},
		{saveState, segmentName(1) + stateSuffix + tempSuffix}, {saveState, "a-0"},
	} {
		d := &faultyDisk{}
		fatal := make(chan error, 1)
		s := openStore(t, t.TempDir(), withDisk(d), func(o *Options) { o.Fatal = func(err error) { fatal <- err } })
		l := openLog(t, s, "a-0")
		appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		syncLog(t, l, nil)
		d.set(func(d *faultyDisk) { d.failSyncOf = c.failing })
		c.do(l)
		done := make(chan struct{})
		s.runInBackground(func() { close(done) })
		<-done
		select {
		case err := <-fatal:
			if !errors.Is(err, syscall.EIO) {
				t.Errorf("after a failed sync of %s the node ends with %v", c.failing, err)
			}
		default:
			t.Errorf("the node goes on after a failed sync of %s", c.failing)
		}
	}
}

// A power failure removes a new file's name unless its directory was synced.
func TestNewFilesDirectoriesAreSynced(t *testing.T) {
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), withDisk(d))
	withoutTicks(s)
	s.syncer.plan.syncAllUnsupported = true // so that each file is synced individually
	synced := func(do func()) string {
		d.reset()
		do()
		names, _ := d.syncs()
		return " " + names + " "
	}
	var l *Log
	if got := synced(func() { l = openLog(t, s, "a-0") }); !strings.Contains(got, " a-0 ") || !strings.Contains(got, " partitions ") {
		t.Errorf("create synced%s", got)
	}
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	if got := synced(func() { l.Roll(); syncLog(t, l, nil) }); !strings.Contains(got, " a-0 ") || !strings.Contains(got, segmentName(1)) {
		t.Errorf("roll synced%s", got)
	}
	appendTo(t, l, recordsFrame(1, 1, 1, 1, nil), recordsFrame(1, 2, 1, 1, nil))
	got := synced(func() { l.TruncateBack(2) })
	if !strings.Contains(got, segmentName(2)) || !strings.HasSuffix(got, " manifest.tmp a-0 ") {
		t.Errorf("truncate synced%s", got)
	}
	if got := synced(func() { l.DropHead(1) }); !strings.Contains(got, " a-0 ") || !strings.Contains(got, " manifest.tmp ") {
		t.Errorf("drop synced%s", got)
	}
	l.Close()
	if got := synced(func() { s.Remove("a-0") }); !strings.Contains(got, " trash ") || !strings.Contains(got, " partitions ") {
		t.Errorf("remove synced%s", got)
	}
}

// After SyncLater, the data and then its recovery point become durable without another request.
func TestSyncLaterNeedsNoFurtherRequest(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	began := time.Now()
	l.SyncLater(&HardState{Term: 1})
	poll.Until(t, "the recovery point and the term are in the journal", func() bool {
		k, _ := s.journal.lookup("a-0")
		return k.recoveryPoint.last == 1 && k.state.Term == 1
	})
	if took := time.Since(began); took < maxSyncDelay/2 {
		t.Errorf("it came after %v: what has no hurry should wait for company", took)
	}
}

// After the last request, the journal is synced once more, for the recovery points that were written after the last
// sync.
func TestLastRecoveryPointBecomesDurable(t *testing.T) {
	t.Parallel()
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), withDisk(d))
	l := openLog(t, s, "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	syncLog(t, l, nil)
	d.reset()
	poll.Until(t, "only the journal is synced", func() bool { names, all := d.syncs(); return names == journalFile && all == 0 })
}

// The recovery point on disk never claims more than was synced, and is at most one cycle behind.
func TestRecoveryPointNeverExceedsSyncedData(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, withoutCommitLog)
	l := openLog(t, s, "a-0")
	for i := range int64(5) {
		appendTo(t, l, recordsFrame(1, i, 1, 1, nil))
		syncLog(t, l, nil)
		k, ok := s.journal.lookup("a-0")
		if want := (position{1, l.tail.end, uint64(i + 1)}); !ok || i > 0 && k.recoveryPoint.last < uint64(i) ||
			want.before(k.recoveryPoint) {
			t.Fatalf("recovery point %+v with the log at %+v", k.recoveryPoint, want)
		}
	}
}

func TestSyncPlanAvoidsExpensiveFileSystemSync(t *testing.T) {
	p := syncPlan{syncAllCost: time.Second, syncFileCost: time.Millisecond}
	if p.prefersSyncAll(10) || !p.prefersSyncAll(5000) || p.prefersSyncAll(minSyncAllFiles-1) {
		t.Error("one sync of a second is compared wrongly with syncs of a millisecond each")
	}
	files := []*os.File{}
	for i := range minSyncAllFiles {
		f, err := os.Create(filepath.Join(t.TempDir(), fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files = append(files, f)
	}
	tries := 0
	for ; !p.prefersSyncAll(minSyncAllFiles) && tries < 2000; tries++ {
		if _, err := p.sync(realDisk{}, nil, files, 0, &counters{}); err != nil {
			t.Fatal(err)
		}
	}
	if tries == 2000 {
		t.Error("a file system that was slow once is never tried again")
	}
}

// A cycle syncs the journal if it has new hard states, removals, or recovery points that were moved back.
func TestJournalIsSyncedOnlyForRequiredRecords(t *testing.T) {
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), withDisk(d), withoutCommitLog)
	withoutTicks(s)
	s.syncer.plan.syncAllUnsupported = true // so that each file is synced individually
	l := openLog(t, s, "a-0")
	syncLog(t, l, nil)
	for _, c := range []struct {
		name string
		do   func()
		want bool
	}{
		{"records", func() { syncLog(t, l, nil) }, false},
		{"a hard state", func() { syncLog(t, l, &HardState{Term: 2, Vote: 1}) }, true},
		{"records behind it", func() { syncLog(t, l, nil) }, false},
		{"a truncation", func() { l.TruncateBack(l.LastIndex() - 2) }, true},
		{"a removal", func() { l.Close(); s.Remove("a-0") }, true},
	} {
		if l.checkUsable("") == nil {
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, nil))
		}
		d.reset()
		c.do()
		if names, _ := d.syncs(); strings.Contains(names, journalFile) != c.want {
			t.Errorf("%s: synced %s", c.name, names)
		}
	}
}

// Recovery points become durable within about a second, both under constant load and without further requests.
func TestRecoveryPointsAreDurableWithinASecond(t *testing.T) {
	t.Parallel()
	d := &faultyDisk{}
	s := openStore(t, t.TempDir(), withDisk(d))
	s.syncer.plan.syncAllUnsupported = true
	l := openLog(t, s, "a-0")
	once := func() bool {
		names, _ := d.syncs()
		return strings.Contains(names, journalFile)
	}
	syncLog(t, l, &HardState{Term: 1})
	d.reset()
	for end := time.Now().Add(poll.HangAfter); !once(); time.Sleep(100 * time.Microsecond) { // the syncer must stay busy
		appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, nil))
		syncLog(t, l, nil)
		if time.Now().After(end) {
			t.Fatal("got no sync of the journal during appends, want one")
		}
	}
	appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, nil))
	syncLog(t, l, nil)
	d.reset()
	poll.Until(t, "a sync without appends", once)
}

// BenchmarkSyncFiles shows the number of files from which on syncing the whole file system is cheaper (see syncPlan).
func BenchmarkSyncFiles(b *testing.B) {
	for _, n := range []int{2, 4, 16, 64, 200} {
		for _, how := range []string{"each", "whole"} {
			b.Run(fmt.Sprintf("%d/%s", n, how), func(b *testing.B) {
				dir := b.TempDir()
				root, _ := os.Open(dir)
				defer root.Close()
				var files []*os.File
				for i := range n {
					f, err := os.Create(filepath.Join(dir, fmt.Sprint(i)))
					if err != nil {
						b.Fatal(err)
					}
					defer f.Close()
					files = append(files, f)
				}
				block := make([]byte, 4<<10)
				for b.Loop() {
					for _, f := range files {
						f.Write(block)
					}
					err := error(nil)
					if how == "each" {
						err = syncEach(realDisk{}, files)
					} else {
						err = realDisk{}.SyncAll(root)
					}
					if err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func TestStoreWithDriverSyncsFilesInOrder(t *testing.T) {
	r := startedRig(t, MinCommitLogBytes, 6)
	r.sync(r.logs[0], nil) // the others share the next cycle
	var want []string
	for _, l := range r.logs {
		r.append(l, 100)
		r.sync(l, r.vote(l))
		want = append(want, "sync "+l.name+"/"+segmentName(1))
	}
	r.ops = nil
	r.settle()
	if got := strings.Join(r.ops, ", "); !strings.Contains(got, strings.Join(want, ", ")) {
		t.Errorf("got the operations %s, want %q among them", got, want)
	}
}
