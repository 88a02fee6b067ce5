package sdk

import (
	"context"
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

// One handler is free, so the order of its calls is that of the queue. The second message has to wait for the first.
func aMessageThatHasWaitedForItsKeyComesBeforeLaterOnes(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic := w.topic(c, 1)
	pairs := []string{"other=stuck", "k=1", "k=2"}
	want := []string{"1", "2"}
	for i := 3; i < 20; i++ {
		pairs, want = append(pairs, fmt.Sprintf("k%d=%d", i, i)), append(want, fmt.Sprint(i))
	}
	w.publish(c, topic, pairs...)
	var got journal
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	w.handle(c, topic, func(_ context.Context, m client.Message) error {
		if string(m.Value) == "stuck" {
			<-stuck.Done()
		} else {
			got.add("%s", m.Value)
		}
		return nil
	}, client.Concurrency(2))
	w.awaitLines(&got, len(want))
	same(t, "the messages", got.all(), want)
}
