package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/test/scratch"
)

// queuedDisk is a network volume in the time of a synctest bubble: one queue, a throughput and a latency. It makes nothing durable,
// and only records what would be.
type queuedDisk struct {
	noBallastDisk
	perMiB, latency time.Duration
	probes          atomic.Int64

	mu            sync.Mutex
	busyUntil     time.Time
	clean         map[string]int64 // bytes of each file that were written back
	synced        map[string]int64 // bytes that each file had when its last completed sync began
	writeBacks    int
	failWriteBack error
}

func newQueuedDisk(mibPerSecond int, latency time.Duration) *queuedDisk {
	return &queuedDisk{perMiB: time.Second / time.Duration(mibPerSecond), latency: latency, clean: map[string]int64{},
		synced: map[string]int64{}}
}

func (d *queuedDisk) transfer(n int64) {
	d.mu.Lock()
	if now := time.Now(); d.busyUntil.Before(now) {
		d.busyUntil = now
	}
	d.busyUntil = d.busyUntil.Add(d.perMiB * time.Duration(n) / (1 << 20))
	done := d.busyUntil.Add(d.latency)
	d.mu.Unlock()
	time.Sleep(time.Until(done))
}

func (d *queuedDisk) WriteBack(f *os.File, _, n int64) error {
	d.mu.Lock()
	d.writeBacks++
	d.clean[f.Name()] += n
	err := d.failWriteBack
	d.failWriteBack = nil // the kernel reports it once
	d.mu.Unlock()
	d.transfer(n)
	return err
}

func (d *queuedDisk) Sync(f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	d.mu.Lock()
	dirty := max(0, info.Size()-d.clean[f.Name()])
	d.clean[f.Name()] += dirty
	d.mu.Unlock()
	if dirty > 0 {
		d.transfer(dirty)
	}
	d.transfer(commitBlock) // the file system's journal
	d.mu.Lock()
	d.synced[f.Name()] = max(d.synced[f.Name()], info.Size())
	d.mu.Unlock()
	return nil
}

// checkDurable fails if a power cut now could lose bytes before end. A write-back makes nothing durable: the file's size is not stored.
func (d *queuedDisk) checkDurable(dir string, end position) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	path := segmentPath(dir, end.file)
	if d.synced[path] < end.pos {
		return fmt.Errorf("got a response with %d bytes of %s synced, want %d", d.synced[path], path, end.pos)
	}
	return nil
}

// syncChecked is Log.Sync after an append of that size. On a queuedDisk, a response before the sync of the file is an error, unless
// the append is small enough for the commit log.
func syncChecked(l *Log, size int, done func(error)) {
	d, isQueued := l.store.opts.Disk.(*queuedDisk)
	end := l.position()
	l.Sync(nil, func(err error) {
		if err == nil && isQueued && size > maxCommittedAppend {
			err = d.checkDurable(l.dir, end)
		}
		done(err)
	})
}

func (d *queuedDisk) SyncAll(*os.File) error { return ErrNoSyncAll }

func (d *queuedDisk) WriteDirect(_ *os.File, p []byte, _ int64) error {
	d.transfer(int64(len(p)))
	return nil
}

func (d *queuedDisk) Probe(*os.File) error {
	d.probes.Add(1)
	d.transfer(commitBlock)
	return nil
}

// queue returns how long a write would wait now, besides the latency.
func (d *queuedDisk) queue() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Until(d.busyUntil)
}

func (d *queuedDisk) countWriteBacks() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writeBacks
}

// onQueuedDisk runs a test with a store on d, in a bubble.
func onQueuedDisk(t *testing.T, d *queuedDisk, test func(*testing.T, *Store), change ...func(*Options)) {
	dir := scratch.Dir(t)
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, dir, slices.Insert(change, 0, withDisk(d), func(o *Options) { o.Reserve = 1 })...)
		s.syncer.group.isEnabled = true // whichever file system has dir
		test(t, s)
	})
}

// produce appends a record of that size, and returns how long it took to become durable.
func produce(l *Log, size int) (time.Duration, error) {
	began, done := time.Now(), make(chan error, 1)
	if err := l.Append(l.LastIndex()+1, []Frame{recordsFrame(1, l.NextOffset(), 1, 1, make([]byte, size))}); err != nil {
		return 0, err
	}
	syncChecked(l, size, func(err error) { done <- err })
	err := <-done
	return time.Since(began), err
}

