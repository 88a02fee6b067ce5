package wal

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
)

// manyLogs creates logs with size bytes each.
func manyLogs(t testing.TB, dir string, logs, size int) *Store {
	t.Helper()
	s := openStore(t, dir)
	payload := randomBytes(rand.New(rand.NewPCG(1, 1)), 60<<10)
	var wg sync.WaitGroup
	for i := range logs {
		l := openLog(t, s, fmt.Sprintf("p-%d", i))
		for at := 0; at < size; at += len(payload) {
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, payload))
		}
		wg.Add(1)
		l.Sync(nil, func(error) { wg.Done() })
	}
	wg.Wait()
	return s
}

func openAll(t testing.TB, s *Store, logs int) time.Duration {
	t.Helper()
	began := time.Now()
	var wg sync.WaitGroup
	for i := range logs {
		wg.Go(func() {
			if _, err := s.Open(fmt.Sprintf("p-%d", i)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	return time.Since(began)
}

// Idle logs have no buffers and no descriptors.
func TestIdleLogsHoldNoResources(t *testing.T) {
	const logs = 300
	dir := scratch.Dir(t)
	manyLogs(t, dir, logs, 120<<10).Close()
	var before, after runtime.MemStats
	s := openStore(t, dir)
	runtime.GC()
	runtime.ReadMemStats(&before)
	openAll(t, s, logs)
	runtime.GC()
	runtime.ReadMemStats(&after)
	if each := (int64(after.HeapAlloc) - int64(before.HeapAlloc)) / logs; each > 8<<10 {
		t.Errorf("an idle log holds %d bytes", each)
	}
	if st := s.Stats(); st.OpenTails != 0 || st.ReadFiles != 0 || st.TailBytes != 0 {
		t.Errorf("idle logs hold %+v", st)
	}
	runtime.KeepAlive(s)
}

// Tails that are opened concurrently can exceed the limit. If only one of them was closed for each new one, they would exceed
// it from then on, and every new one would wait.
func TestTailsAboveLimitAreClosedTogether(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	open := make([]*Log, 8)
	for i := range open {
		open[i] = openLog(t, s, fmt.Sprintf("p-%d", i))
		appendTo(t, open[i], recordsFrame(1, 0, 1, 1, nil))
		syncLog(t, open[i], nil)
	}
	s.tails.limit = 4
	l := openLog(t, s, "new")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, nil))
	if n := s.Stats().OpenTails; n != s.tails.limit {
		t.Errorf("%d tails are open, want %d", n, s.tails.limit)
	}
}

func TestTailsAreClosedToSaveDescriptors(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	s.tails.limit = 16
	const logs = 60
	open := make([]*Log, logs)
	for i := range open {
		open[i] = openLog(t, s, fmt.Sprintf("p-%d", i))
	}
	for range 3 {
		for _, l := range open {
			appendTo(t, l, recordsFrame(1, l.NextOffset(), 1, 1, []byte("x")))
			l.SyncLater(nil)
		}
	}
	poll.Until(t, "at most 16 tails are open", func() bool { return s.Stats().OpenTails <= 16 })
	for _, l := range open {
		syncLog(t, l, nil)
		if got := readAll(t, l.Reader(), 0, 3, 1000); len(got) != 3*62 {
			t.Fatalf("%d bytes are there", len(got))
		}
	}
}

// slowSyncs is a disk with slow syncs.
type slowSyncs struct{ Disk }

func (d slowSyncs) Sync(f *os.File) error {
	time.Sleep(20 * time.Millisecond)
	return d.Disk.Sync(f)
}

func (d slowSyncs) SyncAll(*os.File) error { return ErrNoSyncAll }

// While the disk is still busy with the first logs, more logs are written than may be open, as when a node starts.
func TestTailsStayWithinDescriptorLimitDuringSlowSyncs(t *testing.T) {
	s, err := OpenStore(Options{Dir: scratch.Dir(t), Log: zerolog.Nop(), Disk: slowSyncs{realDisk{}}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.tails.limit = 16
	open := make([]*Log, 100)
	for i := range open {
		open[i] = openLog(t, s, fmt.Sprintf("p-%d", i))
	}
	var synced sync.WaitGroup
	most := int64(0)
	for _, l := range open {
		appendTo(t, l, recordsFrame(1, 0, 1, 1, []byte("x")))
		most = max(most, s.tails.handles.Load())
		synced.Add(1)
		l.Sync(nil, func(error) { synced.Done() })
	}
	synced.Wait()
	if want := 16 + s.tails.spare(); most > want {
		t.Errorf("%d tails had a descriptor at a time, want at most %d", most, want)
	}
}

func TestTailThatWaitsForDescriptorHasLaterRequestsSynced(t *testing.T) {
	s := openStore(t, scratch.Dir(t))
	holder, waiter := openLog(t, s, "p-0"), openLog(t, s, "p-1")
	for range 5 { // the first ones don't find room in the commit log
		appendTo(t, holder, recordsFrame(1, holder.NextOffset(), 1, 1, nil))
		syncLog(t, holder, nil)
	}
	appendTo(t, holder, recordsFrame(1, holder.NextOffset(), 1, 1, nil))
	s.tails.limit = 1
	began, appended := time.Now(), make(chan error)
	go func() { appended <- waiter.Append(1, []Frame{recordsFrame(1, 0, 1, 1, nil)}) }()
	poll.Until(t, "the writer is closed", func() bool { return !holder.writer.isOpen() })
	time.Sleep(2 * promoteInterval)
	holder.Sync(nil, func(error) {}) // the commit log keeps the descriptor until a checkpoint
	inTime := time.Since(began) < handleWait/4
	if err := <-appended; err != nil {
		t.Fatal(err)
	}
	if !inTime {
		t.Skip("the machine is too slow to make the request in time")
	}
	s.syncer.mu.Lock()
	defer s.syncer.mu.Unlock()
	if got := s.syncer.dirtyLogs; got != 0 {
		t.Errorf("got %d logs that wait for a checkpoint, want 0: the append has waited for its timeout", got)
	}
}

// TestOpenManyLogs measures the duration of a start with 1,000 logs. TROUPE_WAL_OPEN is their total size in MiB.
func TestOpenManyLogs(t *testing.T) {
	mib, err := strconv.Atoi(os.Getenv("TROUPE_WAL_OPEN"))
	if err != nil {
		t.Skip("set TROUPE_WAL_OPEN to the MiB of data in 1,000 logs")
	}
	const logs = 1000
	dir := t.TempDir()
	s := manyLogs(t, dir, logs, mib<<20/logs)
	killed := t.TempDir()
	if err := os.CopyFS(killed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	s.Close()
	t.Logf("stop: %v", time.Since(began))
	for what, dir := range map[string]string{"clean stop": dir, "kill": killed} {
		began := time.Now()
		s := openStore(t, dir)
		store := time.Since(began)
		t.Logf("start after a %s: store %v, logs %v", what, store, openAll(t, s, logs))
		s.Close()
	}
}
