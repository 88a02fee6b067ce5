//go:build synctests

package brokersim_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/brokersim"
)

// This file needs the tag synctests, which `make test-long` sets: without it, a synctest bubble does not recognize goroutines as
// idle that wait for the locks that franz-go holds while a member joins.

// TestGroupUsesBothProtocols runs publishers and members of one group over both protocols, NATS and Kafka, while faults hit
// the nodes and machines of members die.
func TestGroupUsesBothProtocols(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := brokersim.New(t, brokersim.Seed(seed), brokersim.Nodes(3))
				c.CreateTopic("orders", 4, 3)
				w := &workplace{
					T: t, cluster: c, addresses: []string{c.ServeNATS(), "kafka://" + strings.Join(c.Brokers(), ",")},
					owner: map[client.TopicPartition]*member{}, handled: map[string]int{},
				}
				// A member that is cut off for longer than its session timeout is removed from its group, and learns of
				// that later. The same happens to one that waits for a node whose disk is lost, because that node
				// returns only when the cluster has new replicas for it.
				plan := slices.DeleteFunc(c.Plan(45*time.Second, 5*time.Second),
					func(f brokersim.Fault) bool { return f.Kind == "wipe" || f.Kind == "old-disk" })
				for i := range plan {
					plan[i].For = min(plan[i].For, session/3)
				}
				c.Suffer(plan)
				err := c.During(w.work)
				c.Check()
				if err != nil {
					t.Error(err)
				}
			})
		})
	}
}

const (
	each = 400 // messages of a publisher
	keys = 5   // of each publisher

	session = 6 * time.Second
)

// workplace is what publishers and members have done.
type workplace struct {
	*testing.T
	cluster   *brokersim.Cluster
	addresses []string // the cluster's, by protocol
	running   sync.WaitGroup

	mu      sync.Mutex
	owner   map[client.TopicPartition]*member
	handled map[string]int // how many messages of a key, without those that came again
}

// member is one of the group, on a machine of its own.
type member struct {
	name    string
	machine *brokersim.Machine
	dead    bool // guarded by the workplace
	leave   func()
}

// connect insists: all nodes may be down.
func (w *workplace) connect(protocol int, dial client.Dialer) (app client.Client, err error) {
	for range 60 {
		if app, err = client.Connect(w.Context(), w.addresses[protocol], client.WithDialer(dial)); err == nil {
			return app, nil
		}
		time.Sleep(time.Second)
	}
	return nil, err
}

// work publishes over both protocols, while members join and die.
func (w *workplace) work() error {
	acks := make([]map[string]client.Ack, len(w.addresses))
	failures := make([]error, len(w.addresses))
	var publishing sync.WaitGroup
	for protocol := range w.addresses {
		publishing.Go(func() { acks[protocol], failures[protocol] = w.publish(protocol) })
	}
	members := []*member{w.join(0), w.join(1), w.join(0)}
	for i := range 4 {
		time.Sleep(9 * time.Second)
		w.die(members[i])
		members = append(members, w.join(i%2))
	}
	publishing.Wait()
	failed := errors.Join(failures...)
	for began := time.Now(); failed == nil && !w.done(); time.Sleep(time.Second) {
		if time.Since(began) > 2*time.Minute {
			failed = fmt.Errorf("after two minutes, the members have only handled %v", w.handled)
		}
	}
	for _, m := range members {
		m.leave()
	}
	w.running.Wait()
	if failed != nil {
		return failed
	}
	return w.audit(acks)
}

// publish publishes to every key in turn, without waiting for answers, and returns them by message.
func (w *workplace) publish(protocol int) (map[string]client.Ack, error) {
	app, err := w.connect(protocol, w.cluster.Dialer())
	if err != nil {
		return nil, err
	}
	defer app.Close()
	p := app.Publisher()
	futures := map[string]*client.Future{}
	for i := range each {
		key := fmt.Sprintf("door %d, key %d", protocol, i%keys)
		m := client.Message{Topic: "orders", Key: []byte(key), Value: fmt.Append(nil, i/keys)}
		futures[fmt.Sprint(key, ": ", i/keys)] = p.PublishAsync(w.Context(), m)
		time.Sleep(100 * time.Millisecond)
	}
	acks := map[string]client.Ack{}
	for text, f := range futures {
		if acks[text], err = f.Wait(w.Context()); err != nil {
			return nil, fmt.Errorf("publishing %s: %w", text, err)
		}
	}
	return acks, nil
}

