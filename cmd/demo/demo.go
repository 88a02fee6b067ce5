package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/demo/revenue"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Names of the topics, the groups and the transactional id.
const (
	Orders       = "orders"
	Payments     = "payments"
	HealthyGroup = "shipping"
	SlowGroup    = "analytics"
	BlockedGroup = "billing"
	Transaction  = "refunds"
)

// BrokerConfigs returns the configs with which a cluster for the demo starts quickly and stays small.
func BrokerConfigs() map[string]string {
	return map[string]string{
		"group.initial.rebalance.delay.ms":     "0",
		"offsets.topic.num.partitions":         "3",
		"offsets.topic.segment.bytes":          "1048576",
		"transaction.state.log.num.partitions": "3",
		"transaction.state.log.segment.bytes":  "1048576",
	}
}

// Options say where the workload runs, and how it reports.
type Options struct {
	Bootstrap []string // Kafka listeners, HOST:PORT
	Registry  string   // URL of the schema registry
	// WithoutTransactions leaves out the open transaction, which would hold back a cluster link and its switchover, and the stream
	// processing application.
	WithoutTransactions bool
	// Ready is called once, when the transaction is open and shipping, analytics and billing have committed an offset.
	Ready func()
	// Warn gets the error of a step that is retried, unless the step's previous attempt failed, too. Calls may be concurrent.
	Warn func(error)
}

// workload is a running demo.
type workload struct {
	Options
	// shared produces outside of transactions, and sends the admin requests.
	shared *kgo.Client
	admin  *kadm.Client
}

// Run runs the workload on a new cluster until ctx ends.
func Run(ctx context.Context, o Options) error {
	w := &workload{Options: o}
	var err error
	if w.shared, err = w.connect(ctx, "checkout"); err != nil {
		return err
	}
	defer w.shared.Close()
	w.admin = kadm.NewClient(w.shared)
	registry, err := serde.NewRegistry(o.Registry)
	if err != nil {
		return err
	}
	defer registry.Close()
	s := &shop{producer: w.shared}
	if s.values, err = avroserde.New[order](ctx, registry, orderSchema, serde.Config{}); err != nil {
		return fmt.Errorf("parsing the schema of orders: %w", err)
	}
	if w.retry(ctx, w.createTopics) && w.retry(ctx, s.produceBacklog) {
		w.operate(ctx, s, registry)
	}
	return nil
}

// operate runs the producer, the groups, the queue, the transaction and the application until ctx ends.
func (w *workload) operate(ctx context.Context, s *shop, registry *serde.Registry) {
	var ready, running sync.WaitGroup
	start := func(part func(ctx context.Context, ready func())) {
		ready.Add(1)
		done := sync.OnceFunc(ready.Done)
		running.Go(func() {
			defer done()
			part(ctx, done)
		})
	}
	if !w.WithoutTransactions {
		start(w.holdTransaction)
		running.Go(func() {
			if w.retry(ctx, w.produceCustomers) {
				w.retry(ctx, func(ctx context.Context) error { return w.sumRevenue(ctx, registry) })
			}
		})
	}
	for _, g := range groups {
		start(func(ctx context.Context, ready func()) {
			w.retry(ctx, func(ctx context.Context) error { return w.consume(ctx, g, ready) })
		})
	}
	running.Go(func() { w.runQueue(ctx, running.Go) })
	running.Go(func() { w.repeat(ctx, saleInterval, s.sell) })
	if ready.Wait(); ctx.Err() == nil {
		w.Ready()
	}
	running.Wait()
}

// connect returns a client whose requests end with ctx, so that closing it does not wait for nodes that have stopped.
func (w *workload) connect(ctx context.Context, id string, opts ...kgo.Opt) (*kgo.Client, error) {
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(w.Bootstrap...), kgo.ClientID(id), kgo.WithContext(ctx), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(250 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		return nil, fmt.Errorf("creating client %s: %w", id, err)
	}
	return cl, nil
}

// produce waits until records are acknowledged or ctx ends. ProduceSync alone would wait for ever for a record that is still buffered when
// the client's context ends.
func produce(ctx context.Context, cl *kgo.Client, records ...*kgo.Record) error {
	done := make(chan error, 1)
	go func() { done <- cl.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *workload) createTopics(ctx context.Context) error {
	type topic struct {
		name       string
		partitions int32
		configs    map[string]string
	}
	bySize := map[string]string{"retention.bytes": "4194304", "segment.bytes": "1048576"}
	letters := map[string]string{"errors.deadletterqueue.group.enable": "true"}
	maps.Copy(letters, bySize)
	topics := []topic{{Orders, 3, bySize}, {Payments, 1, bySize}, {Emails, 1, bySize}, {DeadLetters, 1, letters}}
	if !w.WithoutTransactions {
		topics = append(topics, topic{revenue.Customers.Name, 3, map[string]string{"cleanup.policy": "compact"}},
			topic{revenue.Results.Name, 1, bySize})
	}
	for _, t := range topics {
		_, err := w.admin.CreateTopic(ctx, t.partitions, -1, kafkaclient.Pointers(t.configs), t.name)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("creating topic %s: %w", t.name, err)
		}
	}
	return nil
}

// retry runs a step once a second until it succeeds. It returns false if ctx ends first.
func (w *workload) retry(ctx context.Context, step func(context.Context) error) (succeeded bool) {
	retrying, stop := context.WithCancel(ctx)
	defer stop()
	w.repeat(retrying, time.Second, func(context.Context) error {
		err := step(ctx)
		if succeeded = err == nil; succeeded {
			stop()
		}
		return err
	})
	return succeeded
}

// repeat runs a step at once and then at each interval, until ctx ends.
func (w *workload) repeat(ctx context.Context, interval time.Duration, step func(context.Context) error) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for failing := false; ctx.Err() == nil; {
		err := step(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			w.Warn(err)
		}
		failing = err != nil
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}
