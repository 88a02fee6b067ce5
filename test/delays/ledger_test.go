//go:build e2e

package delays

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
)

const target, staging = "orders", "orders.delayed"

// createTopics creates a target and its staging topic.
func createTopics(t *testing.T, c client.Client, target string, partitions, stagingPartitions int32) {
	t.Helper()
	check(t, c.Admin().CreateTopic(t.Context(), target, client.TopicConfig{Partitions: partitions,
		Configs: map[string]string{due.SourceConfig: target + ".delayed"}}))
	check(t, c.Admin().CreateTopic(t.Context(), target+".delayed", client.TopicConfig{Partitions: stagingPartitions,
		Configs: map[string]string{due.TargetConfig: target}}))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// outcome is what a publisher knows of a record.
type outcome int

const (
	unknown outcome = iota
	acknowledged
	aborted
)

// ledger checks that each acknowledged record is delivered once and not before its time, and that no aborted one is. Records are told apart
// by their values. The clocks of simulated nodes differ by minutes, so the time of a delivery is the record's timestamp.
type ledger struct {
	mu       sync.Mutex
	due      map[string]time.Time
	outcomes map[string]outcome
}

func newLedger() *ledger { return &ledger{due: map[string]time.Time{}, outcomes: map[string]outcome{}} }

// message returns a new message with a due time.
func (l *ledger) message(at time.Time) client.Message {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.due)
	l.due[fmt.Sprint(n)] = at
	return client.Message{Topic: target, Key: fmt.Append(nil, n%7), Value: fmt.Append(nil, n), DeliverAt: at}
}

func (l *ledger) settle(o outcome, messages ...client.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range messages {
		l.outcomes[string(m.Value)] = o
	}
}

// publish publishes a message that is due after a delay. Some state the delay, which counts by the leader's clock, and some the time.
func (l *ledger) publish(ctx context.Context, p client.Publisher, delay time.Duration) {
	m := l.message(time.Now().Add(delay))
	dueAt := func(at time.Time) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.due[string(m.Value)] = at
	}
	if m.Value[len(m.Value)-1]%2 == 0 && delay > 0 {
		m.DeliverAt, m.Delay = time.Time{}, delay
		m.Time = time.UnixMilli(1) // so that the client can't mistake the leader's time for this one
		dueAt(time.Time{})
	}
	p.PublishAsync(ctx, m).Then(func(ack client.Ack, err error) {
		if err != nil {
			return
		}
		if l.settle(acknowledged, m); m.Delay > 0 {
			dueAt(ack.Time.Add(delay))
		}
	})
}

// verify checks what a read_committed consumer has got, and returns an error if acknowledged records are missing.
func (l *ledger) verify(t *testing.T, delivered []client.Message) error {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	missing := maps.Clone(l.outcomes)
	maps.DeleteFunc(missing, func(_ string, o outcome) bool { return o != acknowledged })
	if len(missing) == 0 {
		t.Fatal("got no acknowledged record, want some to check")
	}
	seen := map[string]bool{}
	for _, m := range delivered {
		id := string(m.Value)
		switch at, published := l.due[id]; {
		case !published || l.outcomes[id] == aborted:
			t.Fatalf("aborted: got record %s, want only those that were published and not aborted", id)
		case seen[id]:
			t.Fatalf("doubled: got record %s again at offset %d of partition %d, want it once", id, m.Offset, m.Partition)
		case m.Time.Before(at):
			t.Fatalf("early: got record %s at %v, want it at %v or later", id, m.Time, at)
		case len(m.Headers) > 0:
			t.Fatalf("got record %s with headers %s, want none", id, m.Headers)
		}
		seen[id] = true
		delete(missing, id)
	}
	if len(missing) > 0 {
		return fmt.Errorf("lost: got %d records, want these, too: %.20q", len(seen), slices.Sorted(maps.Keys(missing)))
	}
	return nil
}

// committed returns the committed records that a topic has now.
func committed(ctx context.Context, c client.Client, topic string) (all []client.Message, _ error) {
	for m, err := range c.Consumer(topic, client.From(client.Earliest()), client.ReadCommitted(), client.UntilEnd()).Messages(ctx) {
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, ctx.Err()
}

// emptied returns an error unless the log start of each partition has reached its end. Then nothing more can be delivered.
func emptied(ctx context.Context, c client.Client, topic string) error {
	starts, err := c.Admin().Offsets(ctx, topic, client.Earliest())
	if err != nil {
		return err
	}
	ends, err := c.Admin().Offsets(ctx, topic, client.Latest())
	if err == nil && !maps.Equal(starts, ends) {
		err = fmt.Errorf("%s: got log starts %v, want the ends %v", topic, starts, ends)
	}
	return err
}

// settled returns an error until all records have left the staging topic and are in the target.
func (l *ledger) settled(t *testing.T, c client.Client) error {
	t.Helper()
	if err := emptied(t.Context(), c, staging); err != nil {
		return err
	}
	delivered, err := committed(t.Context(), c, target)
	if err != nil {
		return err
	}
	return l.verify(t, delivered)
}

func values(messages []client.Message) (all []string) {
	for _, m := range messages {
		all = append(all, string(m.Value))
	}
	return all
}

// holds returns a condition: a topic has committed records with these values, in this order.
func holds(t *testing.T, c client.Client, topic string, want ...string) func() error {
	return func() error {
		got, err := committed(t.Context(), c, topic)
		if err == nil && !slices.Equal(values(got), want) {
			err = fmt.Errorf("%s: got %.20q, want %.20q", topic, values(got), want)
		}
		return err
	}
}
