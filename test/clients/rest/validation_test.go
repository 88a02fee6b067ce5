//go:build e2e

package rest

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// The schema is registered at a node that has no part in the topic's partition, and must be known at once wherever records arrive.
func TestTopicsAcceptOnlyRegisteredSchemasIfTheyAskForIt(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	k := connect(t, c)
	config := client.TopicConfig{Partitions: 3, Configs: map[string]string{"confluent.value.schema.validation": "true"}}
	if err := k.Admin().CreateTopic(t.Context(), "t", config); err != nil {
		t.Fatal(err)
	}
	awaitTopic(t, c, "t", 3)
	ways := map[string]func(value []byte, partition int32) error{}
	for i, n := range c.All() {
		nats, err := client.Connect(t.Context(), "nats://"+n.NATS)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = nats.Close() })
		ways[fmt.Sprint("NATS at node ", i+1)] = publisher(nats)
		ways[fmt.Sprint("HTTP at node ", i+1)] = func(value []byte, partition int32) error {
			a := call(t, n).send("POST", fmt.Sprintf("/topics/t/partitions/%d", partition),
				fmt.Sprintf(`{"records":[{"value":%q}]}`, base64.StdEncoding.EncodeToString(value)), "Content-Type", typeBinary)
			if a.status != http.StatusOK || strings.Contains(a.body, `"error":"`) {
				return fmt.Errorf("%d %s", a.status, a.body)
			}
			return nil
		}
	}
	ways["Kafka"] = publisher(k)
	refuse := func(value, why string) {
		t.Helper()
		for way, publish := range ways {
			for partition := range int32(3) {
				err := publish([]byte(value), partition)
				// Kafka's client does not show the reason.
				if err == nil || !strings.Contains(err.Error(), "INVALID_RECORD") || way != "Kafka" && !strings.Contains(err.Error(), why) {
					t.Errorf("%s, partition %d, %q: got %v, want INVALID_RECORD and %s", way, partition, value, err, why)
				}
			}
		}
	}
	refuse("plain", "does not begin")
	refuse("\x00\x00\x00\x00\x01a", "schema 1 is not registered")
	for i, subject := range []string{"other-value", "t-value"} {
		body := fmt.Sprintf(`{"schema":"{\"type\":\"fixed\",\"name\":\"F%d\",\"size\":1}"}`, i)
		r, err := http.Post("http://"+c.All()[i].HTTP+"/subjects/"+subject+"/versions", "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if r.Body.Close(); r.StatusCode != http.StatusOK {
			t.Fatalf("registering a schema: %s", r.Status)
		}
	}
	refuse("\x00\x00\x00\x00\x01a", "schema 1 is not registered")
	for way, publish := range ways {
		for partition := range int32(3) {
			if err := publish([]byte("\x00\x00\x00\x00\x02a"), partition); err != nil {
				t.Errorf("%s, partition %d: %v", way, partition, err)
			}
		}
	}
	refused := func(m client.Message) bool { return len(m.Value) != 6 }
	if got := read(t, k, "t"); len(got) != 3*len(ways) || slices.ContainsFunc(got, refused) {
		t.Errorf("got %d records, want the %d that have the schema", len(got), 3*len(ways))
	}
}

func publisher(c client.Client) func([]byte, int32) error {
	p := c.Publisher(client.PartitionBy(client.ByPartition))
	return func(value []byte, partition int32) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, err := p.Publish(ctx, client.Message{Topic: "t", Partition: partition, Value: value})
		return err
	}
}