func mustProduce(t *testing.T, l *Log, size int) time.Duration {
	took, err := produce(l, size)
	if err != nil {
		t.Errorf("producing %d bytes: %v", size, err)
	}
	return took
}

// lightClient returns a log whose appends have activated the pacer.
func lightClient(t *testing.T, s *Store) *Log {
	l := openLog(t, s, "light-0")
	for range 2 * lightRequests {
		mustProduce(t, l, 100)
	}
	if !s.pacer.isActive() {
		t.Fatal("got an inactive pacer after small appends, want an active one")
	}
	return l
}

// crowd has eight logs produce rounds of 2 MiB, and calls beside again and again meanwhile. It returns their MiB/s.
func crowd(t *testing.T, s *Store, rounds int, beside func()) float64 {
	var left atomic.Int32
	left.Store(8)
	began := time.Now()
	for i := range 8 {
		l := openLog(t, s, fmt.Sprintf("bulk%d-%d", began.UnixMilli(), i))
		go func() {
			defer left.Add(-1)
			for range rounds {
				time.Sleep(time.Duration(1+i) * time.Microsecond) // so that the scheduler does not decide which logs share a cycle
				mustProduce(t, l, 2<<20)
			}
		}()
	}
	for left.Load() > 0 {
		time.Sleep(time.Millisecond)
		beside()
	}
	return float64(16*rounds) / time.Since(began).Seconds()
}

func TestLightClientHardlyWaitsForACrowdWhichKeepsTheDiskBusy(t *testing.T) {
	for _, disk := range []struct {
		name         string
		mibPerSecond int
		latency      time.Duration
	}{
		{"cloud volume", 125, time.Millisecond},
		{"high latency", 125, 5 * time.Millisecond},
		{"high throughput", 500, time.Millisecond},
	} {
		t.Run(disk.name, func(t *testing.T) {
			onQueuedDisk(t, newQueuedDisk(disk.mibPerSecond, disk.latency), func(t *testing.T, s *Store) {
				light := lightClient(t, s)
				var waits []time.Duration
				rate := crowd(t, s, 6, func() { waits = append(waits, mustProduce(t, light, 100)) })
				slices.Sort(waits)
				if got, want := waits[len(waits)*9/10], 3*disk.latency+7*time.Millisecond; got > want {
					t.Errorf("got a 90th percentile of %v in virtual time, want at most %v", got, want)
				}
				if want := 0.6 * float64(disk.mibPerSecond); rate < want {
					t.Errorf("got %.0f MiB/s for the crowd in virtual time, want at least %.0f", rate, want)
				}
			})
		})
	}
}

// It moves much data through the same goroutines as a smaller test in this file.
//
//troupe:norace
func TestRareLightWritesCostACrowdLittleAndFindAShortQueue(t *testing.T) {
	for _, c := range []struct {
		latency        time.Duration
		commitLogBytes int64
	}{{time.Millisecond, 0}, {3 * time.Millisecond, 0}, {8 * time.Millisecond, 0}, {8 * time.Millisecond, -1}} {
		t.Run(fmt.Sprint(c.latency, " ", c.commitLogBytes), func(t *testing.T) {
			d := newQueuedDisk(125, c.latency)
			onQueuedDisk(t, d, func(t *testing.T, s *Store) {
				alone := crowd(t, s, 4, func() {})
				light := lightClient(t, s)
				time.Sleep(5 * time.Second)
				mustProduce(t, light, 100)
				crowd(t, s, 4, func() {}) // the window adapts
				var queues []time.Duration
				beside := crowd(t, s, 4, func() { queues = append(queues, d.queue()) })
				if beside < 0.9*alone {
					t.Errorf("got %.0f MiB/s in virtual time, want at least 90%% of the %.0f without the light client", beside, alone)
				}
				slices.Sort(queues)
				if got, want := queues[len(queues)/2], 3*c.latency+7*time.Millisecond; got > want {
					t.Errorf("got a median queue of %v in virtual time, want at most %v", got, want)
				}
			}, func(o *Options) { o.CommitLogBytes = c.commitLogBytes })
		})
	}
}

