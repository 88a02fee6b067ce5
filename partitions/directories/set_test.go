package directories

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal"
)

// disk is the real disk with injected faults. It has little free space, so that stores keep no ballast.
type disk struct {
	wal.Disk
	mu     sync.Mutex
	broken string // path below which syncs fail
	before func() // is called before each change
	// beforeRename is called with the old path.
	beforeRename func(from string)
	beforeSync   func(path string)
	free         map[string]int // MiB by directory, default 100
}

const reserve = 98 << 20

func (d *disk) fault(f *os.File) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.broken != "" && strings.HasPrefix(f.Name(), d.broken) {
		return syscall.EIO
	}
	return nil
}

func (d *disk) change() {
	d.mu.Lock()
	before := d.before
	d.mu.Unlock()
	if before != nil {
		before()
	}
}

func (d *disk) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// enterSync runs the hooks of a sync or a direct write, and returns its fault.
func (d *disk) enterSync(f *os.File) error {
	d.change()
	d.mu.Lock()
	before := d.beforeSync
	d.mu.Unlock()
	if before != nil {
		before(f.Name())
	}
	return d.fault(f)
}

func (d *disk) Sync(f *os.File) error {
	if err := d.enterSync(f); err != nil {
		return err
	}
	return d.Disk.Sync(f)
}

func (d *disk) WriteDirect(f *os.File, p []byte, at int64) error {
	if err := d.enterSync(f); err != nil {
		return err
	}
	return d.Disk.WriteDirect(f, p, at)
}

func (d *disk) SyncAll(*os.File) error { return wal.ErrNoSyncAll } // each file is synced

func (d *disk) WriteAt(f *os.File, p []byte, at int64) (int, error) {
	d.change()
	return d.Disk.WriteAt(f, p, at)
}

func (d *disk) Rename(from, to string) error {
	d.change()
	d.mu.Lock()
	before := d.beforeRename
	d.mu.Unlock()
	if before != nil {
		before(from)
	}
	return d.Disk.Rename(from, to)
}

func (d *disk) Space(dir string) (free, total int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if mib, ok := d.free[filepath.Base(dir)]; ok {
		return int64(mib) << 20, 1 << 30, nil
	}
	return 100 << 20, 1 << 30, nil
}

// machine has a node with the data directories a, b and c, whose ids are their names.
type machine struct {
	*Set
	t      testing.TB
	base   string
	disk   *disk
	reopen func(log string)
	size   int        // of the payload of entries
	driver wal.Driver // of the stores, from the next start on; may be nil
}

func boot(t testing.TB, base string, names ...string) *machine {
	t.Helper()
	m := &machine{t: t, base: base, disk: &disk{Disk: wal.RealDisk()}, reopen: func(string) {}, size: 100}
	m.start(names...)
	return m
}

func (m *machine) start(names ...string) {
	m.t.Helper()
	open := func(path string, failed func(error)) (*wal.Store, error) {
		return wal.OpenStore(wal.Options{Dir: path, Log: zerolog.Nop(), Disk: m.disk, Fatal: failed, Reserve: reserve,
			Driver: m.driver})
	}
	o := Options{
		Pinned: "pinned", OpenStore: open, Disk: m.disk, Fatal: func(err error) { m.t.Error(err) }, Log: zerolog.Nop(),
		Reopen: func(log string) { m.reopen(log) }, CopyRate: func() int64 { return 0 }, Clock: clock.System(),
	}
	for _, name := range names {
		o.Directories = append(o.Directories, Directory{ID: name, Path: m.path(name)})
	}
	var err error
	if o.First, err = open(m.path(names[0]), o.Fatal); err != nil {
		m.t.Fatal(err)
	}
	if m.Set, err = Open(o); err != nil {
		m.t.Fatal(err)
	}
}

// Close closes all directories, also the first one.
func (m *machine) Close() error { return errors.Join(m.Set.Close(), m.o.First.Close()) }

func (m *machine) path(name string) string { return filepath.Join(m.base, name) }

func (m *machine) restart(names ...string) {
	m.t.Helper()
	if err := m.Close(); err != nil {
		m.t.Fatal(err)
	}
	m.start(names...)
}

// write appends an entry to a log and syncs it.
func (m *machine) write(l partitions.Log) error {
	last := l.LastIndex() + 1
	l.SetOwner(wal.Owner{Replica: 7})
	f := append(wal.NewFrame(m.size), make([]byte, m.size)...)
	f.Seal(wal.KindRecords, 3, l.NextOffset(), 1, 1)
	if err := l.Append(last, []wal.Frame{f}); err != nil {
		return err
	}
	done := make(chan error, 1)
	l.Sync(&wal.HardState{Term: 3, Vote: 7, Commit: last}, func(err error) { done <- err })
	return <-done
}

func (m *machine) open(log string) partitions.Log {
	m.t.Helper()
	l, err := m.Open(log)
	if err != nil {
		m.t.Fatal(err)
	}
	return l
}

