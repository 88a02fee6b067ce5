//go:build e2e

package disk

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/troupe/troupe/gateway/client/streams"
)

const shared = 8

// numbered returns the nth write of a series. It adds one key, and replaces the values of the shared keys.
func numbered(n int) []streams.Entry {
	entries := []streams.Entry{{Key: fmt.Sprintf("own %08d", n), Value: []byte{}}}
	for i := range shared {
		entries = append(entries, streams.Entry{Key: fmt.Sprint("shared ", i), Value: fmt.Appendf(nil, "%-500d", n)})
	}
	return entries
}

// wantPrefix requires that a store has the first writes of the series and nothing else, and returns their number.
func wantPrefix(t *testing.T, store streams.Store) int {
	t.Helper()
	got, err := store.Scan("", "\xff", math.MaxInt)
	if must(t, err); len(got) == 0 {
		return 0
	}
	writes := max(len(got)-shared, 1)
	var want []streams.Entry
	for n := range writes - 1 {
		want = append(want, streams.Entry{Key: fmt.Sprintf("own %08d", n)})
	}
	for i, e := range append(want, numbered(writes-1)...) {
		if i >= len(got) || got[i].Key != e.Key || !bytes.Equal(got[i].Value, e.Value) {
			t.Fatalf("entry %d of %d: got %.20q, want %.20q", i, len(got), got[i:min(i+1, len(got))], e)
		}
	}
	return writes
}

const writerVariable = "TROUPE_TEST_WRITE_STATE_IN"

// TestMain runs a writer instead of the tests if the environment names its directory. It continues the series, and prints a line after
// every 200 writes. Once nobody reads them, it ends.
func TestMain(m *testing.M) {
	dir := os.Getenv(writerVariable)
	if dir == "" {
		os.Exit(m.Run())
	}
	storage, err := Open(dir, CacheBytes(leastCacheBytes))
	if err != nil {
		panic(err)
	}
	store, _ := storage.Open("s")
	own, err := store.Scan("own", "owo", math.MaxInt)
	for n := 1; err == nil; n++ {
		if err = store.Write(numbered(len(own) + n - 1)); n%200 == 0 {
			fmt.Println(n)
		}
	}
	panic(err)
}

func TestAKilledProcessLosesOnlyItsLatestWritesAndReleasesTheDirectory(t *testing.T) {
	dir, before := t.TempDir(), 0
	for range 3 {
		writer := exec.CommandContext(t.Context(), os.Args[0])
		writer.Env, writer.Stderr = append(os.Environ(), writerVariable+"="+dir), os.Stderr
		out, err := writer.StdoutPipe()
		must(t, err)
		must(t, writer.Start())
		if !bufio.NewScanner(out).Scan() {
			t.Fatalf("got the end of the writer with %v, want a line", writer.Wait())
		}
		if _, err := Open(dir); !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), dir) {
			t.Errorf("while the writer runs: got %v, want ErrInUse with the directory", err)
		}
		must(t, writer.Process.Kill())
		writer.Wait()
		storage := openSmall(t, dir)
		got := wantPrefix(t, storeOf(t, storage, "s"))
		if got <= before { // 200 writes fill several buffers, whose logs are synced
			t.Errorf("got %d writes, want more than %d", got, before)
		}
		before = got
		must(t, storage.Close())
	}
}

func TestAPowerLossLosesOnlyTheLatestWrites(t *testing.T) {
	const dir = "/state"
	in := func(files vfs.FS) Option { return func(o *options) { o.files = files } }
	files, random := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2))
	store := storeOf(t, openSmall(t, dir, in(files)), "s")
	for n := range 400 {
		if must(t, store.Write(numbered(n))); n%23 == 0 {
			left := files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: n % 3 * 45, RNG: random})
			after := openSmall(t, dir, in(left))
			wantPrefix(t, storeOf(t, after, "s"))
			must(t, after.Close())
		}
	}
}

// filled returns a directory with 100 writes, which are in tables, and one more in the log.
func filled(t *testing.T) (dir string) {
	dir = filepath.Join(t.TempDir(), "new", "state")
	storage := openSmall(t, dir)
	for n := range 101 {
		if must(t, storeOf(t, storage, "s").Write(numbered(n))); n == 99 {
			must(t, storage.db.Flush())
		}
	}
	must(t, storage.Close())
	return dir
}

