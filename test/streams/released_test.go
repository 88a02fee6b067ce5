//go:build e2e

package streams

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const clickPartitions = 2

// patience is a deadline that only a hang reaches.
const patience = 3 * time.Minute

// pages is the topology of testdata/released_pages.go.
func pages() *streams.Topology {
	t := streams.NewTopology("pages")
	byPage := streams.Rekey(streams.From(t, text("clicks")), "by-page", serde.String(), func(_, page string) string { return page })
	counts := streams.CountWindows(byPage, "count", streams.Tumbling(time.Minute).Grace(10*time.Second).Final()).Updates()
	sprint(streams.MapKey(counts, func(w streams.Windowed[string], _ int64) string { return windowName(w.Key, w.Start) })).To(text("views"))
	return t
}

// website is a node with the topics of pages.
type website struct {
	*testing.T
	url    string
	client client.Client
}

func startWebsite(t *testing.T, urlOf func(*cluster.Cluster) string) website {
	url := urlOf(cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("transaction.state.log.num.partitions", "1")))
	c, err := client.Connect(t.Context(), url, client.WithTimeout(2*time.Minute))
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	for _, topic := range []string{"clicks", "views"} {
		must(t, c.Admin().CreateTopic(t.Context(), topic, client.TopicConfig{Partitions: clickPartitions,
			Configs: map[string]string{"retention.ms": "-1"}}))
	}
	return website{t, url, c}
}

// firstMinute is the time of the first click.
var firstMinute = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// click publishes a click on each page.
func (w website) click(partition int32, second int, user string) {
	w.Helper()
	publisher := w.client.Publisher(client.PartitionBy(client.ByPartition))
	for _, page := range []string{"/", "/cart", "/help"} {
		publisher.PublishAsync(w.Context(), client.Message{Topic: "clicks", Partition: partition, Key: []byte(user), Value: []byte(page),
			Time: firstMinute.Add(time.Duration(second) * time.Second)})
	}
	must(w.T, publisher.Close(w.Context()))
}

func (w website) read(topic string) (records []client.Message) {
	w.Helper()
	for m, err := range w.client.Consumer(topic, client.ReadCommitted(), client.UntilEnd()).Messages(w.Context()) {
		must(w.T, err)
		records = append(records, m)
	}
	return records
}

// awaitClicks waits until the application has repartitioned all clicks.
func (w website) awaitClicks() {
	w.Helper()
	ends, err := w.client.Admin().Offsets(w.Context(), "clicks", client.Latest())
	must(w.T, err)
	poll.NoError(w, func() error {
		group, err := w.client.Admin().Group(w.Context(), "pages")
		for partition, end := range ends {
			if got := group.Committed[client.TopicPartition{Topic: "clicks", Partition: partition}]; got < end {
				return fmt.Errorf("got offset %d of clicks[%d] and %v, want %d", got, partition, err, end)
			}
		}
		return nil
	})
}

// closeWindows returns the results of all clicks so far, and publishes later ones that close their windows.
func (w website) closeWindows() results {
	views, want := map[string]int{}, results{}
	for _, m := range w.read("clicks") {
		views[windowName(string(m.Value), m.Time.Truncate(time.Minute))]++
	}
	for name, n := range views {
		want.add("views", name, fmt.Sprint(n))
	}
	for partition := range int32(clickPartitions) {
		w.click(partition, 24*3600, "last")
	}
	return want
}

// start runs an instance of today's SDK, without options, until stop is called.
func (w website) start() (app *streams.App, stop func()) {
	ctx, cancel := context.WithCancel(w.Context())
	app = streams.New(w.client, pages())
	var running sync.WaitGroup
	running.Go(func() {
		if err := app.Run(ctx); err != nil {
			w.Errorf("today's instance: got %v, want it to run", err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	w.Cleanup(stop)
	return app, stop
}

func buildReleasedPages(t *testing.T) string {
	long.NeedCommands(t, "git", "tar")
	source, err := filepath.Abs("testdata/released_pages.go")
	must(t, err)
	binary, err := program.BuildAt(program.LastRelease, source)
	must(t, err)
	return binary
}

// startReleased starts an instance of the last release, which has no watermarks if the timeout is 0.
func (w website) startReleased(binary string, idleTimeout time.Duration) *process.Child {
	child := process.New(w, "the last release's instance")
	must(w.T, child.Start(exec.Command(binary, "-watermarks", idleTimeout.String(), w.url)))
	_, err := child.AwaitReady()
	must(w.T, err)
	return child
}

// The clicks of a round are within the grace period of those before, which are repartitioned by then. So an instance without watermarks
// makes none late by itself.
func TestInstanceJoinsOneOfTheLastReleaseAndTakesOver(t *testing.T) {
	binary := buildReleasedPages(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		protocol    string
		idleTimeout time.Duration
	}{"with watermarks": {"nats", 5 * time.Second}, "without watermarks": {"kafka", 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, second := startWebsite(t, protocols[tt.protocol]), 0
			clickFor := func(seconds int) {
				for end := second + seconds; second < end; second += 9 {
					w.click(0, second, "ann")
					w.click(1, second+4, "bob")
					w.awaitClicks()
				}
			}
			released := w.startReleased(binary, tt.idleTimeout)
			clickFor(90)
			app, stop := w.start()
			poll.NoError(t, func() error {
				tasks := app.Status().Tasks
				runs := len(tasks) == clickPartitions && !slices.ContainsFunc(tasks, func(t streams.TaskStatus) bool { return !t.Running })
				return poll.Want(runs, "got the tasks %+v at today's instance, want it to run half of all", tasks)
			})
			clickFor(120)
			must(t, released.Stop())
			clickFor(60)
			want := w.closeWindows()
			must(t, want.await(t.Context(), w.client, "views"))
			stop()
			must(t, want.check(t.Context(), w.client, "views"))
		})
	}
}
