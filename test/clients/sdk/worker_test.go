package sdk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

func (w *world) isKafka() bool { return w.is("kafka") || w.is("apache") }

// queue returns a topic, and configures the share group of the same name to begin with its oldest message.
func (w *world) queue(c client.Client, configs map[string]string) string {
	w.Helper()
	topic, all := w.topic(c, 1), map[string]string{"share.auto.offset.reset": "earliest"}
	maps.Copy(all, configs)
	w.must(c.Admin().SetGroupConfigs(w.ctx(), topic, all))
	w.awaitChanges(c)
	return topic
}

// work starts a worker for a queue, and returns the function that stops it.
func (w *world) work(topic string, handle client.JobHandler, opts ...client.WorkerOption) (stop func() error) {
	c, result := w.connect(client.WithTimeout(patience)), make(chan error, 1)
	if w.hasShareSessions() { // a worker that follows its pace joins again, which can cost a job an attempt
		opts = append([]client.WorkerOption{client.Prefetch(3)}, opts...)
	}
	ctx, cancel := context.WithCancel(w.ctx())
	go func() { result <- client.RunWorker(ctx, c, topic, []string{topic}, handle, opts...) }()
	return func() error {
		cancel()
		return <-result
	}
}

// journal lists what handlers have seen.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

func (j *journal) note(_ context.Context, job client.Job) error {
	j.add("%s#%d", job.Value, job.DeliveryCount)
	return nil
}

func (j *journal) all() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.lines)
}

func (j *journal) sorted() []string { return slices.Sorted(slices.Values(j.all())) }

func (w *world) awaitLines(j *journal, n int) {
	w.Helper()
	poll.Until(w, fmt.Sprint(n, " lines are noted"), func() bool { return len(j.all()) >= n })
}

func workersShareAPartition(t *testing.T, w *world) {
	c := w.connect()
	topic := w.queue(c, nil)
	var values, want []string
	for i := range 100 {
		values, want = append(values, fmt.Sprintf("%03d", i)), append(want, fmt.Sprintf("%03d#1", i))
	}
	w.publish(c, topic, values...)
	var seen journal
	var stops []func() error
	var begun sync.WaitGroup // no handler returns before each worker runs two
	begun.Add(6)
	for range 3 {
		first := make(chan struct{}, 2)
		stops = append(stops, w.work(topic, func(ctx context.Context, job client.Job) error {
			select {
			case first <- struct{}{}:
				begun.Done()
			default:
			}
			begun.Wait()
			return seen.note(ctx, job)
		}, client.WorkerConcurrency(2)))
	}
	w.awaitLines(&seen, len(want))
	for _, stop := range stops {
		w.must(stop())
	}
	same(t, "the deliveries", seen.sorted(), want)
}

func aHandlersResultDecidesAboutItsJob(t *testing.T, w *world) {
	c := w.connect()
	letters := fmt.Sprint("dlq.", w.number.Add(1))
	w.must(c.Admin().CreateTopic(w.ctx(), letters, client.TopicConfig{Partitions: 1,
		Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}}))
	topic := w.queue(c, map[string]string{"share.delivery.count.limit": "2", "errors.deadletterqueue.topic.name": letters,
		"errors.deadletterqueue.copy.record.enable": "true"})
	w.publish(c, topic, "accept", "fail", "later", "panic", "reject")
	var seen, reported journal
	stop := w.work(topic, func(ctx context.Context, job client.Job) error {
		seen.note(ctx, job)
		switch value := string(job.Value); {
		case value == "fail":
			return errors.New("no route")
		case value == "reject":
			return fmt.Errorf("checking: %w", client.Reject(errors.New("no address")))
		case value == "later" && job.DeliveryCount == 1:
			return client.RetryAfter(20*time.Millisecond, nil)
		case value == "panic" && job.DeliveryCount == 1:
			panic("out of range")
		}
		return nil
	}, client.OnAckFailure(func(job client.Job, err error) {
		reported.add("%s %v", job.Value, errors.Is(err, errors.ErrUnsupported))
	}))
	w.awaitLines(&seen, 8)
	var reasons []string
	for m, err := range c.Consumer(letters).Messages(w.ctx()) {
		w.must(err)
		reason, _ := m.Header("__dlq.errors.message")
		if reasons = append(reasons, fmt.Sprintf("%s: %s", m.Value, reason)); len(reasons) == 2 {
			break
		}
	}
	w.must(stop())
	same(t, "the deliveries", seen.sorted(),
		[]string{"accept#1", "fail#1", "fail#2", "later#1", "later#2", "panic#1", "panic#2", "reject#1"})
	wantReasons, wantReported := []string{"fail: no route", "reject: checking: no address"}, []string(nil)
	if w.hasShareSessions() {
		wantReasons = []string{"fail: the delivery limit was reached", "reject: rejected by a member of the group"}
		wantReported = []string{"later true", "reject true"}
	}
	same(t, "the dead letters", slices.Sorted(slices.Values(reasons)), wantReasons)
	same(t, "what is reported as unsupported", reported.sorted(), wantReported)
}

