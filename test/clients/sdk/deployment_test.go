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

// The other partition shows that the member has had the time to read on.
func aSeekWaitsForTheRunningHandlersOfItsPartition(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic := w.topic(c, 2)
	w.fill(c, topic, 0, []byte("k"), 3)
	var events journal
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	g := c.Group(topic, []string{topic}, client.Concurrency(4), commitSoon)
	w.start(func(ctx context.Context) error {
		return runners["Run"](ctx, g, func(m client.Message) {
			if m.Partition == 0 {
				events.add("begins %d", m.Offset)
				<-stuck.Done()
			}
		})
	})
	w.awaitLines(&events, 1)
	w.must(g.Seek(w.ctx(), client.TopicPartition{Topic: topic}, client.AtOffset(2)))
	for n := range int64(2) {
		w.put(c, topic, 1, "other")
		w.eventually("the other partition is committed", func() bool { return w.offsetsOf(c, topic)[1] == n+1 })
	}
	same(t, "the handlers while the first one runs", events.all(), []string{"begins 0"})
	release()
	w.awaitOffsets(c, topic, 3, 2)
	same(t, "all handlers", events.all(), []string{"begins 0", "begins 2"})
}

// offsetsOf returns what the group with the name of a topic has committed, by partition.
func (w *world) offsetsOf(c client.Client, topic string) map[int32]int64 {
	w.Helper()
	info, err := c.Admin().Group(w.ctx(), topic)
	w.must(err)
	committed := map[int32]int64{}
	for tp, offset := range info.Committed {
		committed[tp.Partition] = offset
	}
	return committed
}
