package sdk

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

func anAttemptThatTimesOutNamesItsOption(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(quiet)
	topic, letters := w.topic(c, 1), w.topic(c, 1)
	w.publish(c, topic, "a")
	slow := client.Retry(func(ctx context.Context, _ client.Message) error { <-ctx.Done(); return ctx.Err() },
		client.Attempts(1), client.AttemptTimeout(time.Millisecond))
	err := w.handle(c, topic, slow).wait()
	w.failsWith("Run", err, context.DeadlineExceeded)
	if want := "AttemptTimeout of Retry has ended the attempt after 1ms"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
	w.must(w.handleOne(c, topic, client.DeadLetter(c, letters, slow)))
	same(t, "the letters", w.deadLetters(c, letters), []string{"=a @0 x1 AttemptT"})
}

func aBatchThatTimesOutMakesNoLettersOfUntriedMessages(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(quiet)
	topic, letters := w.topic(c, 1), w.topic(c, 1)
	w.publish(c, topic, "slow", "untried", "untried")
	one := client.DeadLetter(c, letters, client.Retry(func(ctx context.Context, _ client.Message) error { <-ctx.Done(); return ctx.Err() }))
	g := c.Group(topic, []string{topic}, client.HandlerTimeout(100*time.Millisecond))
	running, stop := context.WithCancel(w.ctx())
	defer stop()
	err := client.RunBatches(running, g, func(ctx context.Context, batch []client.Message) error {
		defer stop()
		for _, m := range batch {
			if err := one(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}, client.BatchSize(3), client.BatchWait(time.Hour))
	w.failsWith("RunBatches", err, client.ErrHandlerTimeout)
	if got := w.committedValues(c, letters); slices.Contains(got, "untried") {
		t.Errorf("got the letters %q, want none of an untried message", got)
	}
}

// The handler enlarges its messages, as only a producer over Kafka's protocol could have stored them.
func aLetterThatNATSCannotCarryNamesItsOriginal(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet)
	topic := w.topic(c, 1)
	letters, noise := topic+".letters", make([]byte, 1<<20)
	w.create(c, letters, client.TopicConfig{Partitions: 1, Configs: map[string]string{"max.message.bytes": "2000000"}})
	_, _ = rand.Read(noise)
	w.publish(c, topic, "k=v", "k=v")
	reject := client.DeadLetter(c, letters, func(context.Context, client.Message) error { return errHandler })
	w.handle(c, topic, func(ctx context.Context, m client.Message) error {
		if m.Offset == 0 {
			m.Value = noise
		} else {
			m.Headers = []client.Header{{Key: "large", Value: noise}}
		}
		return reject(ctx, m)
	})
	w.awaitOffsets(c, topic, 2)
	var got []string
	for m, err := range c.Consumer(letters, client.UntilEnd()).Messages(w.ctx()) {
		w.must(err)
		omitted, _ := m.Header("__dlq.errors.omitted")
		got = append(got, fmt.Sprintf("%s: %d bytes, %d headers; %s", m.Key, len(m.Value), len(m.Headers), omitted))
	}
	want := []string{"k: 1048576 bytes, 6 headers; ", "k: 1 bytes, 7 headers; "}
	if w.is("nats") || w.is("websocket") {
		const note = ", as the letter is too large for NATS; the original is at offset %d of partition 0 of %s"
		want = []string{fmt.Sprintf("k: 0 bytes, 7 headers; the value"+note, 0, topic),
			fmt.Sprintf(": 0 bytes, 7 headers; the key, the value and the headers"+note, 1, topic)}
	}
	same(t, "the letters", got, want)
}
