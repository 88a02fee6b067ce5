package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/volume"
)

// thinVolume is a file system that can refuse to write blocks that were never written before, like a thin volume
// whose pool is full. It is a sparse file in a small XFS, which is then filled.
//
// Its loop device uses direct I/O, where XFS fails a request as a whole. A buffered write into a full pool is short instead, which the
// loop driver of some kernels reports as a success.
type thinVolume struct {
	t                  *testing.T
	pool, device, data string
}

func newThinVolume(t *testing.T, fs volume.FileSystem) *thinVolume {
	t.Helper()
	v := &thinVolume{t: t, pool: t.TempDir(), data: t.TempDir()}
	poolImage, image := filepath.Join(t.TempDir(), "pool"), filepath.Join(v.pool, "image")
	pool := volume.XFS
	pool.Bytes += fs.Bytes
	pool.Format(t, poolImage)
	v.need("mount", "-o", "loop", poolImage, v.pool)
	t.Cleanup(func() { v.unmount(v.pool) })
	fs.Format(t, image)
	v.need("fallocate", "--length", fmt.Sprint(fs.Bytes), image) // only blocks that are trimmed later can be refused
	out, err := exec.Command("losetup", "--find", "--show", "--direct-io=on", image).CombinedOutput()
	if err != nil {
		t.Fatalf("attaching %s: %v: %s", image, err, out)
	}
	v.device = strings.TrimSpace(string(out))
	t.Cleanup(func() { v.need("losetup", "--detach", v.device) })
	v.need("mount", v.device, v.data)
	t.Cleanup(func() { v.unmount(v.data) })
	v.need("fstrim", v.data)
	return v
}

func (v *thinVolume) run(command ...string) error {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return errors.New(command[0] + ": " + err.Error() + ": " + string(out))
	}
	return nil
}

// unmount waits until all descriptors are closed. If tidwall/wal could not sync a file, its descriptor is closed only
// by the garbage collector.
func (v *thinVolume) unmount(dir string) {
	v.t.Helper()
	var err error
	for range 100 {
		runtime.GC()
		if err = v.run("umount", dir); err == nil {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	v.t.Error(err)
}

func (v *thinVolume) need(command ...string) {
	v.t.Helper()
	if err := v.run(command...); err != nil {
		long.Missing(v.t, fmt.Errorf("a thin volume needs root and loop devices: %w", err))
	}
}

// refuse makes the volume refuse blocks that were never written, until accept is called.
func (v *thinVolume) refuse() {
	v.t.Helper()
	f, err := os.Create(filepath.Join(v.pool, "others"))
	if err != nil {
		v.t.Fatal(err)
	}
	defer f.Close()
	for end, step := int64(0), int64(64<<20); step >= 4096; {
		if unix.Fallocate(int(f.Fd()), 0, end, step) == nil {
			end += step
		} else {
			step /= 2
		}
	}
}

func (v *thinVolume) accept() {
	v.t.Helper()
	if err := os.Truncate(filepath.Join(v.pool, "others"), 0); err != nil { // a removed file is freed only later
		v.t.Fatal(err)
	}
}

// dropCaches clears the page cache, like a restart of the machine.
func (v *thinVolume) dropCaches() {
	v.t.Helper()
	v.unmount(v.data)
	v.need("mount", v.device, v.data)
}

// overlay returns a directory on an overlayfs over the volume, like that of a container without a volume of its own.
func (v *thinVolume) overlay() string {
	v.t.Helper()
	lower, merged := v.t.TempDir(), v.t.TempDir()
	upper, work := filepath.Join(v.data, "upper"), filepath.Join(v.data, "work")
	for _, dir := range []string{upper, work} {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			v.t.Fatal(err)
		}
	}
	v.need("mount", "-t", "overlay", "overlay", "-o", "lowerdir="+lower+",upperdir="+upper+",workdir="+work, merged)
	v.t.Cleanup(func() { v.unmount(merged) })
	return merged
}

// failingStore opens a store that reports a failed sync to the channel.
func failingStore(t *testing.T, dir string) (s *Store, failed chan error) {
	t.Helper()
	failed = make(chan error, 1)
	return openStore(t, dir, func(o *Options) {
		o.Reserve = 1 << 20
		o.Fatal = func(err error) { failed <- err }
	}), failed
}

// No log survives a device that drops a write and reports success, so the other tests rely on this.
func TestThinVolumeReportsPartlyRefusedWrite(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		v := newThinVolume(t, fs)
		f, err := os.Create(filepath.Join(v.data, "file"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		data := randomBytes(rand.New(rand.NewPCG(1, 19)), 64<<10)
		_, err = f.Write(data[:100])
		if err := errors.Join(err, allocate(f, int64(len(data))), syncFile(f)); err != nil {
			t.Fatal(err)
		}
		v.refuse()
		if _, err := f.Write(data[100:]); err != nil {
			t.Fatal(err)
		}
		if err := syncFile(f); err == nil {
			t.Error("a sync of one stored block and many refused ones: got success, want an error")
		}
	})
}

func TestRecordsSyncedAfterFailedSyncSurviveCacheLoss(t *testing.T) {
	long.Test(t)
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		t.Run("the page cache can be dropped", func(t *testing.T) {
			failedSync(t, fs, func(string) func() { return func() {} })
		})
		t.Run("the kernel has evicted the file", func(t *testing.T) {
			failedSync(t, fs, func(path string) func() { evictStart(t, path, 1<<30); return func() {} })
		})
		t.Run("another process has the file mapped", func(t *testing.T) {
			failedSync(t, fs, func(path string) func() { return mapAll(t, path) })
		})
	})
}

