package node

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/long"
)

func TestClientsThatStopReadingDoNotFailTheStop(t *testing.T) {
	long.Test(t)
	t.Parallel()
	n := start(t, options(t, t.TempDir()))
	createTopic(t, n, "large", 1)
	producer := client(t, n, kgo.DefaultProduceTopic("large"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 50 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, 500_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{
		{Topic: "large", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 50 << 20}}},
	}}
	stall(t, n.KafkaAddr(), new(kmsg.RequestFormatter).AppendRequest(nil, fetch, 1))
	stall(t, n.HTTPAddr(), []byte("GET /events/large?after=0 HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"))

	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second) // before the stream's own write timeout
	defer cancel()
	if err := n.Stop(ctx); err != nil || ctx.Err() != nil {
		t.Errorf("got %v from the stop and %v from its context, want a clean stop in time", err, ctx.Err())
	}
}

// stall sends a request, and reads only the beginning of a large response.
func stall(t *testing.T, address string, request []byte) {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(hangAfter)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write(request); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 100_000)); err != nil {
		t.Fatalf("reading the response from %s: %v", address, err)
	}
}
