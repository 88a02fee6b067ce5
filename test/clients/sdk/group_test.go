package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// take returns the first n messages of a group's loop, and leaves the group.
func (w *world) take(g client.Group, n int) (got []string) {
	w.Helper()
	for m, err := range g.Messages(w.ctx()) {
		if err != nil {
			w.Fatal(err)
		}
		if n--; n < 0 {
			break
		}
		got = append(got, shown(m))
	}
	return got
}

func aGroupGoesOnWhereItWas(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c", "d")
	same(t, "first stay", w.take(c.Group("on "+topic, []string{topic}), 2), []string{"0/0 =a", "0/1 =b"})
	// The loop was left at c, which is not handled.
	same(t, "second stay", w.take(c.Group("on "+topic, []string{topic}), 1), []string{"0/2 =c"})
	info, err := c.Admin().Group(w.ctx(), "on "+topic)
	if err != nil {
		t.Fatal(err)
	}
	same(t, "committed", info.Committed, map[client.TopicPartition]int64{{Topic: topic}: 3})
}

func manualCommitsCountAlone(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c", "d")
	g := c.Group("m "+topic, []string{topic}, client.ManualCommit())
	if err := g.Commit(w.ctx(), client.Message{Topic: topic}); err == nil {
		t.Error("a group that is not joined took a commit")
	}
	for m, err := range g.Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		if string(m.Value) == "b" {
			if err := g.Commit(w.ctx(), m); err != nil {
				t.Fatal(err)
			}
		}
		if string(m.Value) == "d" {
			break
		}
	}
	same(t, "after the commit of b", w.take(c.Group("m "+topic, []string{topic}), 1), []string{"0/2 =c"})
}

func aFailedHandlerCommitsNothing(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c", "d")
	broken := errors.New("broken")
	err := c.Group("f "+topic, []string{topic}).Run(w.ctx(), func(_ context.Context, m client.Message) error {
		if string(m.Value) == "b" {
			return broken
		}
		return nil
	})
	if !errors.Is(err, broken) {
		t.Errorf("Run returned %v", err)
	}
	same(t, "the next stay", w.take(c.Group("f "+topic, []string{topic}), 2), []string{"0/1 =b", "0/2 =c"})
}

func keysAreHandledInOrderAtTheSameTime(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 2)
	var pairs []string
	for i := range 400 {
		pairs = append(pairs, fmt.Sprintf("k%d=%03d", i%8, i))
	}
	w.publish(c, topic, pairs...)
	ctx, cancel := context.WithCancel(w.ctx())
	defer cancel()
	var mu sync.Mutex
	last, running, most, handled := map[string]string{}, 0, 0, 0
	var once sync.Once
	both := make(chan struct{}) // closed when two handlers run at the same time
	err := c.Group("k "+topic, []string{topic}, client.Concurrency(4)).Run(ctx, func(ctx context.Context, m client.Message) error {
		mu.Lock()
		key, value := string(m.Key), string(m.Value)
		if value <= last[key] {
			t.Errorf("%s: %s follows %s", key, value, last[key])
		}
		last[key] = value
		running++
		if most = max(most, running); most == 2 {
			once.Do(func() { close(both) })
		}
		mu.Unlock()
		select {
		case <-both:
		case <-ctx.Done():
		}
		mu.Lock()
		defer mu.Unlock()
		running--
		if handled++; handled == len(pairs) {
			cancel()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if most < 2 || most > 4 {
		t.Errorf("up to %d handlers ran at the same time", most)
	}
	info, err := c.Admin().Group(w.ctx(), "k "+topic)
	if err != nil {
		t.Fatal(err)
	}
	var committed int64
	for _, next := range info.Committed {
		committed += next
	}
	same(t, "committed", committed, 400)
}

// rebalanced records the partitions that a member was assigned.
type rebalanced struct {
	mu      sync.Mutex
	now     []client.TopicPartition
	changed chan struct{} // has room for one
}

func (r *rebalanced) options() []client.GroupOption {
	note := func(change func([]client.TopicPartition)) func(context.Context, []client.TopicPartition) {
		return func(_ context.Context, p []client.TopicPartition) {
			r.mu.Lock()
			change(p)
			r.mu.Unlock()
			select {
			case r.changed <- struct{}{}:
			default:
			}
		}
	}
	gone := note(func(p []client.TopicPartition) {
		r.now = slices.DeleteFunc(r.now, func(tp client.TopicPartition) bool { return slices.Contains(p, tp) })
	})
	return []client.GroupOption{
		client.OnAssigned(note(func(p []client.TopicPartition) { r.now = append(r.now, p...) })),
		client.OnRevoked(gone), client.OnLost(gone),
	}
}

func (r *rebalanced) has() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.now)
}

