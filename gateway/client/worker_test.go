package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// workshop is a queue in a Memory, in virtual time.
type workshop struct {
	*testing.T
	memory *Memory
	c      Client
	began  time.Time

	mu   sync.Mutex
	seen []string
}

func inWorkshop(t *testing.T, jobs int, configs map[string]string, test func(*workshop)) {
	synctest.Test(t, func(t *testing.T) {
		memory := NewMemory()
		w := &workshop{T: t, memory: memory, c: memory.Connect(), began: time.Now()}
		defer w.c.Close()
		err := errors.Join(w.c.Admin().SetGroupConfigs(t.Context(), "g", map[string]string{"share.auto.offset.reset": "earliest"}),
			w.c.Admin().SetGroupConfigs(t.Context(), "g", configs))
		for p := w.c.Publisher(); jobs > 0 && err == nil; jobs-- {
			_, err = p.Publish(t.Context(), Message{Topic: "jobs"})
		}
		if err != nil {
			t.Fatal(err)
		}
		test(w)
	})
}

// run runs a worker for a time, and notes when it begins each job.
func (w *workshop) run(d time.Duration, handle JobHandler, opts ...WorkerOption) error {
	ctx, cancel := context.WithTimeout(w.Context(), d)
	defer cancel()
	return RunWorker(ctx, w.c, "g", []string{"jobs"}, func(ctx context.Context, job Job) error {
		w.mu.Lock()
		w.seen = append(w.seen, fmt.Sprintf("%d#%d at %v", job.Offset, job.DeliveryCount, time.Since(w.began).Round(time.Second)))
		w.mu.Unlock()
		return handle(ctx, job)
	}, opts...)
}

func (w *workshop) want(err error, seen ...string) {
	w.Helper()
	if err != nil || !slices.Equal(w.seen, seen) {
		w.Errorf("got %q and error %v, want %q", w.seen, err, seen)
	}
}

func taking(d time.Duration) JobHandler {
	return func(ctx context.Context, _ Job) error {
		time.Sleep(d)
		return ctx.Err()
	}
}

func TestWorkerRenewsRunningAndWaitingJobs(t *testing.T) {
	inWorkshop(t, 3, nil, func(w *workshop) {
		w.want(w.run(5*time.Minute, taking(time.Minute), Prefetch(2)), "0#1 at 0s", "1#1 at 1m0s", "2#1 at 2m0s")
	})
}

func TestWorkerGivesPrefetchedJobsBackWhenItsHandlerBecomesSlow(t *testing.T) {
	inWorkshop(t, 4, nil, func(w *workshop) {
		other := make(chan error)
		time.AfterFunc(5*time.Second, func() { other <- w.run(time.Second, taking(0)) })
		err := w.run(time.Minute, func(_ context.Context, job Job) error {
			if job.Offset == 1 {
				time.Sleep(20 * time.Second)
			}
			return nil
		})
		w.want(errors.Join(err, <-other), "0#1 at 0s", "1#1 at 0s", "2#1 at 5s", "3#1 at 5s")
	})
}

func TestRetryAfterReplacesTheGroupsBackoff(t *testing.T) {
	inWorkshop(t, 1, map[string]string{"share.retry.backoff.ms": "10000"}, func(w *workshop) {
		w.want(w.run(time.Hour, func(_ context.Context, job Job) error {
			if job.DeliveryCount == 3 {
				return RetryAfter(time.Second, nil)
			}
			return errors.New("no route")
		}), "0#1 at 0s", "0#2 at 10s", "0#3 at 30s", "0#4 at 31s", "0#5 at 1m51s")
	})
}

func TestDeadLetterInMemoryKeepsTheHeadersThatANodeKeeps(t *testing.T) {
	inWorkshop(t, 0, nil, func(w *workshop) {
		created := w.c.Admin().CreateTopic(w.Context(), "dlq.jobs", TopicConfig{
			Partitions: 1, Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"},
		})
		_, published := w.c.Publisher().Publish(w.Context(), Message{Topic: "jobs", Headers: []Header{
			{"troupe-tenant", []byte("a")}, {protocol.MessageID, []byte("1")},
		}})
		configured := w.c.Admin().SetGroupConfigs(w.Context(), "g", map[string]string{
			deadLetterTopic: "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true",
		})
		ran := w.run(time.Second, func(context.Context, Job) error { return Reject(errors.New("no route")) })
		w.want(errors.Join(created, published, configured, ran), "0#1 at 0s")

		letters := w.memory.topics["dlq.jobs"].partitions[0]
		if len(letters) != 1 {
			w.Fatalf("got %d dead letters, want 1", len(letters))
		}
		letter := letters[0]
		tenant, _ := letter.Header("troupe-tenant")
		if _, hasID := letter.Header(protocol.MessageID); string(tenant) != "a" || hasID {
			w.Errorf("got headers %q, want troupe-tenant and no message id", letter.Headers)
		}
	})
}

func TestLostLockEndsTheHandlerAndIsReported(t *testing.T) {
	inWorkshop(t, 1, map[string]string{"share.renew.acknowledge.enable": "false"}, func(w *workshop) {
		var cause error
		err := w.run(time.Minute, func(ctx context.Context, job Job) error {
			if job.DeliveryCount == 1 {
				<-ctx.Done()
				cause = context.Cause(ctx)
			}
			return nil
		})
		if !errors.Is(cause, ErrLockLost) || !errors.Is(err, ErrLockLost) {
			w.Errorf("got the cause %v and the result %v, want ErrLockLost for both", cause, err)
		}
		w.want(nil, "0#1 at 0s", "0#2 at 30s")
	})
}

func TestCloseStopsAWorkerAfterItsHandler(t *testing.T) {
	inWorkshop(t, 2, nil, func(w *workshop) {
		time.AfterFunc(time.Second, func() { w.c.Close() })
		if err := w.run(time.Minute, taking(5*time.Second)); !errors.Is(err, ErrClosed) {
			w.Errorf("got %v, want ErrClosed", err)
		}
		w.want(nil, "0#1 at 0s")
	})
}
