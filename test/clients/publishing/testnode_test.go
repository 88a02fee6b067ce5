//go:build e2e

package publishing

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/scratch"
)

const patience = 2 * time.Minute

// testNode is one node with a NATS client and a Kafka client.
type testNode struct {
	t      testing.TB
	dir    string
	static map[string]string
	node   *node.Node
	nats   *nats.Conn
	kafka  *kgo.Client
	admin  *kadm.Client
}

func newTestNode(t testing.TB, configs ...string) *testNode {
	h := &testNode{t: t, dir: scratch.Dir(t), static: map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
	}}
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		h.static[name] = value
	}
	h.start()
	t.Cleanup(h.stop)
	return h
}

func (h *testNode) start() {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var err error
	h.node, err = node.Start(ctx, node.Options{
		ID: 1, Dir: h.dir, Kafka: []node.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0"}}, NATS: "127.0.0.1:0", HTTP: "127.0.0.1:0",
		Static: h.static, Log: zerolog.Nop(),
	})
	if err != nil {
		h.t.Fatal(err)
	}
	h.nats = h.client()
	if h.kafka, err = franz.NewClient(kgo.SeedBrokers(h.node.KafkaAddr())); err != nil {
		h.t.Fatal(err)
	}
	h.admin = kadm.NewClient(h.kafka)
}

func (h *testNode) stop() {
	h.nats.Close()
	h.kafka.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := h.node.Stop(ctx); err != nil {
		h.t.Error(err)
	}
}

// client is one more NATS client.
func (h *testNode) client() *nats.Conn {
	h.t.Helper()
	c, err := nats.Connect(h.node.NATSAddr(), nats.Timeout(patience))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(c.Close)
	return c
}

// topic creates a topic, with configs as NAME=VALUE pairs.
func (h *testNode) topic(name string, partitions int32, configs map[string]*string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if _, err := h.admin.CreateTopic(ctx, partitions, 1, configs, name); err != nil {
		h.t.Fatal(err)
	}
}

// message returns a message with headers, given as pairs of name and value.
func message(subject, value string, headers ...string) *nats.Msg {
	m := nats.NewMsg(subject)
	m.Data = []byte(value)
	for i := 0; i < len(headers); i += 2 {
		m.Header.Add(headers[i], headers[i+1])
	}
	return m
}

// publish publishes by request.
func publish(c *nats.Conn, m *nats.Msg) (ack model.Ack, err error) {
	return publishWithin(c, m, patience)
}

func publishWithin(c *nats.Conn, m *nats.Msg, limit time.Duration) (ack model.Ack, err error) {
	answer, err := c.RequestMsg(m, limit)
	if err != nil {
		return ack, err
	}
	if name := answer.Header.Get(protocol.ErrorName); name != "" {
		return ack, protocol.ParseError(name, answer.Data)
	}
	return ack, json.Unmarshal(answer.Data, &ack)
}

func (h *testNode) publish(m *nats.Msg) model.Ack {
	h.t.Helper()
	ack, err := publish(h.nats, m)
	if err != nil {
		h.t.Fatalf("publishing to %s: %v", m.Subject, err)
	}
	return ack
}

// read reads n records of a topic with a Kafka consumer.
func (h *testNode) read(topic string, n int) []*kgo.Record {
	h.t.Helper()
	c, err := franz.NewClient(kgo.SeedBrokers(h.node.KafkaAddr()), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		h.t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var all []*kgo.Record
	for len(all) < n {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			h.t.Fatalf("%d of %d records of %s: %v", len(all), n, topic, err)
		}
		all = append(all, fetches.Records()...)
	}
	if len(all) > n {
		h.t.Fatalf("%s has %d records, want %d", topic, len(all), n)
	}
	return all
}

// end is the end of a partition's log.
func (h *testNode) end(topic string, partition int32) int64 {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ends, err := h.admin.ListEndOffsets(ctx, topic)
	if err != nil {
		h.t.Fatal(err)
	}
	o, _ := ends.Lookup(topic, partition)
	return o.Offset
}

// records is how many records a topic has.
func (h *testNode) records(topic string) (n int64) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	ends, err := h.admin.ListEndOffsets(ctx, topic)
	if err != nil {
		h.t.Fatal(err)
	}
	ends.Each(func(o kadm.ListedOffset) { n += o.Offset })
	return n
}

// figure is one of the node's metrics.
func (h *testNode) figure(name string) int64 {
	h.t.Helper()
	return cluster.Figure(h.t, h.node.HTTPAddr(), name)
}

// show is a record as a line.
func show(r *kgo.Record) string {
	line := fmt.Sprintf("%d/%d %q=%q", r.Partition, r.Offset, r.Key, r.Value)
	if r.Key == nil {
		line = fmt.Sprintf("%d/%d %q", r.Partition, r.Offset, r.Value)
	}
	if r.Value == nil {
		line += " null"
	}
	for _, h := range r.Headers {
		line += fmt.Sprintf(" %s:%s", h.Key, h.Value)
	}
	return line
}
