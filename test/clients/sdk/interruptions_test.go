package sdk

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

func aRevocationEndsOnlyTheBackoffsOfItsPartitions(t *testing.T, w *world) {
	t.Parallel()
	wrappers := map[string]func(error) error{
		"error kept":     func(err error) error { return err },
		"error replaced": func(error) error { return errHandler },
		"error dropped":  func(error) error { return nil },
	}
	w.subtests([]string{"error kept", "error replaced", "error dropped"}, func(w *world, name string) {
		c := w.connect(client.WithSafeDefaults(), quiet)
		topic, letters, p := w.topic(c, 2), w.topic(c, 1), c.Publisher(client.PartitionBy(client.ByPartition))
		for partition := range int32(2) {
			for _, pair := range []string{"k=failing", "k=later", "other=running"} {
				m := message(topic, pair)
				m.Partition = partition
				p.PublishAsync(w.ctx(), m)
			}
		}
		w.must(p.Flush(w.ctx()))
		var begun, ended, moved journal
		backoffEnded, release := context.WithCancel(w.ctx())
		defer release()
		retry := client.Retry(func(ctx context.Context, m client.Message) error {
			begun.add("%s", m.Value)
			if string(m.Value) == "running" {
				<-backoffEnded.Done()
				w.failsWith("the context of a running attempt", ctx.Err(), nil)
				return nil
			}
			return errHandler
		}, client.Backoff(time.Hour, 0), client.AttemptTimeout(time.Hour))
		first := w.handle(c, topic, client.DeadLetter(c, letters, func(ctx context.Context, m client.Message) error {
			if err := retry(ctx, m); err != nil {
				ended.add("%d: %v", m.Partition, ctx.Err())
				w.failsWith("the error that a wrapper gets", err, context.Canceled)
				release()
				return wrappers[name](err)
			}
			return nil
		}), client.Concurrency(6))
		w.awaitLines(&begun, 4)
		second := w.handle(w.connect(), topic, func(_ context.Context, m client.Message) error {
			moved.add("%d: %s", m.Partition, m.Value)
			return nil
		})
		w.awaitLines(&moved, 3)
		partition := moved.all()[0][:3]
		same(w.T, "the next owner's messages", moved.all(), []string{partition + "failing", partition + "later", partition + "running"})
		same(w.T, "the ended backoffs, and their contexts' errors", ended.all(), []string{partition + "<nil>"})
		same(w.T, "the first owner's attempts", begun.sorted(), []string{"failing", "failing", "running", "running"})
		w.must(errors.Join(first.stop(), second.stop()))
		same(w.T, "the letters", w.deadLetters(c, letters), nil)
	})
}

var shutdownFailures = []string{"rejects", "panics", "is cancelled", "fails", "rejects the cancellation"}

// failWithProgram is a handler that uses something which ends with the program's context. The value is one of shutdownFailures.
func failWithProgram(program context.Context, begun *journal, m client.Message) error {
	begun.add("%s", m.Value)
	<-program.Done()
	if string(m.Value) == "panics" {
		panic("!")
	}
	return map[string]error{"rejects": client.Reject(nil), "is cancelled": program.Err(), "fails": errHandler,
		"rejects the cancellation": client.Reject(program.Err())}[string(m.Value)]
}

func aShutdownMakesNoDeadLettersOfValidMessages(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet)
	topic, letters := w.topic(c, 1), w.topic(c, 1)
	w.publish(c, topic, shutdownFailures...)
	var begun journal
	member := w.start(func(program context.Context) error {
		fail := func(_ context.Context, m client.Message) error { return failWithProgram(program, &begun, m) }
		g := c.Group(topic, []string{topic}, client.Concurrency(5), client.GracePeriod(patience))
		return g.Run(program, client.DeadLetter(c, letters, client.Retry(fail, client.Attempts(1))))
	})
	w.awaitLines(&begun, 5)
	w.must(member.stop())
	same(t, "the letters", w.committedValues(c, letters), []string{"panics", "rejects"})
	if !t.Failed() {
		w.awaitOffsets(c, topic, 2)
	}
}

