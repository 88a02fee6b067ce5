//go:build e2e

package serde

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/test/manual"
)

func TestManualsExampleRuns(t *testing.T) {
	page := manual.Read(t, "docs/build/schemas.md")
	example := page.Section(t, "go-serializers", "go")[0]
	if source := strings.ReplaceAll(string(must(os.ReadFile("manual_test.go"))), "\n\t", "\n"); !strings.Contains(source, example.Text) {
		t.Errorf("%s: the example differs from publishAndRead", example)
	}
	c := client.NewMemory().Connect()
	defer c.Close()
	if err := c.Admin().CreateTopic(t.Context(), "payments", client.TopicConfig{}); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err := publishAndRead(t.Context(), c, newWorld(t).url, page.Section(t, "command-line", "json")[0].Text, &out)
	if want := "alice 1\n"; err != nil || out.String() != want {
		t.Errorf("got %q, %v; want %q", &out, err, want)
	}
}

func publishAndRead(ctx context.Context, c client.Client, url, paymentSchema string, out io.Writer) error {
	type Payment struct {
		ID   int64   `avro:"id"`
		Note *string `avro:"note"`
	}

	registry, err := serde.NewRegistry(url)
	if err != nil {
		return err
	}
	defer registry.Close()
	values, err := avroserde.New[*Payment](ctx, registry, paymentSchema, serde.Config{})
	if err != nil {
		return err
	}
	payments := serde.Topic[string, *Payment]{Name: "payments", Key: serde.String(), Value: values}

	m, err := payments.Encode(ctx, "alice", &Payment{ID: 1}) // nil would be a tombstone
	if err != nil {
		return err
	}
	if _, err := c.Publisher().Publish(ctx, m); err != nil {
		return err
	}

	for m, err := range c.Consumer("payments", client.From(client.Earliest()), client.UntilEnd()).Messages(ctx) {
		if err != nil {
			return err
		}
		customer, payment, err := payments.Decode(ctx, m)
		if err != nil {
			return err
		}
		if payment != nil {
			fmt.Fprintln(out, customer, payment.ID)
		}
	}
	return nil
}
