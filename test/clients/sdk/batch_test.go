package sdk

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

func valuesOf(batch []client.Message) (values string) {
	for _, m := range batch {
		values += string(m.Value)
	}
	return values
}

func aBatchIsCommittedAsAWhole(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	w.put(c, topic, 0, "a", "b", "c", "d", "e")
	g, broken := c.Group(topic, []string{topic}, client.MaxBuffered(3)), errors.New("broken")
	var got []string
	w.failsWith("RunBatches", client.RunBatches(w.ctx(), g, func(_ context.Context, batch []client.Message) error {
		got = append(got, valuesOf(batch))
		if len(got) == 2 {
			return broken
		}
		return nil
	}, client.BatchSize(2), client.BatchWait(time.Hour)), broken)
	same(t, "the batches", got, []string{"ab", "cd"})
	w.awaitOffsets(c, topic, 2)
	w.failsWith("a batch above MaxBuffered", client.RunBatches(w.ctx(), g, nil, client.BatchSize(4)), client.ErrOption)
}

// Partition 0 has abcde and partition 1 has xyz. Each batch takes a second.
func TestBatchesFollowTheirOptions(t *testing.T) {
	for name, tt := range map[string]struct {
		group client.GroupOption
		size  int
		wait  time.Duration
		want  []string
	}{
		"partitions take turns":               {client.Concurrency(1), 2, 0, []string{"0s ab", "1s xy", "2s cd", "3s z", "4s e"}},
		"one batch of a partition at a time":  {client.Concurrency(4), 2, 0, []string{"0s ab", "0s xy", "1s cd", "1s z", "2s e"}},
		"only a batch that is not full waits": {client.Concurrency(2), 4, 5 * time.Second, []string{"0s abcd", "5s xyz", "6s e"}},
		"a full buffer ends the wait":         {client.MaxBuffered(6), 0, 5 * time.Second, []string{"0s abcde", "6s xyz"}},
	} {
		inVirtualTime(t, func(w *world) {
			c := w.connect()
			topic := w.topic(c, 2)
			w.put(c, topic, 0, "a", "b", "c", "d", "e")
			w.put(c, topic, 1, "x", "y", "z")
			var got journal
			began := time.Now()
			w.must(client.RunBatches(w.ctx(), c.Group(topic, []string{topic}, tt.group), func(_ context.Context, b []client.Message) error {
				got.add("%v %s", time.Since(began), valuesOf(b))
				time.Sleep(time.Second)
				return nil
			}, client.BatchSize(tt.size), client.BatchWait(tt.wait)))
			same(w.T, name, got.sorted(), tt.want)
		})
	}
}

func TestBatchWaitBeginsAnewAfterASeek(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		c := w.connect()
		topic := w.topic(c, 1)
		w.put(c, topic, 0, "a")
		var got journal
		g, began := c.Group(topic, []string{topic}), time.Now()
		w.start(func(ctx context.Context) error {
			return client.RunBatches(ctx, g, func(_ context.Context, b []client.Message) error {
				got.add("%v %s", time.Since(began), valuesOf(b))
				return nil
			}, client.BatchWait(5*time.Second))
		})
		time.Sleep(time.Second)
		w.must(g.Seek(w.ctx(), client.TopicPartition{Topic: topic}, client.Latest()))
		time.Sleep(9 * time.Second)
		w.put(c, topic, 0, "b", "c")
		w.awaitLines(&got, 1)
		same(w.T, "the batches", got.all(), []string{"15s bc"})
	})
}
