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
	startProducing(t, func(number []byte) {
		record := &kgo.Record{Topic: client.name, Key: number, Value: number}
		cl.Produce(ctx, record, func(_ *kgo.Record, err error) { client.reportProduced(number, err) })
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
	writer := &segmentio.Writer{
		Addr: segmentio.TCP(brokers...), Transport: transport, Topic: client.name, RequiredAcks: segmentio.RequireAll, MaxAttempts: 30,
		// While one partition waits for its leader, the others must get records, so that the reader commits when its coordinator moves.
		Async: true, BatchSize: 1,
		Completion: func(batch []segmentio.Message, err error) { client.reportProduced(batch[0].Value, err) },
	}
	t.Cleanup(func() { writer.Close() })
	startProducing(t, func(number []byte) {
		if err := writer.WriteMessages(ctx, segmentio.Message{Value: number}); err != nil {
			client.reportProduced(number, err)
		}
	})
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

func startProducing(t *testing.T, send func(number []byte)) {
	ctx := t.Context()
	runUntilCleanup(t, func() {
		for n := 1; ctx.Err() == nil; n++ {
			send([]byte(strconv.Itoa(n)))
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func (c *steadyClient) reportProduced(number []byte, err error) {
	if err != nil {
		c.report("error producing: " + err.Error())
		return
	}
	c.report("acknowledged " + string(number))
}
