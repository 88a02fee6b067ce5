package sdk

import (
	"context"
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
