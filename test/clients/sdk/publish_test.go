package sdk

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// message returns the message for "key=value", or for a value alone.
func message(topic, pair string) client.Message {
	m := client.Message{Topic: topic}
	if key, value, ok := strings.Cut(pair, "="); ok {
		m.Key, m.Value = []byte(key), []byte(value)
	} else {
		m.Value = []byte(pair)
	}
	return m
}

// read reads a topic to its end, and returns the messages as "partition/offset key=value".
func (w *world) read(c client.Client, topic string, opts ...client.ConsumerOption) []string {
	w.Helper()
	all := []string{}
	for m, err := range c.Consumer(topic, append(opts, client.UntilEnd())...).Messages(w.ctx()) {
		if err != nil {
			w.Fatal(err)
		}
		all = append(all, shown(m))
	}
	return all
}

func shown(m client.Message) string {
	return fmt.Sprintf("%d/%d %s=%s", m.Partition, m.Offset, m.Key, m.Value)
}

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got  %v\nwant %v", what, got, want)
	}
}

func messagesComeBackAsTheyWere(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	at := time.UnixMilli(1_700_000_000_123)
	sent := []client.Message{
		{Time: at, Key: []byte("k"), Value: []byte("v"), Headers: []client.Header{{Key: "a", Value: []byte("1")}, {Key: "b", Value: nil},
			{Key: "a", Value: []byte("\xff\n")}}},
		{Time: at, Key: []byte{0, 255}, Value: nil},
		{Time: at, Key: nil, Value: []byte{}},
		{Time: at, Key: []byte{}, Value: []byte(strings.Repeat("x", 100_000))},
		{Time: time.UnixMilli(0), Value: []byte("the first of 1970"), Headers: []client.Header{{Key: "", Value: []byte{}}}},
		{Time: time.UnixMilli(-86_400_000), Value: []byte("a day before")},
	}
	p := c.Publisher()
	for i, m := range sent {
		m.Topic = topic
		ack, err := p.Publish(w.ctx(), m)
		if err != nil {
			t.Fatal(err)
		}
		same(t, "acknowledgement", client.Ack{Partition: ack.Partition, Offset: ack.Offset, Time: ack.Time.UTC()},
			client.Ack{Offset: int64(i), Time: m.Time.UTC()})
	}
	i := 0
	for m, err := range c.Consumer(topic, client.UntilEnd()).Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		want := sent[i]
		want.Topic, want.Offset, want.Time, m.Time = topic, int64(i), want.Time.UTC(), m.Time.UTC()
		same(t, "message", m, want)
		i++
	}
	same(t, "number of messages", i, len(sent))
}

func aFlushWaitsForAllAcknowledgements(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 4)
	p := c.Publisher()
	var acknowledged atomic.Int64
	for round := range 20 {
		ctx := w.ctx()
		for i := range 50 {
			p.PublishAsync(ctx, message(topic, fmt.Sprintf("key%d=v", i))).Then(func(client.Ack, error) {
				time.Sleep(100 * time.Microsecond) // an application that takes its time
				acknowledged.Add(1)
			})
		}
		if err := p.Flush(w.ctx()); err != nil {
			t.Fatal(err)
		}
		same(t, "messages that were acknowledged", int(acknowledged.Load()), 50*(round+1))
	}
}

func keysStayInOrderInTheirPartition(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 4)
	p := c.Publisher(client.Compress("zstd"))
	var last *client.Future
	ctx := w.ctx()
	for i := range 2000 {
		last = p.PublishAsync(ctx, message(topic, fmt.Sprintf("key%d=%05d", i%20, i)))
	}
	if err := p.Flush(w.ctx()); err != nil {
		t.Fatal(err)
	}
	if _, err, decided := last.Result(); err != nil || !decided {
		t.Fatal("after a flush the last message is", err, decided)
	}
	partitions, before := map[string]int32{}, map[string]string{}
	n := 0
	for m, err := range c.Consumer(topic, client.UntilEnd()).Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		key, value := string(m.Key), string(m.Value)
		if p, known := partitions[key]; known && p != m.Partition {
			t.Errorf("%s is in partitions %d and %d", key, p, m.Partition)
		}
		if value <= before[key] {
			t.Errorf("%s: %s follows %s", key, value, before[key])
		}
		partitions[key], before[key] = m.Partition, value
		n++
	}
	same(t, "number of messages", n, 2000)
	// The partition that Kafka's Java client chooses: murmur2("key7") modulo 4.
	same(t, "partition of key7", partitions["key7"], client.ByKey(&client.Message{Key: []byte("key7")}, 4))
}

func publishToAPartition(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 3)
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	ack, err := p.Publish(w.ctx(), client.Message{Topic: topic, Partition: 2, Value: []byte("v")})
	if err != nil || ack.Partition != 2 {
		t.Fatalf("%+v, %v", ack, err)
	}
	same(t, "log", w.read(c, topic), []string{"2/0 =v"})
	if _, err := p.Publish(w.ctx(), client.Message{Topic: topic, Partition: 3}); err == nil {
		t.Error("there is no partition 3, and it took a message")
	}
}

func whatCantBePublished(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	p := c.Publisher()
	_, err := p.Publish(w.ctx(), client.Message{Topic: topic, Value: make([]byte, 1<<20)})
	if !errors.Is(err, client.ErrTooLarge) {
		t.Errorf("a message of 1 MiB: %v", err)
	}
	if _, err := p.Publish(w.ctx(), client.Message{Topic: "not a topic's name"}); err == nil {
		t.Error("a topic with blanks took a message")
	}
	if _, err := c.Publisher(client.Compress("rar")).Publish(w.ctx(), client.Message{Topic: topic}); !errors.Is(err, client.ErrOption) {
		t.Errorf("compression that there isn't: %v", err)
	}
	small := w.topic(c, 1)
	w.must(c.Admin().SetTopicConfigs(w.ctx(), small, map[string]string{"max.message.bytes": "1000"}))
	w.awaitChanges(c)
	if _, err := p.Publish(w.ctx(), client.Message{Topic: small, Value: make([]byte, 2000)}); !errors.Is(err, client.ErrTooLarge) {
		t.Errorf("a message larger than max.message.bytes: got %v, want %v", err, client.ErrTooLarge)
	}
	if _, err := p.Publish(w.ctx(), message(topic, "k=fine")); err != nil {
		t.Errorf("after all that: %v", err)
	}
	gone, cancel := context.WithCancel(w.ctx())
	cancel()
	if _, err := p.Publish(gone, message(topic, "k=late")); !errors.Is(err, context.Canceled) {
		t.Errorf("a context that has ended: %v", err)
	}
}

func nothingWorksAfterClose(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	p := c.Publisher()
	f := p.PublishAsync(w.ctx(), message(topic, "a"))
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err, decided := f.Result(); err != nil || !decided {
		t.Errorf("what was buffered before Close: %v, decided %v", err, decided)
	}
	if _, err := p.Publish(w.ctx(), message(topic, "b")); !errors.Is(err, client.ErrClosed) {
		t.Errorf("publishing: %v", err)
	}
	for _, err := range c.Consumer(topic).Messages(w.ctx()) {
		if !errors.Is(err, client.ErrClosed) {
			t.Errorf("reading: %v", err)
		}
	}
	if err := c.Group("g", []string{topic}).Run(w.ctx(), nil); !errors.Is(err, client.ErrClosed) {
		t.Errorf("joining: %v", err)
	}
}
