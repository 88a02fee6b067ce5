package sdk

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// background is a call that runs beside its test.
type background struct {
	// wait returns its result, and stop ends its context before that.
	wait, stop func() error
}

func (w *world) start(run func(context.Context) error) background {
	ctx, cancel := context.WithCancel(w.ctx())
	result := make(chan error, 1)
	go func() { result <- run(ctx) }()
	wait := sync.OnceValue(func() error { return <-result })
	b := background{wait, func() error { cancel(); return wait() }}
	w.Cleanup(func() { _ = b.stop() })
	return b
}

// runner runs a member, and calls each with its messages.
type runner func(ctx context.Context, g client.Group, each func(client.Message)) error

// runners are the ways to run a member.
var runners = map[string]runner{
	"Run": func(ctx context.Context, g client.Group, each func(client.Message)) error {
		return g.Run(ctx, func(_ context.Context, m client.Message) error { each(m); return nil })
	},
	"Messages": func(ctx context.Context, g client.Group, each func(client.Message)) error {
		for m, err := range g.Messages(ctx) {
			if err != nil {
				return err
			}
			each(m)
		}
		return nil
	},
	"RunBatches": func(ctx context.Context, g client.Group, each func(client.Message)) error {
		return client.RunBatches(ctx, g, func(_ context.Context, batch []client.Message) error {
			for _, m := range batch {
				each(m)
			}
			return nil
		})
	},
	"Transact": func(ctx context.Context, g client.Group, each func(client.Message)) error {
		return client.Transact(ctx, g, func(_ context.Context, _ *client.Transaction, batch []client.Message) error {
			for _, m := range batch {
				each(m)
			}
			return nil
		})
	},
}

// subtests runs a subtest for each name. They mostly wait, so all run at once, whatever -parallel says.
func (w *world) subtests(names []string, test func(w *world, name string)) {
	if w.is("websocket") {
		w.Skip("tables cost time, and it differs from nats only in its connection")
	}
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() { w.Run(name, func(t *testing.T) { test(&world{T: t, dial: w.dial, number: w.number}, name) }) })
	}
	all.Wait()
}

// alsoInTransact runs a test with both implementations of a member.
func alsoInTransact(test func(t *testing.T, w *world, run runner)) func(*testing.T, *world) {
	return func(t *testing.T, w *world) {
		t.Parallel()
		w.subtests([]string{"Run", "Transact"}, func(w *world, name string) { test(w.T, w, runners[name]) })
	}
}

// consume runs a member in the background, and notes the values of its messages.
func (w *world) consume(run runner, g client.Group, values *journal) background {
	return w.start(func(ctx context.Context) error {
		return run(ctx, g, func(m client.Message) { values.add("%s", m.Value) })
	})
}

func (w *world) put(c client.Client, topic string, partition int32, values ...string) {
	w.Helper()
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	for _, value := range values {
		_, err := p.Publish(w.ctx(), client.Message{Topic: topic, Partition: partition, Value: []byte(value)})
		w.must(err)
	}
	w.must(p.Close(w.ctx()))
}

// awaitOffsets waits until the group with the name of a topic has committed these offsets in it, by partition.
func (w *world) awaitOffsets(c client.Client, topic string, want ...int64) {
	w.Helper()
	poll.NoError(w, func() error {
		info, err := c.Admin().Group(w.ctx(), topic)
		var got []int64
		for p := range want {
			if offset, ok := info.Committed[client.TopicPartition{Topic: topic, Partition: int32(p)}]; ok {
				got = append(got, offset)
			}
		}
		return poll.Want(slices.Equal(got, want), "got the offsets %v and error %v, want %v", info.Committed, err, want)
	})
}

func (j *journal) Write(line []byte) (int, error) {
	j.add("%s", line)
	return len(line), nil
}

func (j *journal) logger() *slog.Logger { return slog.New(slog.NewTextHandler(j, nil)) }

// quiet is for clients whose warnings are expected.
var quiet = client.WithLogger(slog.New(slog.DiscardHandler))

func (j *journal) count(part string) int { return strings.Count(strings.Join(j.all(), "\n"), part) }

// callback returns a function for OnAssigned and its siblings that notes its calls.
func (j *journal) callback(name string) func(context.Context, []client.TopicPartition) {
	return func(context.Context, []client.TopicPartition) { j.add("%s", name) }
}

func (w *world) awaitText(j *journal, part string) {
	w.Helper()
	poll.NoError(w, func() error { return poll.Want(j.count(part) > 0, "got %q, want %q in it", j.all(), part) })
}

func (w *world) failsWith(what string, got, want error) {
	w.Helper()
	if !errors.Is(got, want) {
		w.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// gate holds back what a client sends while it is locked.
type gate struct{ sync.RWMutex }

func (g *gate) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return gatedConn{c, g}, nil
}

type gatedConn struct {
	net.Conn
	gate *gate
}

func (c gatedConn) Write(p []byte) (int, error) {
	c.gate.RLock()
	defer c.gate.RUnlock()
	return c.Conn.Write(p)
}

// shortSession is for members that a test expels. A busy machine may expel them once more.
var shortSession = client.SessionTimeout(2 * time.Second)

// expel stalls the only member of a group until it was removed, and meanwhile has returned.
func (w *world) expel(g *gate, other client.Client, group string, meanwhile func()) {
	g.Lock()
	defer g.Unlock()
	poll.Until(w, "the member is removed", func() bool {
		time.Sleep(100 * time.Millisecond)
		info, err := other.Admin().Group(w.ctx(), group)
		return err == nil && len(info.Members) == 0
	})
	meanwhile()
}
