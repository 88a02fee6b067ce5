//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

const (
	payments  = "payments"  // each record is from a new producer
	reminders = "reminders" // the target of delays
	accounts  = "accounts"  // has conditional writes
	queue     = "queue"     // a share group on orders
)

// startFeatures starts new producers all the time, queues, delays and conditional writes.
func (w *workload) startFeatures() {
	createTopic(w.T, w.bootstrap, payments, 3, nil)
	w.startWriters(map[string]worker{"new idempotent producer": w.produceOnce(false), "new transactional producer": w.produceOnce(true)})
	const staging = reminders + ".delayed"
	createTopic(w.T, w.bootstrap, reminders, 2, map[string]*string{"troupe.delay.source": new(staging)})
	createTopic(w.T, w.bootstrap, staging, 3, map[string]*string{"troupe.delay.target": new(reminders)})
	createTopic(w.T, w.bootstrap, accounts, 1, map[string]*string{"conditional.writes": new("key")})
	c := w.connect()
	defer c.Close()
	configs := map[string]string{"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "15000"}
	if err := c.Admin().SetGroupConfigs(w.Context(), queue, configs); err != nil {
		w.Fatal(err)
	}
	// Over NATS, a client's node passes these on to the partition's leader, which may be of the other release.
	w.startWriters(map[string]worker{"delayed publisher": w.overNATS(w.publishLater), "conditional publisher": w.overNATS(w.replaceLatest)})
	w.start(map[string]worker{"queue worker": w.overNATS(w.takeOrders), "reader of delayed records": w.overNATS(w.readReminders)})
}

// produceOnce gives each record a producer of its own, so controllers and nodes of both releases issue ids. No id may come twice.
func (w *workload) produceOnce(transactional bool) worker {
	return func(ctx context.Context, s *session) error {
		return w.publish(ctx, s, payments, func(value string) error {
			options := []kgo.Opt{kgo.SeedBrokers(w.bootstrap[s.node]), kgo.MetadataMinAge(50 * time.Millisecond), kgo.ProducerLinger(0),
				kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond })}
			if transactional {
				options = append(options, kgo.TransactionalID(value), kgo.TransactionTimeout(10*time.Second))
			}
			cl, err := franz.NewClient(options...)
			if err != nil {
				return err
			}
			defer cl.Close()
			// The writers' context would leave the last transaction open, and readers would wait for its timeout.
			ctx, cancel := context.WithTimeout(w.Context(), maxWait)
			defer cancel()
			id, _, err := cl.ProducerID(ctx)
			if err != nil {
				return err
			}
			if other, taken := w.producers.LoadOrStore(id, value); taken {
				w.Errorf("the producer of %q got the id %d of %q, want one of its own", value, id, other)
			}
			r := &kgo.Record{Topic: payments, Key: []byte(value), Value: []byte(value)}
			if transactional {
				return commit(ctx, cl, r)
			}
			return cl.ProduceSync(ctx, r).FirstErr()
		})
	}
}

// overNATS returns a worker that is connected to its session's node.
func (w *workload) overNATS(work func(context.Context, *session, client.Client) error) worker {
	return func(ctx context.Context, s *session) error {
		c, err := client.Connect(ctx, w.nodes[s.node].nats)
		if err != nil {
			return err
		}
		defer c.Close()
		return work(ctx, s, c)
	}
}

func (w *workload) publishLater(ctx context.Context, s *session, c client.Client) error {
	p := c.Publisher()
	return w.publish(ctx, s, reminders, func(value string) error {
		_, err := p.Publish(ctx, client.Message{Topic: reminders, Key: []byte(value), Value: []byte(value), Delay: time.Second / 2})
		return err
	})
}

// readReminders makes progress only while delayed records are delivered.
func (w *workload) readReminders(ctx context.Context, s *session, c client.Client) error {
	for _, err := range c.Consumer(reminders, client.ReadCommitted(), client.From(client.Latest())).Messages(ctx) {
		if err != nil {
			return err
		}
		s.successes.Add(1)
	}
	return nil
}

// replaceLatest writes twice with one condition, and only the first may succeed. Each session has its own key, since that of the
// leader's node would win most races.
func (w *workload) replaceLatest(ctx context.Context, s *session, c client.Client) error {
	return w.publish(ctx, s, accounts, func(value string) error {
		m := client.Message{Topic: accounts, Key: []byte(s.name), Value: []byte(value)}
		seen, err := client.Lookup(ctx, c, accounts, m.Key)
		if errors.Is(err, client.ErrKeyAbsent) {
			seen.Offset = client.Absent
		} else if err != nil {
			return err
		}
		if _, err := client.PublishIf(ctx, c, client.KeyOffsetIs(seen.Offset), m); err != nil {
			return err
		}
		if ack, err := client.PublishIf(ctx, c, client.KeyOffsetIs(seen.Offset), m); err == nil {
			w.Errorf("%q with the outdated offset %d: got %+v, want a conflict", value, seen.Offset, ack)
		}
		return nil
	})
}

func (w *workload) takeOrders(ctx context.Context, s *session, c client.Client) error {
	return client.RunWorker(ctx, c, queue, []string{orders}, func(_ context.Context, job client.Job) error {
		w.receive(s, queue, strings.Trim(string(job.Value), `"`))
		return nil
	})
}

// checkStoredOnce waits until a read_committed consumer gets each acknowledged record of a topic, and checks that it gets none twice.
// The writers must have stopped.
func (w *workload) checkStoredOnce(topic string) {
	c := w.connect()
	defer c.Close()
	poll.NoError(w, func() error {
		stored := map[string]bool{}
		for m, err := range c.Consumer(topic, client.ReadCommitted(), client.UntilEnd()).Messages(w.Context()) {
			if err != nil {
				return err
			}
			value := strings.Trim(string(m.Value), `"`)
			if stored[value] {
				w.Fatalf("%s has %q twice, want it once", topic, value)
			}
			stored[value] = true
		}
		for _, value := range w.acked[topic] {
			if !stored[value] {
				return fmt.Errorf("%s has %d records and lacks %q, want at least %d", topic, len(stored), value, len(w.acked[topic]))
			}
		}
		return nil
	})
	w.Logf("%s has its %d acknowledged records once", topic, len(w.acked[topic]))
}
