package telemetry

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// maxOperations bounds the cache of a client that keeps using new topics.
const maxOperations = 4096

// operations caches what the messages of a partition have in common. Building attribute sets costs more than all else that a client does
// for a message.
type operations struct {
	mu    sync.RWMutex
	known map[operationKey]*operation
}

// operationKey has no group and partition for a producer.
type operationKey struct {
	kind         trace.SpanKind
	group, topic string
	partition    int32
}

// operation is immutable.
type operation struct {
	topic, spanName string
	attributes      []attribute.KeyValue
	start           []trace.SpanStartOption
	// timed and counted are the options of the metrics for a success.
	timed   []metric.RecordOption
	counted []metric.AddOption
}

func (o *operations) find(key operationKey) *operation {
	o.mu.RLock()
	op := o.known[key]
	o.mu.RUnlock()
	if op != nil {
		return op
	}
	op = newOperation(key)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.known == nil || len(o.known) >= maxOperations {
		o.known = map[operationKey]*operation{}
	}
	o.known[key] = op
	return op
}

func newOperation(key operationKey) *operation {
	name, ofSpan := "send", []attribute.KeyValue(nil)
	if key.kind == trace.SpanKindConsumer {
		name, ofSpan = "process", []attribute.KeyValue{partitionID(key.partition)}
	}
	op := &operation{topic: key.topic, spanName: name + " " + key.topic, attributes: describe(name, key.group, key.topic)}
	op.start = []trace.SpanStartOption{trace.WithSpanKind(key.kind), trace.WithAttributes(slices.Concat(op.attributes, ofSpan)...)}
	op.timed, op.counted = op.metricOptions(nil)
	return op
}

func (op *operation) metricOptions(err error) ([]metric.RecordOption, []metric.AddOption) {
	return []metric.RecordOption{metric.WithAttributes(slices.Concat(op.attributes, errorType(err))...)},
		[]metric.AddOption{metric.WithAttributes(system, destination(op.topic), attribute.Bool("error", err != nil))}
}

// measure records the outcome of a message.
func (op *operation) measure(ctx context.Context, duration metric.Float64Histogram, count metric.Int64Counter, began time.Time, err error) {
	timed, counted := op.timed, op.counted
	if err != nil {
		timed, counted = op.metricOptions(err)
	}
	ctx = context.WithoutCancel(ctx)
	duration.Record(ctx, time.Since(began).Seconds(), timed...)
	count.Add(ctx, 1, counted...)
}