func aStoppedWorkerFinishesItsJobsAndGivesTheOthersBack(t *testing.T, w *world) {
	c := w.connect(client.WithTimeout(patience))
	topic := w.queue(c, nil)
	w.publish(c, topic, "a", "b", "c")
	var first, second journal
	ctx, stop := context.WithCancel(w.ctx())
	defer stop()
	w.must(client.RunWorker(ctx, c, topic, []string{topic}, func(ctx context.Context, job client.Job) error {
		stop()
		return errors.Join(ctx.Err(), first.note(ctx, job))
	}, client.Prefetch(10)))
	same(t, "the jobs of the first worker", first.all(), []string{"a#1"})

	stopSecond := w.work(topic, second.note)
	w.awaitLines(&second, 2)
	w.must(stopSecond())
	want := []string{"b#1", "c#1"}
	if w.hasShareSessions() {
		want = []string{"b#2", "c#2"}
	}
	same(t, "the jobs of the second worker", second.all(), want)
}

func aSlowJobOccupiesOnlyItsHandler(t *testing.T, w *world) {
	c := w.connect()
	topic := w.queue(c, nil)
	w.publish(c, topic, "slow")
	var seen, ended journal
	finish := make(chan struct{})
	stop := w.work(topic, func(ctx context.Context, job client.Job) error {
		if seen.add("%s", job.Value); string(job.Value) == "slow" {
			select {
			case <-finish:
			case <-t.Context().Done():
			}
			return ended.note(ctx, job)
		}
		return nil
	}, client.WorkerConcurrency(2))
	w.awaitLines(&seen, 1)
	// The member of the slow job may have begun one more fetch, and keeps what that gets.
	for n := 0; len(seen.all()) < 3; n++ {
		if w.publish(c, topic, "quick"); n == 600 {
			t.Fatalf("got the jobs %v, want quick ones beside the slow one", seen.all())
		}
		time.Sleep(100 * time.Millisecond)
	}
	close(finish)
	w.awaitLines(&ended, 1)
	w.must(stop())
	same(t, "the deliveries of the slow job", ended.all(), []string{"slow#1"})
}

func workersKeepTheOrderOfKeys(t *testing.T, w *world) {
	c := w.connect()
	topic := w.queue(c, map[string]string{"share.ordering": "key", "share.retry.backoff.ms": "10"})
	var pairs []string
	for i := range 20 {
		pairs = append(pairs, fmt.Sprintf("%d=%d", i%4, i/4))
	}
	w.publish(c, topic, pairs...)
	var seen journal
	handle := func(_ context.Context, job client.Job) error {
		if string(job.Value) == "1" && job.DeliveryCount == 1 {
			return errors.New("not yet")
		}
		seen.add("%s=%s", job.Key, job.Value)
		return nil
	}
	a, b := w.work(topic, handle, client.WorkerConcurrency(3)), w.work(topic, handle, client.WorkerConcurrency(3))
	w.awaitLines(&seen, len(pairs))
	w.must(errors.Join(a(), b()))
	byKey := map[string]string{}
	for _, line := range seen.all() {
		byKey[line[:1]] += line[2:]
	}
	same(t, "the values of each key", byKey, map[string]string{"0": "01234", "1": "01234", "2": "01234", "3": "01234"})
}

func largeJobsArriveWhole(t *testing.T, w *world) {
	c := w.connect()
	topic := w.queue(c, nil)
	const size = 900_000
	w.publish(c, topic, strings.Repeat("x", size), strings.Repeat("y", size), "z")
	var seen journal
	stop := w.work(topic, func(_ context.Context, job client.Job) error {
		seen.add("%d", len(job.Value))
		return nil
	}, client.Prefetch(2))
	w.awaitLines(&seen, 3)
	w.must(stop())
	same(t, "the sizes", seen.sorted(), []string{"1", strconv.Itoa(size), strconv.Itoa(size)})
}

func whatNoWorkerCanDo(t *testing.T, w *world) {
	c := w.connect()
	handle := new(journal).note
	if err := client.RunWorker(w.ctx(), c, "g", []string{"missing"}, handle); !errors.Is(err, client.ErrUnknownTopic) {
		t.Errorf("a missing topic: got %v, want ErrUnknownTopic", err)
	}
	if err := client.RunWorker(w.ctx(), c, "", []string{"missing"}, handle); !errors.Is(err, client.ErrOption) {
		t.Errorf("no group: got %v, want ErrOption", err)
	}
	if topic := w.topic(c, 1); !w.is("memory") {
		w.awaitPartitions(w.join(c, topic, []string{topic}), 1)
		if err := client.RunWorker(w.ctx(), c, topic, []string{topic}, handle); !strings.Contains(fmt.Sprint(err), "not a share group") {
			t.Errorf("a consumer group: got %v, want that it is not a share group", err)
		}
	}
	for name, value := range map[string]string{"share.ordering": "value", "share.order": "key", "share.delivery.count.limit": "1",
		"errors.deadletterqueue.topic.name": "dlq.missing"} {
		if err := c.Admin().SetGroupConfigs(w.ctx(), "g", map[string]string{name: value}); !errors.Is(err, client.ErrInvalidConfig) {
			t.Errorf("%s=%s: got %v, want ErrInvalidConfig", name, value, err)
		}
	}
}
