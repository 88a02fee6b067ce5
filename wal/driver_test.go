package wal

import (
	"runtime"
	"testing"
	"time"

	"github.com/troupe/troupe/test/scratch"
)

// manualDriver runs functions when the test calls step.
type manualDriver struct {
	due   []func()
	times []time.Duration
}

func (d *manualDriver) SyncTakes(int) time.Duration  { return 3 * time.Millisecond }
func (d *manualDriver) WriteTakes(int) time.Duration { return time.Millisecond }

func (d *manualDriver) After(after time.Duration, f func()) func() {
	i := len(d.due)
	d.due, d.times = append(d.due, f), append(d.times, after)
	return func() { d.due[i] = nil }
}

// step runs the function that is due first, and returns the time until then.
func (d *manualDriver) step(t *testing.T) time.Duration {
	t.Helper()
	next := -1
	for i, f := range d.due {
		if f != nil && (next < 0 || d.times[i] < d.times[next]) {
			next = i
		}
	}
	if next < 0 {
		t.Fatal("nothing is due")
	}
	f := d.due[next]
	d.due[next] = nil
	f()
	return d.times[next]
}

// A store with a Driver has no goroutines. A sync ends when the driver says so, requests that arrive in the meantime
// join the next cycle, and a caller that has to wait is served immediately.
func TestDriverControlsSyncCycles(t *testing.T) {
	before := runtime.NumGoroutine()
	d := &manualDriver{}
	s := openStore(t, scratch.Dir(t), func(o *Options) { o.Driver = d })
	l := openLog(t, s, "log")
	clear(d.due) // of cycles that were completed immediately
	var done []string
	note := func(what string) func(error) {
		return func(err error) {
			if err != nil {
				t.Error(err)
			}
			done = append(done, what)
		}
	}
	appendTo(t, l, emptyFrame(1, 0))
	l.Sync(&HardState{Term: 1}, note("first"))
	appendTo(t, l, emptyFrame(1, 0))
	l.Sync(nil, note("second"))
	l.Sync(nil, note("third"))
	if len(done) != 0 {
		t.Fatalf("%v were done before anybody did anything", done)
	}
	if took := d.step(t); took != 3*time.Millisecond || len(done) != 1 {
		t.Errorf("the first cycle took %v, and answered %v", took, done)
	}
	if d.step(t); len(done) != 3 {
		t.Errorf("the second cycle answered %v", done)
	}
	appendTo(t, l, emptyFrame(1, 0))
	l.Sync(nil, note("fourth"))
	if err := l.TruncateBack(1); err != nil || len(done) != 4 {
		t.Errorf("cutting the log waits for the syncer, which answered %v: %v", done, err)
	}
	if now := runtime.NumGoroutine(); now > before {
		t.Errorf("there are %d goroutines, and were %d", now, before)
	}
	s.Abandon()
	again := openStore(t, s.opts.Dir, func(o *Options) { o.Driver = &manualDriver{} })
	if l := openLog(t, again, "log"); l.LastIndex() != 1 || l.HardState().Term != 1 {
		t.Errorf("the log ends with entry %d, in term %d", l.LastIndex(), l.HardState().Term)
	}
	again.Abandon()
}