// With write.caching, records are acknowledged before they are synced, so a failed sync loses acknowledged ones. The kernel may evict the
// lost pages at any time, since it takes them for clean.
func TestFailedSyncMarksCachedLogAsIncomplete(t *testing.T) {
	long.Test(t)
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		for name, evicted := range map[string]int64{"nothing is evicted": 0, "the start is evicted": 1 << 20, "all is evicted": 1 << 30} {
			t.Run(name, func(t *testing.T) {
				v := newThinVolume(t, fs)
				dir := filepath.Join(v.data, "data")
				s, failed := failingStore(t, dir)
				l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 16))
				l.SetOwner(Owner{Replica: 1, Cached: true})
				appendTo(t, l, w.add(rng, 50_000))
				syncLog(t, l, &HardState{Term: 1})
				v.refuse()
				for range 40 {
					appendTo(t, l, w.add(rng, 50_000))
				}
				l.SyncLater(nil)
				<-failed
				s.Close()
				v.accept()
				evictStart(t, segmentPath(l.dir, 1), evicted)

				s, _ = failingStore(t, dir)
				l = openLog(t, s, "a-0")
				if got, want := l.Owner(), (Owner{Replica: 1, Cached: true, Forgot: true}); got != want {
					t.Errorf("owner after the start with %d of %d entries: got %+v, want %+v", l.LastIndex(), w.last(), got, want)
				}
				if damage := l.Damage(); len(damage) > 0 || l.LastIndex() < 1 {
					t.Fatalf("got %d entries and the damage %v, want at least the synced one and none", l.LastIndex(), damage)
				}
				w.firstFrames(l.LastIndex()).checkLog(t, l)
			})
		}
	})
}

// evictStart drops the first n bytes of a file from the page cache, as the kernel does when it needs memory.
func evictStart(t *testing.T, path string, n int64) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if n > 0 {
		evictPages(f, n)
	}
}

// The blocks of the commit log were written before, so it acknowledges appends for which the volume has no room in their segment.
func TestCommittedRecordsSurviveFailedCheckpoint(t *testing.T) {
	long.Test(t)
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		for name, limit := range map[string]int64{"the commit log has its size": 1 << 20, "it can't grow": 16 << 20} {
			t.Run(name, func(t *testing.T) {
				v := newThinVolume(t, fs)
				dir := filepath.Join(v.data, "data")
				s, d := openDrivenStore(t, dir, limit)
				l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 18))
				for s.Stats().CommitLogSize < 1<<20 {
					if err := writeDriven(t, d, l, w.add(rng, 20_000)); err != nil {
						t.Fatal(err)
					}
				}
				for range checkpointTicks + 2 {
					d.run(tickEvent)
					d.drain(syncEvent, pauseEvent)
				}
				v.refuse()
				synced, acked := w.last(), w.last()
				for acked < 1000 && writeDriven(t, d, l, w.add(rng, 20_000)) == nil {
					acked++
				}
				if err := s.Close(); err == nil || acked == synced {
					t.Fatalf("got %d acknowledged entries on the full volume, and the stop %v; want some, and an error", acked-synced, err)
				}
				v.accept()

				for range 2 {
					s, _ = failingStore(t, dir)
					if l = openLog(t, s, "a-0"); l.LastIndex() < acked || len(l.Damage()) > 0 {
						t.Fatalf("got %d entries and the damage %v, want at least %d and none", l.LastIndex(), l.Damage(), acked)
					}
					w.firstFrames(l.LastIndex()).checkLog(t, l)
					if err := s.Close(); err != nil {
						t.Fatal(err)
					}
					v.dropCaches()
				}
			})
		}
	})
}

