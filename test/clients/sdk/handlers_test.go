package sdk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
)

var errHandler = errors.New("broken")

// handle runs a member of the group with the name of a topic.
func (w *world) handle(c client.Client, topic string, handle client.Handler, opts ...client.GroupOption) background {
	return w.start(func(ctx context.Context) error {
		return c.Group(topic, []string{topic}, append(opts, commitSoon)...).Run(ctx, handle)
	})
}

// deadLetters returns the key, value, offset, attempts and the beginning of the reason of each.
func (w *world) deadLetters(c client.Client, topic string) (all []string) {
	for m, err := range c.Consumer(topic, client.UntilEnd()).Messages(w.ctx()) {
		w.must(err)
		header := func(name string) []byte { value, _ := m.Header("__dlq.errors." + name); return value }
		all = append(all, fmt.Sprintf("%s=%s @%s x%s %.8s", m.Key, m.Value, header("offset"), header("delivery.count"), header("message")))
	}
	return all
}

func aFailedMessageIsCommittedOnlyAfterItsDeadLetter(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet)
	topic, letters := w.topic(c, 1), w.topic(c, 1)
	w.publish(c, topic, "flaky=1", "broken=2", "invalid={", "panics=3", "good=4")
	attempts := map[string]int{}
	typed := serde.Topic[string, int]{Key: serde.String(), Value: serde.JSON[int]()}
	handle := client.Retry(typed.Handler(func(_ context.Context, key string, _ int) error {
		attempts[key]++
		switch {
		case key == "panics":
			panic("!")
		case key == "broken", key == "flaky" && attempts[key] < 3:
			return errHandler
		}
		return nil
	}), client.Attempts(3), client.Backoff(time.Millisecond, 0))
	rejecting := topic + ".small"
	w.create(c, rejecting, client.TopicConfig{Partitions: 1, Configs: map[string]string{"max.message.bytes": "100"}})
	rejected := w.handle(c, topic, client.DeadLetter(c, rejecting, handle)).wait()
	w.failsWith("a rejected letter", rejected, client.ErrTooLarge)
	if want := "raise that topic's max.message.bytes"; !strings.Contains(fmt.Sprint(rejected), want) {
		t.Errorf("got %v, want an error with %q", rejected, want)
	}
	w.awaitOffsets(c, topic, 1)
	w.handle(c, topic, client.DeadLetter(c, letters, handle))
	w.awaitOffsets(c, topic, 5)
	same(t, "the letters", w.deadLetters(c, letters),
		[]string{"broken=2 @1 x3 broken", "invalid={ @2 x1 decoding", "panics=3 @3 x1 panic: !"})
}

func aShutdownEndsRetriesWithoutADeadLetter(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic, letters := w.topic(c, 1), w.topic(c, 1)
	w.publish(c, topic, "a")
	var got journal
	fail := func(ctx context.Context, _ client.Message) error { <-ctx.Done(); got.add("attempt"); return errHandler }
	retry := client.Retry(fail, client.Backoff(time.Hour, 0), client.AttemptTimeout(time.Millisecond))
	member := w.handle(c, topic, client.DeadLetter(c, letters, retry))
	w.awaitLines(&got, 1)
	w.must(member.stop())
	same(t, "the letters", w.deadLetters(c, letters), nil)
	w.publish(c, topic, "b") // ends the loop of take
	same(t, "the next owner's message", w.take(c.Group(topic, []string{topic}), 1), []string{"0/0 =a"})
}

// limited is a handler with its limits, for a topic.
type limited struct {
	client         client.Client
	topic          string
	timeout, grace time.Duration
	handle         func(context.Context) error
}

func (l limited) group() client.Group {
	return l.client.Group("run "+l.topic, []string{l.topic}, client.HandlerTimeout(l.timeout), client.GracePeriod(l.grace))
}

var limitedRunners = map[string]func(context.Context, limited) error{
	"Run": func(ctx context.Context, l limited) error {
		return l.group().Run(ctx, func(ctx context.Context, _ client.Message) error { return l.handle(ctx) })
	},
	"RunBatches": func(ctx context.Context, l limited) error {
		return client.RunBatches(ctx, l.group(), func(ctx context.Context, _ []client.Message) error { return l.handle(ctx) })
	},
	"Transact": func(ctx context.Context, l limited) error {
		return client.Transact(ctx, l.group(),
			func(ctx context.Context, _ *client.Transaction, _ []client.Message) error { return l.handle(ctx) })
	},
	"RunWorker": func(ctx context.Context, l limited) error {
		return client.RunWorker(ctx, l.client, l.topic, []string{l.topic},
			func(ctx context.Context, _ client.Job) error { return l.handle(ctx) },
			client.JobTimeout(l.timeout), client.WorkerGracePeriod(l.grace))
	},
}

