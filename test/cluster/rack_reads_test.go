package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

const rackRecords, rackRecordBytes = 10, 100_000

// Of the two nodes in rack c, one has a follower, and the other reads from that one.
func TestEveryProtocolReadsFromItsRack(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(4), Room(0), Racks("a", "b", "c", "c"), Set("rack.aware.reads.enable", "true"),
		Set("offsets.topic.num.partitions", "4"), Set("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"))
	adm := admin(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
	if _, err := adm.CreateTopic(t.Context(), 1, 3, map[string]*string{"leader.racks": new("a,b")}, "orders"); err != nil {
		t.Fatal(err)
	}
	for range rackRecords {
		r := &kgo.Record{Topic: "orders", Value: []byte(strings.Repeat("x", rackRecordBytes))}
		if err := adm.raw.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	adm.awaitCopies(t, "orders", 3)
	const read, fetched = "troupe_wal_read_bytes_total", `troupe_kafka_rack_fetch_bytes_total{cross_rack="false"}`
	groups := ""
	consumer := func(ctx context.Context, cl client.Client) iter.Seq2[client.Message, error] {
		return cl.Consumer("orders", client.From(client.Earliest())).Messages(ctx)
	}
	member := func(ctx context.Context, cl client.Client) iter.Seq2[client.Message, error] {
		groups += "g"
		return cl.Group(groups, []string{"orders"}, client.StartAt(client.Earliest())).Messages(ctx)
	}
	for _, n := range []*Node{c.Node(3), c.Node(4)} {
		for _, tt := range []struct {
			name, metric string
			read         func() int
		}{
			{"a Kafka consumer", fetched, func() int { return countMessages(t, "kafka://"+n.Kafka, consumer) }},
			{"a NATS consumer", read, func() int { return countMessages(t, "nats://"+n.NATS, consumer) }},
			{"a NATS group member", read, func() int { return countMessages(t, "nats://"+n.NATS, member) }},
			{"a NATS fetch", read, func() int { return countFetched(t, n) }},
			{"an HTTP request", read, func() int { return countEvents(n) }},
		} {
			inRack := func() int64 { return Figure(t, c.Node(3).HTTP, tt.metric) + Figure(t, c.Node(4).HTTP, tt.metric) }
			poll.Until(t, tt.name+" reads in its rack", func() bool { // during an election it may not
				before := inRack()
				return tt.read() == rackRecords && inRack()-before >= (rackRecords-1)*rackRecordBytes
			})
		}
	}
}

// countMessages returns how many records a client in rack c reads in order, up to rackRecords.
func countMessages(t *testing.T, url string, read func(context.Context, client.Client) iter.Seq2[client.Message, error]) (n int) {
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	cl, err := client.Connect(ctx, url, client.WithRack("c"))
	if err != nil {
		t.Log(err)
		return 0
	}
	defer cl.Close()
	for m, err := range read(ctx, cl) {
		if err != nil {
			t.Log(err)
			break
		}
		if m.Offset != int64(n) || len(m.Value) != rackRecordBytes {
			t.Logf("got offset %d with %d bytes, want %d with %d", m.Offset, len(m.Value), n, rackRecordBytes) // as after a rebalance
			break
		}
		if n++; n == rackRecords {
			break
		}
	}
	return n
}

// countFetched fetches two records at a time, and returns how many have come before the end or an error.
func countFetched(t *testing.T, from *Node) (n int) {
	conn, err := nats.Connect(from.NATS, nats.Timeout(hangAfter))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	responses, err := conn.SubscribeSync(conn.NewInbox())
	for err == nil && n < rackRecords {
		err = conn.PublishRequest("troupe.fetch.orders.p0", responses.Subject, fmt.Appendf(nil, `{"offset":%d,"max_records":2}`, n))
		var m *nats.Msg
		for began := n; err == nil; n++ {
			if m, err = responses.NextMsg(hangAfter / 4); err != nil || m.Header.Get("Troupe-Offset") == fmt.Sprint(n) {
				continue
			}
			var status model.FetchStatus
			if json.Unmarshal(m.Data, &status) != nil || status.Error != nil || n == began {
				return 0
			}
			if n > began+2 || status.Next != int64(n) || status.Messages != n-began {
				t.Fatalf("got %d records from offset %d and the status %s, want up to 2 and their end", n-began, began, m.Data)
			}
			break
		}
	}
	if err != nil {
		t.Log(err)
	}
	return n
}

func countEvents(from *Node) (n int) {
	for query := ""; ; {
		var page struct {
			Events []json.RawMessage
			After  string
		}
		if _, body := from.get("/events/orders" + query); json.Unmarshal([]byte(body), &page) != nil || len(page.Events) == 0 {
			return n
		}
		n, query = n+len(page.Events), "?after="+page.After
	}
}
