package sdk

import (
	"context"
	"fmt"
	"runtime"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// BenchmarkClientCPU compares the CPU time that the SDK and franz-go alone take to publish a keyed record of 100 bytes.
func BenchmarkClientCPU(b *testing.B) {
	ctx, node := b.Context(), cluster.Start(b, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("warn")).Bootstrap()[0]
	sdk, err := client.Connect(ctx, "kafka://"+node, client.WithSafeDefaults())
	if err != nil {
		b.Fatal(err)
	}
	defer sdk.Close()
	plain, err := franz.NewClient(kgo.SeedBrokers(node), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		b.Fatal(err)
	}
	defer plain.Close()
	if _, err := franz.CreateTopic(ctx, plain, 4, 1, nil, "cpu"); err != nil {
		b.Fatal(err)
	}
	publisher, value := sdk.Publisher(), make([]byte, 100)
	check := func(_ *kgo.Record, err error) {
		if err != nil {
			b.Error(err)
		}
	}
	ours := cpuPerRecord(b, publisher.Flush, func(key []byte) {
		publisher.PublishAsync(ctx, client.Message{Topic: "cpu", Key: key, Value: value})
	})
	theirs := cpuPerRecord(b, plain.Flush, func(key []byte) {
		plain.Produce(ctx, &kgo.Record{Topic: "cpu", Key: key, Value: value}, check)
	})
	b.ReportMetric(ours, "sdk-ns")
	b.ReportMetric(theirs, "franz-ns")
	b.ReportMetric(ours/theirs, "ratio")
}

// cpuPerRecord returns the nanoseconds of CPU time that this process takes for each of b.N records.
func cpuPerRecord(b *testing.B, flush func(context.Context) error, send func(key []byte)) float64 {
	used := func() int64 {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			b.Fatal(err)
		}
		return usage.Utime.Nano() + usage.Stime.Nano()
	}
	keys := make([][]byte, 1024)
	for i := range keys {
		keys[i] = fmt.Append(nil, "key-", i)
	}
	runtime.GC()
	runtime.GC() // empties the pools, whose size would give the next client fewer collections
	before := used()
	for i := range b.N {
		send(keys[i%len(keys)])
	}
	if err := flush(b.Context()); err != nil {
		b.Fatal(err)
	}
	return float64(used()-before) / float64(b.N)
}