func (w *world) startLimited(runner string, l limited) background {
	return w.start(func(ctx context.Context) error { return limitedRunners[runner](ctx, l) })
}

func limitsEndTheContextOfAHandler(t *testing.T, w *world) {
	t.Parallel()
	w.subtests(slices.Collect(maps.Keys(limitedRunners)), func(w *world, name string) {
		var got journal
		c := w.connect()
		l := limited{client: c, topic: w.queue(c, nil), grace: time.Millisecond, handle: func(ctx context.Context) error {
			got.add("begun")
			<-ctx.Done()
			got.add("%v", context.Cause(ctx))
			return errHandler
		}}
		w.publish(c, l.topic, "a")
		member := w.startLimited(name, l)
		w.awaitLines(&got, 1)
		w.must(member.stop())
		l.timeout = time.Millisecond
		member = w.startLimited(name, l) // gets the message again
		w.awaitText(&got, client.ErrHandlerTimeout.Error())
		if name != "RunWorker" {
			w.failsWith("after the timeout", member.wait(), client.ErrHandlerTimeout)
		}
	})
}

func safeDefaultsReadCommittedMessagesAndAwaitPublishedOnes(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet)
	topic := w.topic(c, 1)
	tx := w.begin(client.NewTransactionalPublisher(c, topic))
	_, err := tx.Publish(w.ctx(), message(topic, "aborted"))
	w.must(errors.Join(err, tx.Abort(w.ctx())))
	w.publish(c, topic, "plain")
	p := c.Publisher(client.BatchBytes(1000))
	w.failsWith("a handler without a flush", w.handle(c, topic, func(ctx context.Context, m client.Message) error {
		same(t, "the group's message", string(m.Value), "plain")
		p.PublishAsync(ctx, client.Message{Topic: topic, Value: make([]byte, 2000)})
		return nil
	}).wait(), client.ErrTooLarge)
	_ = p.Close(w.ctx()) // it may repeat the failure
	same(t, "the number of a consumer's messages", len(w.read(c, topic)), 1)
}

// It is not parallel, as it replaces the default logger.
func TestHungHandlerIsLoggedAndLeftBehind(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	for name := range limitedRunners {
		inVirtualTime(t, func(w *world) {
			var log journal
			slog.SetDefault(log.logger())
			c, hung := w.connect(client.WithSafeDefaults()), make(chan struct{})
			defer close(hung)
			l := limited{client: c, topic: w.queue(c, nil), handle: func(context.Context) error { <-hung; return nil }}
			w.publish(c, l.topic, "a")
			member := w.startLimited(name, l)
			time.Sleep(36 * time.Second)
			same(w.T, name+": the warnings about the handler", log.count("partition=0 offset=0 for=30s"), 1)
			began := time.Now()
			if err := member.stop(); err == nil {
				w.Errorf("%s: got no error after the grace period, want one", name)
			}
			same(w.T, name+": the time of the shutdown", time.Since(began), 13*time.Second)
			same(w.T, name+": the warnings about the shutdown", log.count("the shutdown waits"), 1)
			l.timeout = time.Second
			w.failsWith(name, w.startLimited(name, l).wait(), client.ErrHandlerTimeout)
		})
	}
}

func TestRetriesBackOffAndEndInADeadLetterAtTheHandlerTimeout(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		c := w.connect(quiet)
		topic, letters := w.topic(c, 1), w.topic(c, 1)
		w.publish(c, topic, "a")
		var waits journal
		last := time.Now()
		retry := client.Retry(func(ctx context.Context, _ client.Message) error {
			waits.add("%v", time.Since(last).Round(time.Second))
			<-ctx.Done()
			last = time.Now()
			return errHandler
		}, client.Backoff(time.Second, 2*time.Second), client.AttemptTimeout(10*time.Second))
		w.handle(c, topic, client.DeadLetter(c, letters, retry), client.HandlerTimeout(40*time.Second))
		w.awaitOffsets(c, topic, 1)
		same(w.T, "the backoffs", waits.all(), []string{"0s", "1s", "2s", "2s"})
		same(w.T, "the letters", w.deadLetters(c, letters), []string{"=a @0 x4 HandlerT"})
	})
}
