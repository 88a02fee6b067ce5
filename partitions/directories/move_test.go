package directories

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

// awaitMove waits until a log is in a directory and nowhere else.
func (m *machine) awaitMove(log, to string) {
	m.t.Helper()
	poll.Within(m.t, 20*time.Second, func() error {
		return poll.Want(m.at(log) == to && m.Place(log).Next == "", "the log is at %+v, want it in %s", m.Place(log), to)
	})
}

func (m *machine) move(log, to string) {
	m.t.Helper()
	if err := m.Move(log, m.path(to)); err != nil {
		m.t.Fatal(err)
	}
	m.awaitMove(log, to)
}

// The partition goes on writing until it is asked to open its log again.
func TestLogMovesWhileItIsWritten(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	m.size = 100 << 10
	l, n := m.open("log"), uint64(0)
	write := func(times int) {
		for range times {
			if err := m.write(l); err != nil {
				t.Error(err)
			}
			n++
		}
	}
	write(20)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	write(20)
	reopened := make(chan struct{})
	m.reopen = func(log string) {
		write(5)
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		l = m.open(log)
		write(5)
		close(reopened)
	}
	m.disk.set(func() { m.disk.free = map[string]int{"b": 200} })
	m.move("log", "b")
	<-reopened
	write(5)
	l.Close()
	m.check("log", n)
	m.restart("a", "b")
	defer m.Close()
	m.check("log", n)
	if logs, _ := m.Logs(); len(logs) != 1 {
		t.Errorf("there are the logs %v, want one", logs)
	}
}

