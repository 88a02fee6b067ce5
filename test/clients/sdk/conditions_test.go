package sdk

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/client"
)

// conditionalTopic makes a topic with a value of conditional.writes.
func (w *world) conditionalTopic(c client.Client, partitions int32, mode string) string {
	w.Helper()
	name := fmt.Sprintf("topic.%d", w.number.Add(1))
	config := client.TopicConfig{Partitions: partitions, Configs: map[string]string{"conditional.writes": mode}}
	if err := c.Admin().CreateTopic(w.ctx(), name, config); err != nil {
		w.Fatal(err)
	}
	return name
}

func (w *world) wantAppended(c client.Client, condition client.Condition, want int64, messages ...client.Message) {
	w.Helper()
	if ack, err := client.PublishIf(w.ctx(), c, condition, messages...); err != nil || ack.Offset != want {
		w.Fatalf("got offset %d and error %v, want offset %d", ack.Offset, err, want)
	}
}

func (w *world) wantConflict(c client.Client, condition client.Condition, want int64, messages ...client.Message) {
	w.Helper()
	_, err := client.PublishIf(w.ctx(), c, condition, messages...)
	if conflict, ok := errors.AsType[*client.ConflictError](err); !ok || conflict.Current != want || !errors.Is(err, client.ErrConflict) {
		w.Fatalf("got %v, want a conflict with the current offset %d", err, want)
	}
}

func conditionsDecideAboutAppends(t *testing.T, w *world) {
	c := w.connect()
	topic := w.conditionalTopic(c, 1, "key")
	w.wantConflict(c, client.KeyOffsetIs(0), client.Absent, message(topic, "a=0"))
	w.wantAppended(c, client.KeyAbsent(), 0, message(topic, "a=1"), message(topic, "b=1"))
	w.wantConflict(c, client.KeyAbsent(), 1, message(topic, "b=2"), message(topic, "c=1"))
	w.publish(c, topic, "a=2")
	w.wantConflict(c, client.KeyOffsetIs(0), 2, message(topic, "a=3"))
	w.wantAppended(c, client.KeyOffsetIs(2), 3, client.Message{Topic: topic, Key: []byte("a")})
	w.wantConflict(c, client.EndOffsetIs(3), 4, message(topic, "d=1"))
	for _, key := range []string{"a", "c", "d", ""} {
		if m, err := client.Lookup(w.ctx(), c, topic, []byte(key)); !errors.Is(err, client.ErrKeyAbsent) {
			t.Errorf("key %q: got %+v and %v, want ErrKeyAbsent", key, m, err)
		}
	}
	w.wantAppended(c, client.KeyAbsent(), 4, message(topic, "a=4"))
	if err := client.DeleteMessages(w.ctx(), c, map[client.TopicPartition]int64{{Topic: topic}: 2}); err != nil {
		t.Fatal(err)
	}
	w.wantAppended(c, client.KeyAbsent(), 5, message(topic, "b=3"))
}

func aLookupReturnsTheMessageAsItWas(t *testing.T, w *world) {
	c := w.connect()
	topic := w.conditionalTopic(c, 3, "key")
	for i, value := range [][]byte{{}, {0xff, 0}, bytes.Repeat([]byte("large"), 180_000)} {
		want := client.Message{Topic: topic, Key: []byte{0xfe, byte(i)}, Value: value, Headers: []client.Header{{Key: "null"}}}
		ack, err := client.PublishIf(w.ctx(), c, client.KeyAbsent(), want)
		if err != nil {
			t.Fatal(err)
		}
		want.Partition, want.Offset, want.Time = client.ByKey(&want, 3), ack.Offset, ack.Time
		if got, err := client.Lookup(w.ctx(), c, topic, want.Key); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %.200s and %v, want %.200s", fmt.Sprint(got), err, fmt.Sprint(want))
		}
		other := client.TopicPartition{Topic: topic, Partition: (want.Partition + 1) % 3}
		if _, err := client.LookupIn(w.ctx(), c, other, want.Key); !errors.Is(err, client.ErrKeyAbsent) {
			t.Errorf("in another partition: got %v, want ErrKeyAbsent", err)
		}
	}
}

func conditionalWritersLoseNoUpdate(t *testing.T, w *world) {
	const writers, each = 4, 5
	c, ctx := w.connect(), w.ctx()
	topic := w.conditionalTopic(c, 2, "key")
	w.publish(c, topic, "n=0")
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for done := 0; done < each; {
				m, err := client.Lookup(ctx, c, topic, []byte("n"))
				if n, _ := strconv.Atoi(string(m.Value)); err == nil {
					_, err = client.PublishIf(ctx, c, client.KeyOffsetIs(m.Offset), message(topic, fmt.Sprint("n=", n+1)))
				}
				if err == nil {
					done++
				} else if !errors.Is(err, client.ErrConflict) {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if m, err := client.Lookup(ctx, c, topic, []byte("n")); err != nil || string(m.Value) != fmt.Sprint(writers*each) {
		t.Errorf("got %q and %v, want %d", m.Value, err, writers*each)
	}
}

func noConditionIsDropped(t *testing.T, w *world) {
	c, ctx := w.connect(), w.ctx()
	plain, partition, key := w.topic(c, 1), w.conditionalTopic(c, 2, "partition"), w.conditionalTopic(c, 1, "key")
	publishIf := func(condition client.Condition, m client.Message) error {
		_, err := client.PublishIf(ctx, c, condition, m)
		return err
	}
	lookUp := func(topic string, partition int32) error {
		_, err := client.LookupIn(ctx, c, client.TopicPartition{Topic: topic, Partition: partition}, []byte("k"))
		return err
	}
	_, inHeader := c.Publisher().Publish(ctx, client.Message{Topic: plain, Headers: []client.Header{{Key: "Troupe-If-End-Offset"}}})
	tx, err := client.NewTransactionalPublisher(c, key).Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_, inTransaction := tx.PublishAsync(ctx, message(key, "k=v")).Wait(ctx)
	for name, c := range map[string]struct{ got, want error }{
		"a plain topic":       {publishIf(client.EndOffsetIs(0), message(plain, "k=v")), kerr.InvalidRecord},
		"no index":            {publishIf(client.KeyAbsent(), message(partition, "k=v")), kerr.InvalidRecord},
		"no topic":            {publishIf(client.KeyAbsent(), message("missing", "k=v")), client.ErrUnknownTopic},
		"no partition":        {publishIf(client.EndOffsetIs(0), client.Message{Topic: partition}), client.ErrOption},
		"no condition":        {publishIf(client.Condition{}, message(key, "k=v")), client.ErrOption},
		"a header":            {inHeader, kerr.InvalidRecord},
		"a transaction":       {inTransaction, kerr.InvalidRecord},
		"lookup, no index":    {lookUp(partition, 0), kerr.InvalidRequest},
		"lookup, no topic":    {lookUp("missing", 0), client.ErrUnknownTopic},
		"lookup, partition 1": {lookUp(key, 1), client.ErrUnknownTopic},
		"more partitions":     {c.Admin().AddPartitions(ctx, key, 2), kerr.PolicyViolation},
		"an invalid config":   {c.Admin().SetTopicConfigs(ctx, key, map[string]string{"conditional.writes": "on"}), kerr.InvalidConfig},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
	w.wantAppended(c, client.EndOffsetIs(0).In(1), 0, client.Message{Topic: partition})
	if ends, err := c.Admin().Offsets(ctx, plain, client.Latest()); err != nil || ends[0] != 0 {
		t.Errorf("got the end offsets %v and %v, want an empty topic", ends, err)
	}
}
