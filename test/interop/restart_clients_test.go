//go:build e2e

package interop

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	segmentio "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// startFranzGo produces and consumes with franz-go until the test ends.
func startFranzGo(t *testing.T, brokers []string, client *steadyClient) {
	t.Helper()
	ctx := t.Context()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(client.name), kgo.ConsumeTopics(client.name))
	if err != nil {
		t.Fatal(err)
	}
	startProducing(t, client, func(number []byte) error {
		return cl.ProduceSync(ctx, &kgo.Record{Topic: client.name, Key: number, Value: number}).FirstErr()
	})
	runUntilCleanup(t, func() {
		defer cl.Close()
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) { client.report("error consuming: " + err.Error()) })
			fetches.EachRecord(func(r *kgo.Record) { client.report(fmt.Sprintf("consumed %d %s", r.Partition, r.Value)) })
		}
	})
}

// startKafkaGo produces and consumes with kafka-go until the test ends. Its writer has more attempts, as the manual recommends: the default
// lasts 7 s, and two of its random intervals between metadata requests may take 12 s.
func startKafkaGo(t *testing.T, brokers []string, client *steadyClient) {
	ctx := t.Context()
	transport := &segmentio.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	writer := &segmentio.Writer{Addr: segmentio.TCP(brokers...), Transport: transport, Topic: client.name,
		RequiredAcks: segmentio.RequireAll, BatchSize: 1, MaxAttempts: 30}
	startProducing(t, client, func(number []byte) error { return writer.WriteMessages(ctx, segmentio.Message{Value: number}) })
	reader := segmentio.NewReader(segmentio.ReaderConfig{Brokers: brokers, GroupID: client.name, Topic: client.name})
	runUntilCleanup(t, func() {
		defer reader.Close()
		for ctx.Err() == nil {
			m, err := reader.FetchMessage(ctx)
			if err == nil {
				client.report(fmt.Sprintf("consumed %d %s", m.Partition, m.Value))
				err = reader.CommitMessages(ctx, m)
			}
			if err != nil {
				client.report("error consuming: " + err.Error())
			}
		}
	})
}

func startProducing(t *testing.T, client *steadyClient, send func(number []byte) error) {
	ctx := t.Context()
	runUntilCleanup(t, func() {
		for n := 1; ctx.Err() == nil; n++ {
			if err := send([]byte(strconv.Itoa(n))); err != nil {
				client.report("error producing: " + err.Error())
			} else {
				client.report(fmt.Sprint("acknowledged ", n))
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}
