package logqueue

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// device is an output that takes delay for each write, and has room for some bytes.
type device struct {
	mu    sync.Mutex
	delay time.Duration
	room  int
	text  strings.Builder
}

const plenty = 1 << 30

func (d *device) Write(p []byte) (int, error) {
	d.mu.Lock()
	delay := d.delay
	d.mu.Unlock()
	time.Sleep(delay)
	d.mu.Lock()
	defer d.mu.Unlock()
	n, _ := d.text.Write(p[:min(len(p), d.room)])
	d.room -= n
	if n < len(p) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

// repair returns when a queue has had the time to notice.
func (d *device) repair() {
	d.mu.Lock()
	d.delay, d.room = 0, plenty
	d.mu.Unlock()
	time.Sleep(2 * time.Hour)
}

func (d *device) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text.String()
}

// onDevice runs a test in virtual time. The queue must then recover with the device.
func onDevice(t *testing.T, d *device, test func(*testing.T, *Queue)) {
	synctest.Test(t, func(t *testing.T) {
		q := New(d)
		q.SetNotice(func(l Lost, _ error) []byte { return fmt.Appendf(nil, "lost %d+%d\n", l.Audit, l.Other) })
		test(t, q)
		d.repair()
		check(t, "the fault after the repair", q.Err(), nil)
	})
}

func check[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func timeOf(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func repeat(w io.Writer, line string, times int) {
	for range times {
		io.WriteString(w, line)
	}
}

// change writes an audit line, and returns how long its response waits.
func change(t *testing.T, q *Queue) time.Duration {
	t.Helper()
	sent := make(chan struct{})
	check(t, "the caller's wait", timeOf(func() {
		io.WriteString(q.Audit(), "change\n")
		q.After(func() { close(sent) })
	}), 0)
	return timeOf(func() { <-sent })
}

func TestResponseFollowsItsLine(t *testing.T) {
	d := &device{delay: time.Millisecond, room: plenty}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		repeat(q, "other\n", 2)
		check(t, "the response's wait", change(t, q), 3*time.Millisecond)
		check(t, "the log", d.String(), "other\nother\nchange\n")
	})
}

func TestStallDelaysOneResponse(t *testing.T) {
	d := &device{delay: time.Hour, room: plenty}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		check(t, "the first wait", change(t, q), Patience)
		check(t, "the second wait", change(t, q), 0)
		check(t, "the exit's wait", timeOf(func() { q.Flush(time.Minute) }), 0)
		check(t, "the fault", q.Err(), errHung)
	})
	check(t, "the log", d.String(), "change\nchange\n")
}

func TestSlowLogTakesAuditLinesFirstAndDelaysNothingForLong(t *testing.T) {
	d := &device{delay: 300 * time.Millisecond, room: plenty}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		repeat(q, "other\n", 1000)
		check(t, "the first wait", change(t, q), Patience)
		check(t, "the second wait", change(t, q), 0)
		check(t, "the fault", q.Err(), errBehind)
		check(t, "the exit's wait", timeOf(func() { q.Flush(time.Second) }), time.Second)
		check(t, "audit lines", strings.Count(d.String(), "change"), 2)
	})
}

func TestEachKindOfLineHasItsOwnRoom(t *testing.T) {
	d := &device{delay: time.Hour, room: plenty}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		change(t, q)
		repeat(q, strings.Repeat("o", 1024), maxOtherBytes/1024+7)
		repeat(q.Audit(), strings.Repeat("A", 1024), maxAuditBytes/1024+2)
		check(t, "losses", q.Lost(), Lost{Audit: 2, Other: 7})
	})
	check(t, "bytes of audit lines", strings.Count(d.String(), "A"), maxAuditBytes)
	check(t, "notices", strings.Count(d.String(), "lost 2+7\n"), 1)
}

func TestBurstIsWrittenBeforeTheExit(t *testing.T) {
	d := &device{delay: 100 * time.Microsecond, room: plenty}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		repeat(q.Audit(), strings.Repeat("A", 400)+"\n", 20_000)
		q.Flush(time.Minute)
		check(t, "lines", strings.Count(d.String(), "\n"), 20_000)
	})
}

func TestFullDiskTearsOneLineAndTheLossIsReportedLater(t *testing.T) {
	d := &device{room: 10}
	onDevice(t, d, func(t *testing.T, q *Queue) {
		for range 3 {
			check(t, "the response's wait", change(t, q), 0)
		}
		repeat(q, "other\n", 1)
		time.Sleep(time.Hour)
		check[error](t, "the fault", q.Err(), syscall.ENOSPC)
	})
	check(t, "the log", d.String(), "change\ncha\nlost 2+1\n")
}
