package logqueue

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// childVariable makes the test binary a process that logs and then panics.
const childVariable = "LOGQUEUE_CHILD"

func TestMain(m *testing.M) {
	switch os.Getenv(childVariable) {
	case "":
		os.Exit(m.Run())
	case "read":
		runtime.GOMAXPROCS(1) // so that no other goroutine writes the lines in time
		repeat(Stderr(), "last\n", 20)
	case "stalled":
		q := Stderr()
		repeat(q, "last\n", 200_000)
		q.Flush(time.Hour)
	}
	panic("unrecovered")
}

// onPipeAndSocket runs a test with the outputs that container runtimes and systemd give a process.
func onPipeAndSocket(t *testing.T, test func(t *testing.T, r, w *os.File)) {
	var pipe [2]int
	check(t, "pipe", syscall.Pipe2(pipe[:], syscall.O_CLOEXEC), nil)
	socket, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	check(t, "socketpair", err, nil)
	for name, ends := range map[string][2]int{"pipe": pipe, "socket": socket} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, w := os.NewFile(uintptr(ends[0]), name), os.NewFile(uintptr(ends[1]), name)
			defer r.Close()
			defer w.Close()
			test(t, r, w)
		})
	}
}

func runChild(t *testing.T, kind string, stderr *os.File) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	child := exec.CommandContext(ctx, os.Args[0])
	child.Env, child.Stderr = append(os.Environ(), childVariable+"="+kind, "GOTRACEBACK=single"), stderr
	child.Run()
	check(t, "the exit code", child.ProcessState.ExitCode(), 2)
}

func TestLinesBeforeAPanicComeOut(t *testing.T) {
	onPipeAndSocket(t, func(t *testing.T, r, w *os.File) {
		read := make(chan []byte)
		go func() {
			text, _ := io.ReadAll(r)
			read <- text
		}()
		runChild(t, "read", w)
		w.Close()
		before, _, traced := strings.Cut(string(<-read), "panic: unrecovered")
		check(t, "the lines", before, strings.Repeat("last\n", 20))
		check(t, "a trace", traced, true)
	})
}

func TestLineIsInAWorkingFileWhenWriteReturnsAndAStalledFileDelaysOnlyOne(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, "creating the file", err, nil)
	defer f.Close()
	synctest.Test(t, func(t *testing.T) {
		q, began := New(f), time.Now()
		repeat(q, "last\n", 200)
		text, _ := os.ReadFile(f.Name())
		check(t, "the lines", strings.Count(string(text), "last\n"), 200)

		unread, stalled := io.Pipe()
		q.out = stalled
		repeat(q, "late\n", 200)
		check(t, "the virtual time of all writes", time.Since(began), handOver)
		go io.Copy(io.Discard, unread)
		q.Flush(time.Hour)
		stalled.Close()
	})
}

func TestPanicEndsAProcessWhoseLogIsStalled(t *testing.T) {
	onPipeAndSocket(t, func(t *testing.T, _, w *os.File) { runChild(t, "stalled", w) })
}

func TestLineThatTheKernelTakesInPartStaysWhole(t *testing.T) {
	onPipeAndSocket(t, func(t *testing.T, r, w *os.File) {
		q, long := New(w), strings.Repeat("x", 1<<20)+"\n"
		repeat(q, long, 1)
		repeat(q.Audit(), "change\n", 1)
		got := make([]byte, len(long+"change\n"))
		io.ReadFull(r, got)
		check(t, "the start of the second line", strings.Index(string(got), "change\n"), len(long))
	})
}
