package telemetry

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	traces "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/troupe/troupe/gateway/client"
)

// One message is published and handled, and the handler fails: two spans of one trace, and the counts.
func TestOneTraceFromPublisherToHandler(t *testing.T) {
	ctx := context.Background()
	spans := tracetest.NewSpanRecorder()
	reader := sdk.NewManualReader()
	hooks, err := Hooks(Options{
		Tracer: traces.NewTracerProvider(traces.WithSpanProcessor(spans)), Meter: sdk.NewMeterProvider(sdk.WithReader(reader)),
		Propagator: propagation.TraceContext{},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := client.NewMemory().Connect(client.WithHooks(hooks))
	defer c.Close()
	own := []client.Header{{Key: "mine", Value: []byte("1")}}
	if _, err := c.Publisher().Publish(ctx, client.Message{Topic: "t", Headers: own[:1:1]}); err != nil {
		t.Fatal(err)
	}
	broken := errors.New("broken")
	err = c.Group("g", []string{"t"}).Run(ctx, func(ctx context.Context, m client.Message) error {
		if mine, ok := m.Header("mine"); !ok || string(mine) != "1" {
			t.Errorf("the headers came as %v", m.Headers)
		}
		return broken
	})
	if !errors.Is(err, broken) {
		t.Fatal(err)
	}
	ended := spans.Ended()
	if len(ended) != 2 || ended[0].Name() != "send t" || ended[1].Name() != "process t" {
		t.Fatalf("%d spans ended", len(ended))
	}
	if ended[1].Parent().SpanID() != ended[0].SpanContext().SpanID() || ended[1].Status().Description != "broken" {
		t.Errorf("the handler's span has the parent %v and the status %v", ended[1].Parent(), ended[1].Status())
	}
	var got metricdata.ResourceMetrics
	if err := reader.Collect(ctx, &got); err != nil {
		t.Fatal(err)
	}
	counted := map[string]int64{}
	for _, m := range got.ScopeMetrics[0].Metrics {
		if sum, ok := m.Data.(metricdata.Sum[int64]); ok {
			for _, point := range sum.DataPoints {
				counted[m.Name] += point.Value
			}
		}
	}
	for name, want := range map[string]int64{"messaging.client.sent.messages": 1, "messaging.client.consumed.messages": 1,
		"troupe.client.group.rebalances": 2} {
		if counted[name] != want {
			t.Errorf("%s is %d, want %d", name, counted[name], want)
		}
	}
}

func TestRetriesDeadLettersAndDurationsAreMeasuredByGroup(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	reader := sdk.NewManualReader()
	hooks, err := Hooks(Options{Meter: sdk.NewMeterProvider(sdk.WithReader(reader))})
	if err != nil {
		t.Fatal(err)
	}
	c := client.NewMemory().Connect(client.WithHooks(hooks))
	defer c.Close()
	if _, err := c.Publisher().Publish(ctx, client.Message{Topic: "t"}); err != nil {
		t.Fatal(err)
	}
	fail := func(context.Context, client.Message) error { return errors.New("broken") }
	handle := client.DeadLetter(c, "t.dlq", client.Retry(fail, client.Attempts(3), client.Backoff(time.Nanosecond, 0)))
	err = c.Group("g", []string{"t"}).Run(ctx, func(ctx context.Context, m client.Message) error {
		defer stop()
		return handle(ctx, m)
	})
	var got metricdata.ResourceMetrics
	if err := errors.Join(err, reader.Collect(t.Context(), &got)); err != nil {
		t.Fatal(err)
	}
	counted := map[string]int64{}
	for _, m := range got.ScopeMetrics[0].Metrics {
		count := func(attributes attribute.Set, n int64) {
			group, _ := attributes.Value("messaging.consumer.group.name")
			counted[m.Name+"/"+group.AsString()] += n
		}
		switch data := m.Data.(type) {
		case metricdata.Sum[int64]:
			count(data.DataPoints[0].Attributes, data.DataPoints[0].Value)
		case metricdata.Histogram[float64]:
			count(data.DataPoints[0].Attributes, int64(data.DataPoints[0].Count))
		}
	}
	for name, want := range map[string]int64{"troupe.client.retries/g": 2, "troupe.client.dead_letters/g": 1,
		"messaging.process.duration/g": 1, "messaging.client.operation.duration/": 1} {
		if counted[name] != want {
			t.Errorf("%s: got %d, want %d", name, counted[name], want)
		}
	}
}
