// Package logtest lets a node log to a test, or to a buffer that the test reads.
package logtest

import (
	"io"
	"strings"
	"sync"
	"testing"
)

// Writer returns a writer to the log of a test, which discards lines once the test has ended. The count of a loglimit.Limiter
// may come later, when t.Log would panic.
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

// Buffer is a log that may be read while it is written.
type Buffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *Buffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Count returns how often a text was logged.
func (b *Buffer) Count(text string) int { return strings.Count(b.String(), text) }

// Take returns the log, and empties it.
func (b *Buffer) Take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.text.Reset()
	return b.text.String()
}