func TestProbesEndWithTheBulkIOAndLeaveNoFile(t *testing.T) {
	d := newQueuedDisk(125, time.Millisecond)
	onQueuedDisk(t, d, func(t *testing.T, s *Store) {
		lightClient(t, s)
		mustProduce(t, openLog(t, s, "bulk-0"), 8<<20)
		time.Sleep(100 * time.Millisecond)
		during := d.probes.Swap(0)
		time.Sleep(time.Minute)
		if after := d.probes.Load(); during == 0 || after != 0 {
			t.Errorf("got %d probes during a large append and %d after it, want some and none", during, after)
		}
		if files, err := os.ReadDir(filepath.Join(s.opts.Dir, trashDir)); len(files) > 0 || err != nil {
			t.Errorf("got %v and %v in the trash, want nothing", files, err)
		}
	})
}

func TestWindowGrowsOnADiskThatWasNeverIdle(t *testing.T) {
	p := newPacer(&Options{})
	p.wasFull = true
	p.observe(8*time.Millisecond, true, growthPerWrite)
	if p.window <= leastWindow {
		t.Errorf("got a window of %d bytes after the fastest write so far, want more than %d", p.window, leastWindow)
	}
}

// slowReads is a volume that takes seconds to read the files of the log old-0.
type slowReads struct{ *queuedDisk }

func (d slowReads) ReadAt(f *os.File, p []byte, off int64) (int, error) {
	if filepath.Base(filepath.Dir(f.Name())) == "old-0" {
		time.Sleep(2 * time.Second)
	}
	return d.queuedDisk.ReadAt(f, p, off)
}

func TestSyncsAndOwnersDoNotWaitForSlowReaders(t *testing.T) {
	d := newQueuedDisk(125, time.Millisecond)
	onQueuedDisk(t, d, func(t *testing.T, s *Store) {
		old, bulk := openLog(t, s, "old-0"), openLog(t, s, "bulk-0")
		mustProduce(t, old, 100)
		f, err := os.Open(old.tail.seg.path())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		lightClient(t, s)
		var readers sync.WaitGroup
		defer readers.Wait()
		for range 40 { // more than the greatest window holds. What lies beyond the end of a file is never in the page cache
			readers.Go(func() { _, _ = s.readerDisk.ReadAt(f, make([]byte, 1<<20), 0) })
		}
		synctest.Wait()
		began := time.Now()
		mustProduce(t, bulk, 2<<20)
		syncLog(t, bulk, &HardState{Term: 2, Vote: 1})
		_, err = bulk.Frames(1, 2, 4<<20)
		if err := errors.Join(err, s.syncLarge(fileWith(t, make([]byte, 1<<20)))); err != nil {
			t.Fatal(err)
		}
		if got, want := time.Since(began), 100*time.Millisecond; got > want {
			t.Errorf("got %v in virtual time for an append, a vote, a read by the owner and a copy, want at most %v", got, want)
		}
	}, withDisk(slowReads{d}))
}

func TestNothingIsPacedWithoutALightClient(t *testing.T) {
	d := newQueuedDisk(125, time.Millisecond)
	onQueuedDisk(t, d, func(t *testing.T, s *Store) {
		lightClient(t, s)
		time.Sleep(2 * pacedFor)
		crowd(t, s, 1, func() {})
		if got := d.countWriteBacks(); got != 0 {
			t.Errorf("got %d write-backs, want none", got)
		}
	})
}

func TestPacerStaysActiveBetweenCommitsOfAConsumer(t *testing.T) {
	onQueuedDisk(t, newQueuedDisk(125, time.Millisecond), func(t *testing.T, s *Store) {
		light := lightClient(t, s)
		time.Sleep(5 * time.Second)
		mustProduce(t, light, 100)
		time.Sleep(5 * time.Second)
		if !s.pacer.isActive() {
			t.Error("got an inactive pacer when the next commit is due, want an active one")
		}
	})
}

func TestVotePassesLargeAppendsAndCheckpointDoesNot(t *testing.T) {
	onQueuedDisk(t, newQueuedDisk(125, time.Millisecond), func(t *testing.T, s *Store) {
		lightClient(t, s)
		bulk, voter := openLog(t, s, "bulk-0"), openLog(t, s, "voter-0")
		appendTo(t, bulk, recordsFrame(1, 0, 1, 1, make([]byte, 16<<20)))
		order := make(chan string, 3)
		bulk.Sync(nil, func(error) { order <- "append" })
		s.syncer.afterSyncs(func(error) { order <- "checkpoint" })
		voter.Sync(&HardState{Term: 2, Vote: 1}, func(error) { order <- "vote" })
		if got, want := []string{<-order, <-order, <-order}, []string{"vote", "append", "checkpoint"}; !slices.Equal(got, want) {
			t.Errorf("got responses in the order %v, want %v", got, want)
		}
	})
}

