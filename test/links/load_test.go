//go:build e2e

package links

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// Producers write orders, and the compacted accounts. The job of the group billing writes a payment for each order, in transactions.
const (
	orders, payments, accounts = "orders", "payments", "accounts"
	billing                    = "billing"
	partitionsOfLoad           = 3
)

var topicsOfLoad = []string{orders, payments, accounts}

// history has the records that any cluster has acknowledged, by topic. Those of transactions count once they are committed.
type history struct {
	lastID atomic.Int64
	mu     sync.Mutex
	acked  map[string][]entry
	acks   []ack
}

// ack says when a record was acknowledged, whatever its timestamp.
type ack struct {
	topic     string
	partition int32
	offset    int64
	at        time.Time
}

// clockErrors are how far the clocks of producers are ahead.
var clockErrors = []time.Duration{0, 30 * time.Minute, -30 * time.Minute}

func drawClock() time.Duration { return clockErrors[rand.N(len(clockErrors))] }

// record returns a record with an id that sorts after all earlier ones.
func (h *history) record(topic string, partition int32, key string, value []byte) *kgo.Record {
	id := fmt.Appendf(nil, "%09d", h.lastID.Add(1))
	headers := []kgo.RecordHeader{{Key: "id", Value: id}}
	return &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key), Value: value, Headers: headers}
}

func (h *history) add(r *kgo.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.acked[r.Topic] = append(h.acked[r.Topic], entryOf(r))
	h.acks = append(h.acks, ack{r.Topic, r.Partition, r.Offset, time.Now()})
}

// between returns the acknowledgements of a period.
func (h *history) between(from, to time.Time) []ack {
	h.mu.Lock()
	defer h.mu.Unlock()
	index := func(at time.Time) int {
		return sort.Search(len(h.acks), func(n int) bool { return !h.acks[n].at.Before(at) })
	}
	return h.acks[min(index(from), index(to)):index(to)]
}

func (h *history) of(topic string) []entry {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.acked[topic]
}

// startLoad runs the producers and the job in a cluster. stop ends them as a crash would: the job may leave a transaction open.
func startLoad(s *site, h *history) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var work sync.WaitGroup
	run, ahead := h.lastID.Load(), drawClock()
	work.Go(func() {
		keepProducing(ctx, s, h, func(n int) *kgo.Record {
			r := h.record(orders, int32(n%partitionsOfLoad), fmt.Sprint("order-", run, "-", n), []byte("apples"))
			r.Timestamp = time.Now().Add(ahead)
			return r
		})
	})
	work.Go(func() {
		keepProducing(ctx, s, h, func(n int) *kgo.Record {
			account, value := rand.N(30), []byte(fmt.Sprint(n))
			if n%7 == 0 {
				value = nil
			}
			// Half of the keys are this run's own, so that no later run hides the loss of their records.
			return h.record(accounts, int32(account%partitionsOfLoad), fmt.Sprint("account-", int64(account%2)*run, "-", account), value)
		})
	})
	work.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			bill(ctx, s, h)
		}
	})
	stop = func() {
		cancel()
		work.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// closeWith closes a client when ctx ends, since an idempotent producer ignores that while it has a request in flight.
func closeWith(ctx context.Context, cl *kgo.Client) (closeNow func()) {
	closeOnce := sync.OnceFunc(cl.Close)
	stop := context.AfterFunc(ctx, closeOnce)
	return func() {
		stop()
		closeOnce()
	}
}

func keepProducing(ctx context.Context, s *site, h *history, next func(n int) *kgo.Record) {
	cl, err := franz.NewClient(s.options(kgo.WithContext(ctx))...)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer closeWith(ctx, cl)()
	for n := 0; ctx.Err() == nil; n += 4 {
		for _, result := range cl.ProduceSync(ctx, next(n), next(n+1), next(n+2), next(n+3)) {
			if result.Err == nil {
				h.add(result.Record)
			}
		}
		time.Sleep(150 * time.Millisecond)
	}
}

// bill runs one instance of the job until its first error. It aborts every fourth transaction, whose payments have the value "aborted".
func bill(ctx context.Context, s *site, h *history) {
	job, err := franz.NewGroupTransactSession(s.options(kgo.WithContext(ctx), kgo.TransactionalID(billing), kgo.ConsumerGroup(billing),
		kgo.InstanceID(billing), kgo.ConsumeTopics(orders), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond), kgo.TransactionTimeout(8*time.Second))...)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer closeWith(ctx, job.Client())()
	if _, _, err := job.Client().ProducerID(ctx); err != nil { // this ends the transaction of the previous instance
		return
	}
	for round := 1; ; round++ {
		fetches := job.PollRecords(ctx, 500)
		if fetches.Err() != nil || job.Begin() != nil {
			return
		}
		commit, value := round%4 != 0, "aborted"
		if commit {
			value = "paid"
		}
		var output []*kgo.Record
		for order := range fetches.RecordsAll() {
			output = append(output, h.record(payments, rand.N[int32](partitionsOfLoad), string(order.Key), []byte(value)))
		}
		produced := job.ProduceSync(ctx, output...).FirstErr() == nil
		committed, err := job.End(ctx, kgo.TransactionEndTry(commit && produced))
		if err != nil || !produced {
			return
		}
		for _, r := range output {
			if committed {
				h.add(r)
			}
		}
		time.Sleep(200 * time.Millisecond)
	}
}
