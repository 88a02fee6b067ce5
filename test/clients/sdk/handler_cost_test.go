package sdk

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/telemetry"
)

// It is not parallel, as it counts the allocations of the process.
func TestHandlerCallsAllocateLittle(t *testing.T) {
	const messages = 5000
	w := &world{T: t, dial: inMemory(t), number: new(atomic.Int64)}
	hooks, err := telemetry.Hooks(telemetry.Options{})
	w.must(err)
	safe := client.WithSafeDefaults()
	for _, row := range []struct {
		name    string
		opts    []client.Option
		wrapped bool
		limit   uint64
	}{
		{"plain", nil, false, 2},
		{"safe defaults", []client.Option{safe}, false, 3},
		{"with Retry and DeadLetter", []client.Option{safe}, true, 6},
		{"with telemetry", []client.Option{safe, client.WithHooks(hooks)}, true, 11},
	} {
		c := w.connect(row.opts...)
		topic := w.topic(c, 1)
		w.publish(c, topic, slices.Repeat([]string{"a"}, messages)...)
		ctx, stop := context.WithCancel(w.ctx())
		handle := func(_ context.Context, m client.Message) error {
			if m.Offset == messages-1 {
				stop()
			}
			return nil
		}
		if row.wrapped {
			handle = client.DeadLetter(c, "letters", client.Retry(handle))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w.must(c.Group(topic, []string{topic}).Run(ctx, handle))
		runtime.ReadMemStats(&after)
		if got := (after.Mallocs - before.Mallocs) / messages; got > row.limit {
			t.Errorf("%s: got %d allocations for a message, want at most %d", row.name, got, row.limit)
		}
	}
}