// fill creates a log with n entries.
func (m *machine) fill(log string, n int) {
	m.t.Helper()
	l := m.open(log)
	for range n {
		if err := m.write(l); err != nil {
			m.t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		m.t.Fatal(err)
	}
}

// check checks that a log has n entries, and the hard state and the owner of the last one.
func (m *machine) check(log string, n uint64) {
	m.t.Helper()
	l := m.open(log)
	defer l.Close()
	if hs := (wal.HardState{Term: 3, Vote: 7, Commit: n}); l.LastIndex() != n || l.HardState() != hs || len(l.Damage()) > 0 {
		m.t.Errorf("log %s ends with entry %d, has the state %+v and the damage %v; want entry %d and %+v", log, l.LastIndex(),
			l.HardState(),
			l.Damage(), n, hs)
	}
	if o := l.Owner(); o != (wal.Owner{Replica: 7}) {
		m.t.Errorf("log %s belongs to %+v, want replica 7", log, o)
	}
}

func (m *machine) at(log string) string { return filepath.Base(m.Place(log).Path) }

func TestNewLogsAreSpreadAndFoundAgain(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b", "c")
	count := map[string]int{}
	for i := range 9 {
		log := fmt.Sprint("log-", i)
		m.fill(log, i+1)
		count[m.at(log)]++
	}
	if count["a"] != 3 || count["b"] != 3 || count["c"] != 3 {
		t.Errorf("9 logs are spread as %v, want 3 in each directory", count)
	}
	m.restart("a", "c", "b")
	defer m.Close()
	for i := range 9 {
		m.check(fmt.Sprint("log-", i), uint64(i+1))
	}
	if logs, err := m.Logs(); err != nil || len(logs) != 9 {
		t.Errorf("after the restart there are %d logs, %v; want 9", len(logs), err)
	}
}

func TestFullDirectoryGetsNoNewLogs(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer func() { m.Close() }()
	m.fill("first", 1)
	m.fill("before", 1)
	m.disk.set(func() { m.disk.free = map[string]int{"b": 1} })
	m.restart("a", "b")
	for i := range 3 {
		log := fmt.Sprint("log-", i)
		m.fill(log, 1)
		if m.at(log) != "a" {
			t.Errorf("%s was created in %s, whose disk is full", log, m.at(log))
		}
	}
	if a, b := m.RoomFor("log-0", 1), m.RoomFor("before", 1); a != nil || b == nil {
		t.Errorf("a has room: %v, and b has none: %v", a, b)
	}
}

func TestPinnedLogIsInFirstDirectory(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.disk.set(func() { m.disk.free = map[string]int{"b": 200} })
	m.fill("pinned", 1)
	m.fill("log", 1)
	if m.at("pinned") != "a" || m.at("log") != "b" {
		t.Errorf("the pinned log is in %s and another one in %s, want a and b, which has more room", m.at("pinned"), m.at("log"))
	}
}

func TestFailedSyncTakesOnlyItsDirectoryOffline(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer func() { _ = m.Close() }() // b can't be synced
	logs := map[string]partitions.Log{}
	var inB []string
	for i := range 6 {
		log := fmt.Sprint("log-", i)
		if logs[log] = m.open(log); m.write(logs[log]) != nil {
			t.Fatal("a log can't be written")
		}
		if m.at(log) == "b" {
			inB = append(inB, log)
		}
	}
	reopened := make(chan string, len(logs))
	m.reopen = func(log string) { reopened <- log }
	m.disk.set(func() { m.disk.broken = m.path("b") })
	if err := m.write(logs[inB[0]]); err == nil {
		t.Fatal("a write to the broken disk succeeded")
	}
	var failed []string
	for range inB {
		failed = append(failed, <-reopened)
	}
	if slices.Sort(failed); !slices.Equal(failed, inB) {
		t.Errorf("the logs %v were opened again, want %v", failed, inB)
	}
	for log, l := range logs {
		if slices.Contains(inB, log) {
			if _, err := m.Open(log); !errors.Is(err, partitions.ErrOffline) || m.Offline(log) == nil {
				t.Errorf("opening %s on the broken disk: %v, want ErrOffline", log, err)
			}
		} else if err := m.write(l); err != nil {
			t.Errorf("%s is on the good disk and can't be written: %v", log, err)
		}
	}
	m.fill("new", 1)
	if m.at("new") != "a" {
		t.Error("a new log was created on the broken disk")
	}
}

func TestLogOfMissingDirectoryIsKnownToBeLost(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	m.fill("first", 2)
	m.fill("second", 2)
	if m.at("second") != "b" {
		t.Fatalf("the second log is in %s", m.at("second"))
	}
	m.restart("a")
	l := m.open("second")
	if o := l.Owner(); !o.Missing || !o.Forgot || l.LastIndex() != 0 {
		t.Errorf("the log has %d entries and the owner %+v, want an empty one whose records are missing", l.LastIndex(), o)
	}
	m.check("first", 2)
	l.Close()
	m.restart("a", "b")
	m.check("second", 2)
	m.restart("a")
	if err := m.Remove("second"); err != nil { // another replica takes its place
		t.Fatal(err)
	}
	m.fill("second", 1)
	m.restart("a", "b")
	defer m.Close()
	m.check("second", 1)
	if logs, _ := m.Logs(); len(logs) != 2 {
		t.Errorf("there are the logs %v, want only one copy of each", logs)
	}
}

func TestRestoredLogGoesToADirectoryWithRoomForIt(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.disk.set(func() { m.disk.free = map[string]int{"b": 500} })
	for _, log := range []string{"x-0", "x-1"} {
		_, err := m.Found(log, wal.FoundPlan{Bytes: 50 << 20, Term: 1, State: func(_, _ uint64) ([]byte, error) { return []byte{1}, nil }})
		if err != nil || m.at(log) != "b" {
			t.Errorf("%s: got %v and the directory %s, want b", log, err, m.at(log))
		}
	}
}
