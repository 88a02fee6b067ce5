package produce

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// flushWatcher reports each flush.
type flushWatcher struct {
	client.Publisher
	onFlush func()
}

func (p flushWatcher) Flush(context.Context) error {
	p.onFlush()
	return nil
}

func TestEachTypedLineIsFlushed(t *testing.T) {
	var sent, flushed atomic.Int64
	d := newDelivery(t.Context(), flushWatcher{onFlush: func() { flushed.Store(sent.Load()) }}, "orders")
	defer d.cancel()
	in, keyboard := io.Pipe()
	defer keyboard.Close()
	l := lines{onPause: d.hurry}
	go func() {
		_ = l.each(input.Interruptible(t.Context(), in), nil, false, 2*readSize, func(*client.Message, inputLine) error {
			sent.Add(1)
			return nil
		})
	}()
	for i, line := range []string{"a", "", strings.Repeat("x", readSize-1), "after a read that was filled exactly"} {
		fmt.Fprintln(keyboard, line)
		poll.Until(t, fmt.Sprint("a flush after line ", i+1), func() bool { return flushed.Load() == int64(i+1) })
	}
}

func TestInputThatIsAtHandDoesNotPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses atomic.Int64
		l := lines{onPause: func() { pauses.Add(1) }}
		in := input.Interruptible(t.Context(), struct{ io.Reader }{strings.NewReader(strings.Repeat("a line\n", 100_000))})
		err := l.each(in, nil, false, 100, func(*client.Message, inputLine) error { return nil })
		if err != nil || pauses.Load() > 1 {
			t.Errorf("got %v and %d pauses, want at most one at the end", err, pauses.Load())
		}
	})
}
