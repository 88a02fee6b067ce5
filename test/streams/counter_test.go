//go:build e2e

package streams

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/sim"
)

const changelog = "counter-n-changelog"

func counter() *streams.Topology {
	t := streams.NewTopology("counter")
	sprint(streams.Count(streams.From(t, text("words")), "n").Updates()).To(text("counts"))
	return t
}

// counting is a scenario in which instances count words.
type counting struct {
	*sim.Scenario
	t        *testing.T
	protocol string
	counts   map[string]int
	want     results
	// failures, if it is set, gets the errors of Run, which otherwise fail the test.
	failures chan error
	// latency and hooks are for the instances that start next.
	latency time.Duration
	hooks   client.Hooks
}

func withCounter(t *testing.T, partitions int, test func(t *testing.T, c *counting)) {
	for _, protocol := range simulated {
		t.Run(protocol, func(t *testing.T) {
			sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
				s.CreateTopic("words", partitions)
				s.CreateTopic("counts", 1)
				test(t, &counting{Scenario: s, t: t, protocol: protocol, counts: map[string]int{}, want: results{}})
			}, sim.Nodes(1), sim.Seed(*firstSeed))
		})
	}
}

// instance is an instance of the counter.
type instance struct {
	*sim.Instance
	*streams.App
	*wire
}

// start returns when the instance has connected. Its transactions do not time out in a test.
func (c *counting) start(name string, opts ...streams.Option) instance {
	return c.startWith(name, func(c client.Client) client.Client { return c }, opts...)
}

func (c *counting) startWith(name string, wrap func(client.Client) client.Client, opts ...streams.Option) instance {
	w, apps := &wire{}, make(chan *streams.App, 1)
	opts = append([]streams.Option{streams.SessionTimeout(sessionTimeout), streams.TransactionTimeout(10 * time.Minute)}, opts...)
	running := c.StartRaw(name, func(ctx context.Context, e sim.Endpoint) error {
		url := e.NATS
		if w.connect = withLatency(e.Dial, c.latency); c.protocol == "kafka" {
			url = "kafka://" + strings.Join(e.Brokers, ",")
		}
		connected, err := client.Connect(ctx, url, client.WithDialer(w.dial), client.WithName(e.Name), client.WithTimeout(5*time.Second),
			client.WithHooks(c.hooks), logOf(name))
		if err != nil {
			return err
		}
		defer w.repair()
		defer connected.Close()
		app := streams.New(wrap(connected), counter(), opts...)
		apps <- app
		if err = app.Run(ctx); c.failures != nil {
			c.failures <- err
			return nil
		}
		return err
	})
	return instance{running, <-apps, w}
}

func (i instance) count(event, step string) int64 {
	return i.Status().Counts[streams.Event{Name: event, Step: step}]
}

func (c *counting) publish(words ...string) {
	var messages []client.Message
	for _, word := range words {
		c.counts[word]++
		c.want.add("counts", word, fmt.Sprint(c.counts[word]))
		messages = append(messages, client.Message{Topic: "words", Key: []byte(word), Value: []byte{}})
	}
	c.Publish(messages...)
}

// process publishes words, and waits until each word so far has counted once.
func (c *counting) process(words ...string) {
	c.t.Helper()
	c.publish(words...)
	must(c.t, c.want.await(c.t.Context(), c.Client(), "counts"))
}

func (c *counting) awaitTasks(i instance, n int, running bool) {
	c.t.Helper()
	c.Await(time.Minute, func() error {
		tasks := i.Status().Tasks
		if len(tasks) != n || running && slices.ContainsFunc(tasks, func(t streams.TaskStatus) bool { return !t.Running }) {
			return fmt.Errorf("got tasks %+v, want %d", tasks, n)
		}
		return nil
	})
}

func (c *counting) wantFailure(text string) {
	c.t.Helper()
	select {
	case err := <-c.failures:
		if err == nil || !strings.Contains(err.Error(), text) {
			c.t.Errorf("got %v, want an error with %q", err, text)
		}
	case <-time.After(2 * time.Minute):
		c.t.Errorf("got an instance that runs, want an error with %q", text)
	}
}

func (c *counting) wantRestored(i instance, want int64) {
	c.t.Helper()
	if got := i.count(streams.EventRestored, "n"); got != want {
		c.t.Errorf("got %d restored records, want %d", got, want)
	}
}

func manyWords(prefix string) (words []string) {
	for n := range 50 {
		words = append(words, fmt.Sprint(prefix, n))
	}
	return words
}