// join has one more member work.
func (w *workplace) join(protocol int) *member {
	ctx, leave := context.WithCancel(w.Context())
	m := &member{name: fmt.Sprintf("the member of %v over protocol %d", w.cluster.Now(), protocol), machine: w.cluster.Machine(),
		leave: leave}
	w.running.Go(func() {
		app, err := w.connect(protocol, m.machine.Dial)
		if err != nil {
			w.Errorf("%s: %v", m.name, err)
			return
		}
		err = app.Group("billing", []string{"orders"}, client.SessionTimeout(session),
			client.OnAssigned(func(_ context.Context, got []client.TopicPartition) { w.assigned(m, got) }),
			client.OnRevoked(func(_ context.Context, lost []client.TopicPartition) { w.left(m, lost) }),
			client.OnLost(func(_ context.Context, lost []client.TopicPartition) { w.left(m, lost) }),
		).Run(ctx, func(_ context.Context, message client.Message) error { w.handle(m, &message); return nil })
		if err != nil && ctx.Err() == nil {
			w.Errorf("%s: %v", m.name, err)
		}
		app.Close() // who leaves can't always say so
	})
	return m
}

// die kills a member's machine.
func (w *workplace) die(m *member) {
	w.mu.Lock()
	m.dead = true
	w.mu.Unlock()
	m.machine.Kill()
	m.leave() // which nobody hears
}

// assigned checks that no other member has the partition.
func (w *workplace) assigned(m *member, got []client.TopicPartition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range got {
		if other := w.owner[p]; other != nil && other != m && !other.dead {
			w.Errorf("%v: %s gets %v, which %s still has", w.cluster.Now(), m.name, p, other.name)
		}
		w.owner[p] = m
	}
}

func (w *workplace) left(m *member, lost []client.TopicPartition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range lost {
		if w.owner[p] == m {
			delete(w.owner, p)
		}
	}
}

// handle holds that messages of a key come in order, but for those that come again.
func (w *workplace) handle(m *member, message *client.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var n int
	fmt.Sscan(string(message.Value), &n)
	switch next := w.handled[string(message.Key)]; {
	case m.dead:
	case n > next:
		w.Errorf("%s handles message %d of %s, and %d is next", m.name, n, message.Key, next)
	case n == next:
		w.handled[string(message.Key)]++
	}
}

func (w *workplace) done() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum := 0
	for _, n := range w.handled {
		sum += n
	}
	return sum == each*len(w.addresses)
}

// audit reads the topic, and checks that every message is there once, in order, at the offset that its publisher got.
func (w *workplace) audit(publishers []map[string]client.Ack) error {
	app, err := w.connect(0, w.cluster.Dialer())
	if err != nil {
		return err
	}
	defer app.Close()
	acks := map[string]client.Ack{}
	for _, some := range publishers {
		maps.Copy(acks, some)
	}
	ends, err := app.Admin().Offsets(w.Context(), "orders", client.Latest())
	if err != nil {
		return err
	}
	sum := int64(0)
	for _, end := range ends {
		sum += end
	}
	if sum != int64(len(acks)) {
		w.Errorf("%d messages were acknowledged, and there are %d", len(acks), sum)
	}
	next := map[string]int{}
	for m, err := range app.Consumer("orders").Messages(w.Context()) {
		if err != nil {
			return err
		}
		text := fmt.Sprintf("%s: %s", m.Key, m.Value)
		if ack, ok := acks[text]; !ok || ack.Partition != m.Partition || ack.Offset != m.Offset ||
			string(m.Value) != fmt.Sprint(next[string(m.Key)]) {
			w.Errorf("%q is at %d of partition %d, its publisher got %+v, and %d is next", text, m.Offset, m.Partition, ack,
				next[string(m.Key)])
		}
		next[string(m.Key)]++
		if delete(acks, text); len(acks) == 0 {
			break
		}
	}
	return nil
}