// While most of a log is copied, about as much is written again.
func TestPartitionWaitsForLastRecordsOnlyWhenItsLogMoves(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.size = 1 << 20
	l := m.open("log")
	write := func(files int) {
		for range files {
			if err := errors.Join(m.write(l), l.Roll()); err != nil {
				t.Error(err)
			}
		}
	}
	write(8)
	var begun atomic.Bool
	m.disk.set(func() {
		m.disk.beforeSync = func(path string) {
			if strings.HasPrefix(path, m.path("b")) && !begun.Swap(true) { // on the goroutine that copies
				write(8)
			}
		}
	})
	m.reopen = func(log string) {
		if left := l.Size() - m.Place(log).Copied; left > maxPending {
			t.Errorf("%d bytes are left when the partition has to wait, want at most %d", left, maxPending)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		l = m.open(log)
	}
	m.disk.set(func() { m.disk.free = map[string]int{"b": 200} })
	m.move("log", "b")
	l.Close()
	m.check("log", 16)
}

func TestMoveReportsWhatItCantDo(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer func() { _ = m.Close() }()
	m.fill("log", 1)
	if err := m.Move("log", "/nowhere"); !errors.Is(err, ErrUnknown) {
		t.Errorf("moving to a directory that doesn't exist: %v, want ErrUnknown", err)
	}
	m.disk.set(func() { m.disk.broken = m.path("b") })
	if err := m.Move("log", m.path("b")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the move has ended", func() bool { return m.Place("log").Next == "" })
	m.check("log", 1)
	if err := m.Move("log", m.path("b")); !errors.Is(err, partitions.ErrOffline) {
		t.Errorf("moving to a directory that has failed: %v, want ErrOffline", err)
	}
}

func TestLogIsCreatedWhereItWasMovedBefore(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b", "c")
	defer m.Close()
	if err := m.Move("log", m.path("c")); err != nil {
		t.Fatal(err)
	}
	m.fill("log", 1)
	if m.at("log") != "c" {
		t.Errorf("the log was created in %s, want c", m.at("log"))
	}
}

// Readers and the cleaner delete files that the log has replaced, also after it was closed.
func TestLogMovesWhileFilesAreDeleted(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.fill("log", 3)
	dir := filepath.Join(m.path("a"), "partitions", "log")
	tail, replaced := fmt.Sprintf("%020d", 1), filepath.Join(dir, fmt.Sprintf("%020d-00000000", 1))
	m.disk.set(func() {
		m.disk.beforeSync = func(path string) {
			if filepath.Base(path) == tail && strings.HasPrefix(path, m.path("b")) { // files are copied in the order of their names
				_ = os.Remove(replaced)
			}
		}
	})
	l := m.open("log")
	m.reopen = func(string) {
		if err := errors.Join(os.WriteFile(replaced, nil, 0o640), l.Close()); err != nil {
			t.Error(err)
		}
		l = m.open("log")
	}
	m.move("log", "b")
	l.Close()
	m.check("log", 3)
}

// An operator moves a log while its partition creates it in another place.
func TestLogMovesWhenItHasJustBeenCreated(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.disk.set(func() { m.disk.free = map[string]int{"b": 200} }) // b is preferred
	placement, moved := filepath.Join(m.path("a"), placementFile), make(chan error, 1)
	var begun atomic.Bool
	m.disk.set(func() {
		m.disk.beforeSync = func(path string) {
			if path != placement || begun.Swap(true) {
				return
			}
			go func() { moved <- m.Move("log", m.path("a")) }()
			time.Sleep(50 * time.Millisecond) // by then, a move that does not wait has begun
		}
	})
	var l partitions.Log
	created := make(chan struct{})
	m.reopen = func(string) {
		<-created
		if err := errors.Join(m.write(l), l.Close()); err != nil {
			t.Error(err)
		}
		l = m.open("log")
	}
	l = m.open("log")
	close(created)
	if err := <-moved; err != nil {
		t.Fatal(err)
	}
	m.awaitMove("log", "a")
	l.Close()
	m.check("log", 1)
}

// A replica is replaced right after its log has moved. The new log is not deleted with the old copy.
func TestLogIsCreatedAgainRightAfterItsMove(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.fill("log", 3)
	m.disk.set(func() { m.disk.free = map[string]int{"a": 200} }) // a is preferred
	if err := m.Move("log", m.path("b")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the log is in b", func() bool { return m.at("log") == "b" })
	release := make(chan struct{})
	m.disk.set(func() {
		m.disk.beforeRename = func(from string) {
			if strings.HasPrefix(from, m.path("a")) {
				<-release
			}
		}
	})
	time.AfterFunc(50*time.Millisecond, func() { close(release) }) // by then, a new log that does not wait has been opened
	if err := m.Remove("log"); err != nil {
		t.Fatal(err)
	}
	m.fill("log", 1)
	if m.at("log") != "a" {
		t.Fatalf("the new log is in %s, want it where the old one was", m.at("log"))
	}
	m.running.Wait()
	m.check("log", 1)
}

// A partition that opens its log just when the log moves may still have found the old place. What it would write there is
// lost.
func TestOldCopyCantBeOpenedWhileLogMoves(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.fill("log", 3)
	recorded, opened := false, error(nil)
	m.disk.set(func() {
		m.disk.beforeSync = func(path string) {
			if path == filepath.Join(m.path("a"), placementFile) {
				recorded = true
				_, opened = m.o.First.Open("log")
			}
		}
	})
	if err := m.Move("log", m.path("b")); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the log is in b", func() bool { return m.at("log") == "b" })
	if !recorded || !errors.Is(opened, wal.ErrOpen) {
		t.Errorf("opening the old copy while the new place is recorded (%v): %v, want ErrOpen", recorded, opened)
	}
	m.running.Wait()
	m.check("log", 3)
}

// The copy of a move that has failed is being deleted. A partition that opens its log meanwhile must not complete it.
func TestFailedMoveIsNotCompleted(t *testing.T) {
	m := boot(t, t.TempDir(), "a", "b")
	defer m.Close()
	m.fill("log", 3)
	l := m.open("log")
	if err := errors.Join(l.Roll(), m.write(l), l.Close()); err != nil {
		t.Fatal(err)
	}
	begun, release := make(chan struct{}, 100), make(chan struct{})
	m.o.CopyRate = func() int64 {
		begun <- struct{}{}
		<-release
		return 0
	}
	if err := m.Move("log", m.path("b")); err != nil {
		t.Fatal(err)
	}
	<-begun
	m.mu.Lock()
	failing := m.moves["log"]
	m.mu.Unlock()
	m.disk.set(func() { m.disk.broken = m.path("b") })
	close(release)
	m.running.Wait()
	if failing.prepared.Load() {
		t.Error("a move whose copy is incomplete can be completed")
	}
	m.check("log", 4)
}

// inlineDriver runs all work of a store on the caller's goroutine. What a store delays waits until it is closed.
type inlineDriver struct{}

func (inlineDriver) SyncTakes(int) time.Duration  { return 0 }
func (inlineDriver) WriteTakes(int) time.Duration { return 0 }

func (inlineDriver) After(d time.Duration, f func()) (stop func()) {
	if d == 0 {
		f()
	}
	return func() {}
}

// Before each change that a move makes to the disks, their content is copied. A start from any of these copies must find
// the whole log, once. The stores have no goroutines, since these would change files while they are copied.
func TestCrashDuringMoveLeavesOneWholeLog(t *testing.T) {
	for _, to := range []string{"b", "a"} {
		t.Run("to "+to, func(t *testing.T) {
			base, copies := scratch.Dir(t), scratch.Dir(t)
			m := boot(t, base, "a", "b")
			m.driver = inlineDriver{}
			m.restart("a", "b")
			m.fill("log", 3)
			m.fill("other", 1)
			if to == "a" {
				m.move("log", "b")
				m.fill("log", 3)
			}
			entries := uint64(3)
			if to == "a" {
				entries = 6
			}
			n := 0
			m.disk.set(func() {
				m.disk.before = func() {
					if err := os.CopyFS(filepath.Join(copies, fmt.Sprint(n)), os.DirFS(base)); err != nil {
						t.Error(err)
					}
					n++
				}
			})
			m.move("log", to)
			m.disk.set(func() { m.disk.before = nil })
			if err := m.Close(); err != nil {
				t.Fatal(err)
			}
			if n < 10 {
				t.Fatalf("a move made %d changes", n)
			}
			for i := range n {
				m := boot(t, filepath.Join(copies, fmt.Sprint(i)), "a", "b")
				m.check("log", entries)
				m.check("other", 1)
				if logs, err := m.Logs(); err != nil || len(logs) != 2 {
					t.Errorf("after a crash before change %d there are the logs %v, %v; want two", i, logs, err)
				}
				if err := m.Close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// A torn record at the end of the placement was never acknowledged. One in the middle would hide where logs are.
func TestTornPlacementIsCutAndDamagedOneRefused(t *testing.T) {
	dir := t.TempDir()
	fatal := func(err error) { t.Error(err) }
	p, err := openPlacement(wal.RealDisk(), dir, fatal)
	if err != nil {
		t.Fatal(err)
	}
	for _, log := range []string{"x", "y"} {
		if err := p.record(log, "b"); err != nil {
			t.Fatal(err)
		}
	}
	p.close()
	path := filepath.Join(dir, placementFile)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, whole[:len(whole)-3], 0o640); err != nil {
		t.Fatal(err)
	}
	if p, err = openPlacement(wal.RealDisk(), dir, fatal); err != nil {
		t.Fatal(err)
	}
	if at, ok := p.find("x"); !ok || at != "b" {
		t.Errorf("x is in %q, want b", at)
	}
	if err := p.record("z", "b"); err != nil {
		t.Fatal(err)
	}
	p.close()
	if p, err = openPlacement(wal.RealDisk(), dir, fatal); err != nil || len(p.dirs) != 2 {
		t.Fatalf("after a torn record, the placement has %v, %v; want x and z", p.dirs, err)
	}
	p.close()
	whole[2] ^= 1
	if err := os.WriteFile(path, whole, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err = openPlacement(wal.RealDisk(), dir, fatal); err == nil {
		t.Error("a damaged placement was accepted")
	}
}
