package sdk

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/poll"
)

// limitedOutput has written the messages before an offset.
type limitedOutput struct{ written atomic.Int64 }

func (o *limitedOutput) Await(context.Context) error       { return nil }
func (o *limitedOutput) Limit(client.TopicPartition) int64 { return o.written.Load() }

func noCommitPassesOutputThatIsNotWritten(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic := w.topic(c, 1)
	w.publish(c, topic, "a=1", "b=2", "c=3")
	var output limitedOutput
	var got journal
	w.consume(runners["Run"], c.Group(topic, []string{topic}, clientinternal.CommitAfter(&output), client.CommitEvery(10*time.Millisecond)),
		&got)
	w.awaitLines(&got, 3)
	for _, written := range []int64{1, 3} {
		output.written.Store(written)
		poll.Until(w, "the written messages are committed", func() bool { return w.committedOffset(c, topic) >= written })
		if got := w.committedOffset(c, topic); got != written {
			t.Fatalf("got the committed offset %d, want %d, up to which the output is written", got, written)
		}
	}
}