func aShutdownCostsAValidJobNoAttempt(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), client.WithTimeout(patience), quiet)
	topic := w.queue(c, nil)
	w.publish(c, topic, shutdownFailures...)
	var begun, again journal
	worker := w.start(func(program context.Context) error {
		fail := func(_ context.Context, job client.Job) error { return failWithProgram(program, &begun, job.Message) }
		return client.RunWorker(program, c, topic, []string{topic}, fail, client.WorkerConcurrency(5), client.WorkerGracePeriod(patience))
	})
	w.awaitLines(&begun, 5)
	w.must(worker.stop())
	w.publish(c, topic, "last")
	stop := w.work(topic, again.note)
	w.awaitLines(&again, 5)
	w.must(stop())
	if !w.hasShareSessions() { // they count each delivery
		same(t, "the deliveries", again.sorted(), []string{"fails#1", "is cancelled#1", "last#1", "panics#2", "rejects the cancellation#1"})
	}
}

func TestCancellationIsADeadLetterUnlessTheShutdownFollows(t *testing.T) {
	for after, want := range map[time.Duration]int{time.Millisecond: 0, time.Second: 1} {
		inVirtualTime(t, func(w *world) {
			c := w.connect(quiet)
			topic, letters := w.topic(c, 1), w.topic(c, 1)
			w.publish(c, topic, "a")
			failed := make(chan struct{})
			member := w.handle(c, topic, client.DeadLetter(c, letters, func(context.Context, client.Message) error {
				close(failed)
				return context.Canceled
			}))
			<-failed
			time.Sleep(after)
			w.must(member.stop())
			same(w.T, fmt.Sprint("the letters with a shutdown after ", after), len(w.deadLetters(c, letters)), want)
		})
	}
}

func TestEachCallHasItsDeadlineHoweverItLooksAtItsContext(t *testing.T) {
	waits := map[string]func(context.Context) context.Context{
		"waits":      func(ctx context.Context) context.Context { <-ctx.Done(); return ctx },
		"looks late": func(ctx context.Context) context.Context { time.Sleep(time.Second); synctest.Wait(); return ctx },
		"derives": func(ctx context.Context) context.Context {
			child, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			<-child.Done()
			return child
		},
	}
	inVirtualTime(t, func(w *world) {
		c := w.connect(quiet)
		topic, kept := w.topic(c, 1), make(chan context.Context, 1)
		w.publish(c, topic, "waits", "looks late", "derives", "keeps")
		member := w.handle(c, topic, client.Retry(func(ctx context.Context, m client.Message) error {
			name, began := string(m.Value), time.Now()
			deadline, _ := ctx.Deadline()
			same(w.T, name+": the time until the deadline", deadline.Sub(began), time.Second)
			w.failsWith(name+": the error at first", ctx.Err(), nil)
			if name == "keeps" {
				kept <- ctx
				return nil
			}
			ctx = waits[name](ctx)
			w.failsWith(name+": the cause", context.Cause(ctx), client.ErrHandlerTimeout)
			w.failsWith(name+": the error", ctx.Err(), context.DeadlineExceeded)
			same(w.T, name+": the time until the end", time.Since(began), time.Second)
			return nil
		}, client.AttemptTimeout(time.Hour)), client.HandlerTimeout(time.Second))
		ctx := <-kept
		time.Sleep(2 * time.Second)
		w.failsWith("a context after its call", ctx.Err(), context.Canceled)
		w.must(member.stop())
	})
}

func TestAbandonedHandlerIsReportedOnceAndCommitsNothing(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		var results journal
		c := w.connect(quiet, client.WithHooks(client.Hooks{
			Receive: func(ctx context.Context, m *client.Message) (context.Context, func(error)) {
				return ctx, func(err error) { results.add("%s: %v", m.Value, err == nil) }
			}}))
		topic, hung := w.topic(c, 1), make(chan struct{})
		w.publish(c, topic, "slow", "hangs", "later")
		began := time.Now()
		member := w.handle(c, topic, func(_ context.Context, m client.Message) error {
			time.Sleep(7 * time.Second)
			if string(m.Value) == "hangs" {
				<-hung
			}
			return nil
		}, client.HandlerTimeout(10*time.Second))
		w.failsWith("Run", member.wait(), client.ErrHandlerTimeout)
		same(w.T, "the time of Run", time.Since(began), (7+10+3)*time.Second)
		close(hung)
		synctest.Wait()
		same(w.T, "the successes", results.all(), []string{"slow: true", "hangs: false"})
		exit := func(context.Context, client.Message) error { runtime.Goexit(); return nil }
		if w.handle(c, topic, exit, client.HandlerTimeout(time.Hour)).wait() == nil {
			w.Error("got no error after Goexit, want one")
		}
		w.awaitOffsets(c, topic, 1)
	})
}
