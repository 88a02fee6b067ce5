//go:build e2e

package conditional

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/parallel"
	"github.com/troupe/troupe/test/poll"
)

func TestMain(m *testing.M) { parallel.Main(m, 4) }

// patience is a time that only a hang reaches.
const patience = 2 * time.Minute

// world is a cluster of real nodes with a client.
type world struct {
	testing.TB
	*cluster.Cluster
	ctx    context.Context
	client client.Client
}

func start(t testing.TB, nodes int, opts ...cluster.Option) *world {
	return visit(t, cluster.Start(t, append(opts, cluster.Nodes(nodes), cluster.Room(0), cluster.LogLevel("warn"))...))
}

func visit(t testing.TB, c *cluster.Cluster) *world {
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	t.Cleanup(cancel)
	w := &world{TB: t, Cluster: c, ctx: ctx}
	w.client = w.connect(c.NATS())
	return w
}

func (w *world) connect(url string, opts ...client.Option) client.Client {
	w.Helper()
	c, err := client.Connect(w.ctx, url, append(opts, client.WithTimeout(patience))...)
	w.must(err)
	w.Cleanup(func() { _ = c.Close() })
	return c
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// create creates a topic with one partition, and configs that are given as NAME=VALUE. It returns when all nodes know it.
func (w *world) create(topic string, configs ...string) {
	w.Helper()
	config := client.TopicConfig{Partitions: 1, Replicas: int16(len(w.All())), Configs: map[string]string{}}
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		config.Configs[name] = value
	}
	w.must(w.client.Admin().CreateTopic(w.ctx, topic, config))
	for _, n := range w.All() {
		poll.Until(w, "topic "+topic, func() bool {
			status, _ := w.request(n, "GET /topics/"+topic, "")
			return status == http.StatusOK
		})
	}
}

// publish publishes KEY=VALUE, or a tombstone for KEY.
func (w *world) publish(topic string, pairs ...string) {
	w.Helper()
	p := w.client.Publisher()
	for _, pair := range pairs {
		_, err := p.Publish(w.ctx, message(topic, pair))
		w.must(err)
	}
	w.must(p.Close(w.ctx))
}

func message(topic, pair string) client.Message {
	key, value, hasValue := strings.Cut(pair, "=")
	m := client.Message{Topic: topic, Key: []byte(key)}
	if hasValue {
		m.Value = []byte(value)
	}
	return m
}

// wantLatest checks lookups: KEY=VALUE@OFFSET, or KEY for one that is absent. No record may have kept a condition.
func (w *world) wantLatest(topic string, wants ...string) {
	w.Helper()
	for _, want := range wants {
		key, _, _ := strings.Cut(want, "=")
		m, err := client.Lookup(w.ctx, w.client, topic, []byte(key))
		got := fmt.Sprintf("%s=%s@%d", key, m.Value, m.Offset)
		if errors.Is(err, client.ErrKeyAbsent) {
			got, err = key, nil
		}
		if err != nil || got != want || strings.Contains(strings.ToLower(fmt.Sprint(m.Headers)), "troupe-if") {
			w.Errorf("in %s: got %s with the headers %q and error %v, want %s", topic, got, m.Headers, err, want)
		}
	}
}

// request sends "METHOD PATH" with headers that are given as NAME=VALUE.
func (w *world) request(n *cluster.Node, route, body string, headers ...string) (status int, response string) {
	w.Helper()
	method, path, _ := strings.Cut(route, " ")
	q, err := http.NewRequestWithContext(w.ctx, method, "http://"+n.HTTP+path, strings.NewReader(body))
	w.must(err)
	q.Header.Set("Content-Type", "application/json")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		q.Header.Set(name, value)
	}
	r, err := http.DefaultClient.Do(q)
	w.must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	w.must(err)
	return r.StatusCode, string(text)
}

// metric returns a metric of node 1.
func (w *world) metric(name string) (value float64) {
	w.Helper()
	_, text := w.request(w.Node(1), "GET /metrics", "")
	_, rest, _ := strings.Cut(text, "\n"+name+" ")
	_, err := fmt.Sscan(rest, &value)
	w.must(err)
	return value
}