// await waits until the member has n partitions.
func (r *rebalanced) await(t *testing.T, n int) {
	t.Helper()
	late := time.After(40 * time.Second) // after the session timeout, partitions move also from a member that has not left
	for r.has() != n {
		select {
		case <-r.changed:
		case <-late:
			t.Fatalf("the member has %d partitions, and never %d", r.has(), n)
		}
	}
}

func membersShareTheWork(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 4)
	name := "s " + topic
	var mu sync.Mutex
	seen := map[string]int{}
	handle := func(_ context.Context, m client.Message) error {
		mu.Lock()
		defer mu.Unlock()
		seen[string(m.Value)]++
		return nil
	}
	join := func() (*rebalanced, func() error) {
		r := &rebalanced{changed: make(chan struct{}, 1)}
		ctx, cancel := context.WithCancel(w.ctx())
		left := make(chan error, 1)
		go func() { left <- c.Group(name, []string{topic}, r.options()...).Run(ctx, handle) }()
		return r, func() error { cancel(); return <-left }
	}
	first, leaveFirst := join()
	first.await(t, 4)
	second, leaveSecond := join()
	first.await(t, 2)
	second.await(t, 2)
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	for i := range 40 {
		m := message(topic, fmt.Sprint(i))
		m.Partition = int32(i % 4)
		if _, err := p.Publish(w.ctx(), m); err != nil {
			t.Fatal(err)
		}
	}
	if err := leaveFirst(); err != nil {
		t.Error("leaving:", err)
	}
	second.await(t, 4)
	same(t, "the first, after it has left", first.has(), 0)
	for i := 40; i < 44; i++ {
		m := message(topic, fmt.Sprint(i))
		m.Partition = int32(i % 4)
		if _, err := p.Publish(w.ctx(), m); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(w, "all 44 were handled", func() bool { mu.Lock(); defer mu.Unlock(); return len(seen) == 44 })
	if err := leaveSecond(); err != nil {
		t.Error("leaving:", err)
	}
	for value, n := range seen {
		if n != 1 {
			t.Errorf("%s was handled %d times, and nothing has failed", value, n)
		}
	}
	info, err := c.Admin().Group(w.ctx(), name)
	if err != nil {
		t.Fatal(err)
	}
	same(t, "members", len(info.Members), 0)
	for p := range int32(4) {
		same(t, fmt.Sprint("committed of ", p), info.Committed[client.TopicPartition{Topic: topic, Partition: p}], 11)
	}
}

func pausedPartitionsWait(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 2)
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	put := func(partition int32, value string) {
		if _, err := p.Publish(w.ctx(), client.Message{Topic: topic, Partition: partition, Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}
	put(0, "a")
	zero := client.TopicPartition{Topic: topic}
	g := c.Group("p "+topic, []string{topic})
	got := []string{}
	for m, err := range g.Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, shown(m))
		switch string(m.Value) {
		case "a":
			g.Pause(zero)
			put(0, "paused")
			put(1, "b")
		case "b":
			put(1, "c")
		case "c":
			g.Resume(zero)
		case "paused":
			same(t, "messages", got, []string{"0/0 =a", "1/0 =b", "1/1 =c", "0/1 =paused"})
			return
		}
	}
}

func aMemberSeeks(t *testing.T, w *world) {
	c := w.connect()
	topic := w.topic(c, 1)
	w.publish(c, topic, "a", "b", "c")
	zero := client.TopicPartition{Topic: topic}
	g := c.Group("k "+topic, []string{topic})
	if err := g.Seek(w.ctx(), zero, client.Earliest()); err == nil {
		t.Error("a group that is not joined sought")
	}
	got, again := []string{}, false
	for m, err := range g.Messages(w.ctx()) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, shown(m))
		if string(m.Value) != "c" {
			continue
		}
		if again {
			break
		}
		again = true
		if err := g.Seek(w.ctx(), zero, client.AtOffset(1)); err != nil {
			t.Fatal(err)
		}
	}
	same(t, "messages", got, []string{"0/0 =a", "0/1 =b", "0/2 =c", "0/1 =b", "0/2 =c"})
}

func whatNoGroupCanBe(t *testing.T, w *world) {
	c := w.connect()
	for what, g := range map[string]client.Group{
		"no name":       c.Group("", []string{"t"}),
		"no topic":      c.Group("g", nil),
		"a bad pattern": c.Group("g", nil, client.TopicPattern("a)(b")),
		"no handlers":   c.Group("g", []string{"t"}, client.Concurrency(0)),
		"a start time":  c.Group("g", []string{"t"}, client.StartAt(client.AtOffset(1))),
	} {
		if err := g.Run(w.ctx(), nil); !errors.Is(err, client.ErrOption) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
