// Package logtest lets a node log to a test. The count of a loglimit.Limiter may come after the test's end, when t.Log would panic.
package logtest

import (
	"io"
	"strings"
	"sync"
	"testing"
)

// Writer returns a writer to the log of a test, which discards lines once the test has ended.
func Writer(t testing.TB) io.Writer {
	w := &writer{t: t}
	t.Cleanup(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.t = nil
	})
	return w
}

type writer struct {
	mu sync.Mutex
	t  testing.TB
}

func (w *writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.t != nil {
		w.t.Log(strings.TrimSpace(string(line)))
	}
	return len(line), nil
}
