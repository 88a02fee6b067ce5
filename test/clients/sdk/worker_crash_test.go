package sdk

import (
	"context"
	"errors"
	"net"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

// beforeWorkersEnd limits a wait that would otherwise succeed when the context of a worker ends, and it gives its jobs back.
const beforeWorkersEnd = patience / 2

// workerOfHandler returns the number of the goroutine that runs the worker of the calling handler.
func workerOfHandler() string {
	stack := strings.Fields(string(debug.Stack())) // it ends with "created by F in goroutine N", a file and an offset
	return stack[len(stack)-3]
}

// awaitIdleWorker waits until a worker waits for an event, and has no request in flight. By then it has all jobs that it wants. No
// protocol shows that a take was not sent, but the goroutines do, since they are listed at one instant.
func (w *world) awaitIdleWorker(goroutine string) {
	w.Helper()
	waits := regexp.MustCompile(`goroutine ` + goroutine + ` \[select.*\n.*client\.\(\*worker\)\.`)
	requests := regexp.MustCompile(`created by .*client\.\(\*worker\)\..* in goroutine ` + goroutine + `\n`)
	poll.Within(w, beforeWorkersEnd, func() error {
		var all strings.Builder
		w.must(pprof.Lookup("goroutine").WriteTo(&all, 2))
		return poll.Want(waits.MatchString(all.String()) && !requests.MatchString(all.String()), "the worker is not idle")
	})
}

// A quick worker meets many jobs that were delivered before, and is killed at the first. Each that it holds by then loses an attempt.
func TestAKilledWorkerHoldsFewJobsThatWereDeliveredBefore(t *testing.T) {
	t.Parallel()
	const quick, jobs, most = 1000, 2000, 16
	w := &world{T: t, dial: dialer("kafka://" + oneNode(t).Bootstrap()[0]), number: new(atomic.Int64)}
	c := w.connect()
	topic := w.queue(c, nil)
	w.fill(c, topic, 0, nil, jobs)
	var process mortal
	var met, rest, third journal
	doomed, err := w.dial(w.ctx(), client.WithDialer(process.dial), quiet)
	w.must(err)
	defer doomed.Close() // it fails after the kill
	first := w.start(func(program context.Context) error {
		return client.RunWorker(program, doomed, topic, []string{topic}, func(_ context.Context, job client.Job) error {
			switch {
			case job.Offset < quick:
			case job.DeliveryCount == 1:
				return client.RetryAfter(0, errHandler)
			default:
				met.add("%s", workerOfHandler())
				<-program.Done()
			}
			return nil
		})
	})
	w.awaitLines(&met, 1)
	w.awaitIdleWorker(met.all()[0])
	process.kill()
	stop := w.work(topic, func(_ context.Context, job client.Job) error {
		if job.DeliveryCount > 2 {
			third.add("%d", job.Offset)
		}
		if job.Offset >= quick {
			rest.add("%d", job.Offset)
		}
		return nil
	})
	w.awaitLines(&rest, jobs-quick)
	w.must(stop())
	process.revive()
	_ = first.stop() // it can't acknowledge its job
	if got := len(third.all()); got > most {
		t.Errorf("got %d jobs that lost their second attempt, want at most %d", got, most)
	}
}

// If the job in the first worker's handler crashed that worker, each other job that it holds would be given up, too.
func aWorkerHoldsOneLastAttemptAtATime(t *testing.T, w *world) {
	if w.hasShareSessions() {
		t.Skip("franz-go fetches ahead by itself")
	}
	t.Parallel()
	const partitions = 4
	c := w.connect()
	topic := w.topic(c, partitions)
	w.must(c.Admin().SetGroupConfigs(w.ctx(), topic,
		map[string]string{"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "2"}))
	w.awaitChanges(c)
	for p := range int32(partitions) {
		w.fill(c, topic, p, nil, 1)
	}
	var held, others journal
	crash := make(chan struct{})
	stopFirst := w.work(topic, func(ctx context.Context, job client.Job) error {
		if job.DeliveryCount == 1 {
			return client.RetryAfter(0, errHandler)
		}
		held.add("%s", workerOfHandler())
		select {
		case <-crash:
		case <-t.Context().Done():
		}
		return nil
	}, client.Prefetch(2*partitions))
	w.awaitLines(&held, 1)
	w.awaitIdleWorker(held.all()[0])
	stopSecond := w.work(topic, others.note)
	poll.Within(w, beforeWorkersEnd, func() error {
		got := others.all()
		return poll.Want(len(got) >= partitions-1, "got the jobs %q at the second worker, want %d", got, partitions-1)
	})
	close(crash)
	w.must(errors.Join(stopFirst(), stopSecond()))
}

func TestATakeWithAnInvalidTagIsRejected(t *testing.T) {
	t.Parallel()
	cl, err := franz.NewClient(kgo.SeedBrokers(oneNode(t).Bootstrap()[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, tag := range []string{"", `["jobs"`, `{"topic":"jobs"}`, "[1]", "[]", "null"} {
		q := takeRequest("jobs")
		q.UnknownTags.Set(model.WorkerTag, []byte(tag))
		r, err := q.RequestWith(t.Context(), cl.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("tag %q: got %v, want INVALID_REQUEST", tag, err)
		}
	}
}

func takeRequest(queue string) *kmsg.ShareFetchRequest {
	q := kmsg.NewPtrShareFetchRequest()
	q.Version, q.GroupID, q.MemberID, q.MaxRecords = 1, &queue, new("w"), 1
	q.UnknownTags.Set(model.WorkerTag, []byte(`["`+queue+`"]`))
	return q
}

func TestATakeOfAWorkerThatHasHungUpCostsNoAttempt(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("a node notices that only on Linux")
	}
	t.Parallel()
	address := oneNode(t).Bootstrap()[0]
	w := &world{T: t, dial: dialer("kafka://" + address), number: new(atomic.Int64)}
	c := w.connect()
	topic := w.queue(c, nil)
	q := takeRequest(topic)
	q.MaxWaitMillis = 60_000
	conn, err := new(net.Dialer).DialContext(w.ctx(), "tcp", address)
	w.must(err)
	defer conn.Close()
	_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
	w.must(err)
	w.must(conn.(*net.TCPConn).CloseWrite())
	w.publish(c, topic, "a")
	_, err = conn.Read(make([]byte, 1)) // the take has ended
	w.must(err)
	var seen journal
	stop := w.work(topic, seen.note)
	w.awaitLines(&seen, 1)
	w.must(stop())
	same(t, "the deliveries", seen.all(), []string{"a#1"})
}

// A job that its worker has released did not crash that worker, so its retry keeps no handler idle.
func releasedJobsAreRetriedOnAllHandlers(t *testing.T, w *world) {
	if w.hasShareSessions() {
		t.Skip("franz-go's worker takes its jobs in rounds")
	}
	t.Parallel()
	const jobs = 300 // at one in each second, the wait would fail
	c := w.connect()
	topic := w.queue(c, map[string]string{"share.delivery.count.limit": "2"})
	w.fill(c, topic, 0, nil, jobs)
	var retried journal
	finish := make(chan struct{})
	stop := w.work(topic, func(_ context.Context, job client.Job) error {
		if job.DeliveryCount == 1 {
			return client.RetryAfter(0, errHandler)
		}
		retried.add("%d", job.Offset)
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		return nil
	}, client.WorkerConcurrency(jobs))
	w.awaitLines(&retried, jobs)
	close(finish)
	w.must(stop())
}