func TestManyReadersLeaveHalfOfTheDiskToAppends(t *testing.T) {
	d := newQueuedDisk(125, time.Millisecond)
	onQueuedDisk(t, d, func(t *testing.T, s *Store) {
		lightClient(t, s)
		var readers sync.WaitGroup
		defer readers.Wait()
		for range 50 {
			readers.Go(func() {
				job := bulkJob{pacer: s.pacer, lane: &s.pacer.readers}
				job.start(0, 4<<20, func(_, n int64) (int64, error) { d.transfer(n); return n, nil })
				_ = job.wait()
			})
		}
		synctest.Wait()
		if got, want := mustProduce(t, openLog(t, s, "bulk-0"), 4<<20), 4*4*d.perMiB; got > want {
			t.Errorf("got %v in virtual time for 4 MiB beside 50 readers, want at most %v", got, want)
		}
	})
}

func TestRequestDoesNotPassThatOfAnEarlierOpening(t *testing.T) {
	large := &handle{}
	large.written.Store(8 << 20)
	p := postponement{isLimited: true, allowance: leastWindow}
	got := []bool{p.postpones(&logSyncs{name: "a-0", next: syncRequest{files: []*handle{large}}}), p.postpones(&logSyncs{name: "a-0"}),
		p.postpones(&logSyncs{name: "b-0"})}
	if want := []bool{true, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v for a large request, one of the same log and one of another, want %v", got, want)
	}
}

func TestLogThatGrowsFasterThanTheDiskIsStillSynced(t *testing.T) {
	large := &handle{}
	g := &logSyncs{name: "a-0", next: syncRequest{files: []*handle{large}}}
	y := &syncer{urgent: []*logSyncs{g}}
	for range 2 * extraWriteBack / (sliceWindows * leastWindow) {
		large.written.Add(sliceWindows * leastWindow)
		y.takeSlice(leastWindow)
		large.written.Add(sliceWindows * leastWindow)
		if p := (postponement{isLimited: true, allowance: leastWindow}); !p.postpones(g) {
			return
		}
	}
	t.Errorf("got a request that is still postponed after %d bytes, want it synced", g.next.writtenBack)
}

func TestFailedWriteBackIsAFailedSync(t *testing.T) {
	for name, write := range map[string]func(*testing.T, *Store) error{
		"append": func(t *testing.T, s *Store) error {
			_, err := produce(openLog(t, s, "bulk-0"), 4<<20)
			return err
		},
		"compaction or move": func(t *testing.T, s *Store) error {
			return s.syncLarge(fileWith(t, make([]byte, 1<<20)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newQueuedDisk(125, time.Millisecond)
			var fatal error
			onQueuedDisk(t, d, func(t *testing.T, s *Store) {
				light := lightClient(t, s)
				d.failWriteBack = syscall.EIO
				err := write(t, s)
				_, later := produce(light, 100)
				if !errors.Is(err, syscall.EIO) || !errors.Is(later, syscall.EIO) || !errors.Is(fatal, syscall.EIO) {
					t.Errorf("got %v, then %v for another log, and %v as fatal; want EIO each time", err, later, fatal)
				}
			}, func(o *Options) { o.Fatal = func(err error) { fatal = err } })
		})
	}
}

func fileWith(t *testing.T, data []byte) *os.File {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestPacedReadBeyondTheEndReturnsWhatTheFileHas(t *testing.T) {
	data := make([]byte, 3*leastWindow+1000)
	for i := range data {
		data[i] = byte(i / 1000)
	}
	now := time.Now()
	s := openStore(t, scratch.Dir(t), func(o *Options) { o.Now = func() time.Time { return now } })
	s.pacer.activate()
	got := make([]byte, 2*len(data))
	n, err := s.readerDisk.ReadAt(fileWith(t, data), got, 7)
	if !bytes.Equal(got[:n], data[7:]) || !errors.Is(err, io.EOF) {
		t.Errorf("got %d bytes and %v, want the file's last %d and EOF", n, err, len(data)-7)
	}
}