// mapAll keeps a file's pages in the page cache until release is called.
func mapAll(t *testing.T, path string) (release func()) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if is, err := os.Stat(path); err != nil || os.SameFile(is, info) {
			t.Errorf("a file whose pages stay cached was not replaced by a copy (%v)", err)
		}
		unix.Munmap(mapped)
	}
}

// failedSync causes a failed sync, starts the store again, appends, and drops the page cache. hold is called with the
// segment before the first start.
func failedSync(t *testing.T, fs volume.FileSystem, hold func(path string) (release func())) {
	v := newThinVolume(t, fs)
	dir := filepath.Join(v.data, "data")
	s, failed := failingStore(t, dir)
	l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 14))
	for range 3 {
		appendTo(t, l, w.add(rng, 50_000))
	}
	syncLog(t, l, &HardState{Term: 1})
	time.Sleep(maxSyncDelay + 200*time.Millisecond) // the recovery point is durable
	v.refuse()
	lost := *w
	for range 40 { // the first ones may fit into blocks that were written before
		appendTo(t, l, lost.add(rng, 50_000))
	}
	l.Sync(nil, func(error) {})
	if err := <-failed; err == nil {
		t.Fatal("the volume refused the write, and the sync succeeded")
	}
	s.Close()
	v.accept()

	release := hold(segmentPath(l.dir, 1))
	s, _ = failingStore(t, dir)
	l = openLog(t, s, "a-0")
	release()
	if got, want := l.LastIndex(), w.last(); got < want {
		t.Fatalf("after the start the log ends with entry %d, but %d were synced", got, want)
	} else {
		w.frames = lost.frames[:got]
		w.next = l.NextOffset()
	}
	for range 2 {
		appendTo(t, l, w.add(rng, 50_000))
	}
	syncLog(t, l, &HardState{Term: 1})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	v.dropCaches()

	s, _ = failingStore(t, dir)
	l = openLog(t, s, "a-0")
	w.checkLog(t, l)
	if damage := l.Damage(); len(damage) > 0 {
		t.Errorf("damage after the page cache was lost: %v", damage)
	}
}

func TestSyncAllReportsRefusedWrites(t *testing.T) {
	long.Test(t)
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		for name, on := range map[string]func(*thinVolume) string{
			"directly":  func(v *thinVolume) string { return v.data },
			"overlayfs": (*thinVolume).overlay,
		} {
			t.Run(name, func(t *testing.T) {
				v := newThinVolume(t, fs)
				dir := on(v)
				root, err := os.Open(dir)
				if err != nil {
					t.Fatal(err)
				}
				defer root.Close()
				f, err := os.Create(filepath.Join(dir, "file"))
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				if err := errors.Join(syncFile(f), syncDir(realDisk{}, dir)); err != nil {
					t.Fatal(err)
				}
				v.refuse()
				if _, err := f.Write(randomBytes(rand.New(rand.NewPCG(1, 15)), 4<<20)); err != nil {
					t.Fatal(err)
				}
				if err := (realDisk{}).SyncAll(root); err == nil {
					t.Error("SyncAll: got success, want an error: the volume refused the writes")
				}
			})
		}
	})
}

func TestFreeSpaceUsesFragmentSize(t *testing.T) {
	st := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 25_000_000, Bavail: 12_800}
	free, total := spaceOf(&st)
	if want := int64(12_800 * 4096); free != want {
		t.Errorf("free: got %d, want %d", free, want)
	}
	if want := int64(25_000_000 * 4096); total != want {
		t.Errorf("total: got %d, want %d", total, want)
	}
}