func TestCloseKeepsAllWritesAndEndsTheUseOfStores(t *testing.T) {
	dir := filled(t)
	storage := openSmall(t, dir)
	store := storeOf(t, storage, "s")
	if got := wantPrefix(t, store); got != 101 {
		t.Errorf("got %d writes, want 101", got)
	}
	if _, err := Open(dir + "/."); !errors.Is(err, ErrInUse) {
		t.Errorf("opening it again: got %v, want %v", err, ErrInUse)
	}
	must(t, storage.Close())
	if _, err := store.Get("key"); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("after Close: got %v, want %v", err, fs.ErrClosed)
	}
}

func TestACorruptStoreSaysToDeleteTheDirectory(t *testing.T) {
	overwrite := func(file string) error {
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte("damage"), 10)
		return errors.Join(err, f.Close())
	}
	for _, c := range []struct {
		files  string
		damage func(string) error
	}{{"*.sst", overwrite}, {"*.sst", os.Remove}, {"MANIFEST-*", overwrite}, {"MANIFEST-*", os.Remove}, {"marker.*", os.Remove}} {
		dir := filled(t)
		files, _ := filepath.Glob(filepath.Join(dir, c.files))
		for _, file := range files {
			must(t, c.damage(file))
		}
		storage, err := Open(dir)
		if err == nil {
			store := storeOf(t, storage, "s")
			_, err = store.Scan("", "\xff", math.MaxInt)
			if err := store.Write(numbered(0)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("a write after damage to %s: got %v, want %v", c.files, err, ErrCorrupt)
			}
			storage.Close()
		}
		if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), dir) {
			t.Errorf("damage to %s: got %v, want %q with the directory", c.files, err, ErrCorrupt)
		}
	}
}

func TestOpenRejectsWhatCannotHoldState(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	for _, c := range []struct {
		dir, want string
		cache     int64
	}{{"", "no name", 1 << 20}, {file, "not a directory", 1 << 20}, {t.TempDir(), "got 64, want at least 1048576", 64}} {
		if _, err := Open(c.dir, CacheBytes(c.cache)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}

// writeUntilFailure continues the series after its first write.
func writeUntilFailure(store streams.Store) (err error) {
	for n := 1; err == nil && n < 10_000; n++ {
		err = store.Write(numbered(n))
	}
	return err
}

func TestADeletedDirectoryIsAnErrorThatNamesIt(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	storage := openSmall(t, dir)
	store := storeOf(t, storage, "s")
	must(t, os.RemoveAll(dir))
	for call, err := range map[string]error{"Write": writeUntilFailure(store), "Close": storage.Close()} {
		if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), dir+": the directory was deleted") {
			t.Errorf("%s: got %v, want an error with the directory and the cause", call, err)
		}
	}
}

// flakyLogs fails one write to a log, after so many others.
type flakyLogs struct {
	vfs.FS
	left *atomic.Int64
}

func (f flakyLogs) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return file, err
	}
	return flakyLog{file, f.left}, nil
}

type flakyLog struct {
	vfs.File
	left *atomic.Int64
}

func (f flakyLog) Write(p []byte) (int, error) {
	if f.left.Add(-1) == -1 {
		n, _ := f.File.Write(p[:len(p)/2])
		return n, syscall.ENOSPC
	}
	return f.File.Write(p)
}

func TestAFailedWriteToTheLogIsAnErrorAndLosesOnlyTheLatestWrites(t *testing.T) {
	dir, files := t.TempDir(), flakyLogs{vfs.Default, new(atomic.Int64)}
	files.left.Store(2)
	storage := openSmall(t, dir, func(o *options) { o.files = files })
	store := storeOf(t, storage, "s")
	must(t, store.Write(numbered(0)))
	for call, err := range map[string]error{"Write": writeUntilFailure(store), "Close": storage.Close()} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: got %v, want %v", call, err, syscall.ENOSPC)
		}
	}
	wantPrefix(t, storeOf(t, openSmall(t, dir), "s"))
}
