//go:build e2e

//troupe:simulated

package conditional

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

var keys = flag.Int("keys", 100_000, "the number of keys in BenchmarkKeys")

// BenchmarkKeys fills one partition on one node, and restarts the node. It measures the first lookup, which waits until the index is
// rebuilt, the resident memory that this adds, and then lookups and conditional writes over NATS, one at a time.
func BenchmarkKeys(b *testing.B) {
	w := start(b, 1)
	w.create("t", "conditional.writes=key", fmt.Sprint("conditional.writes.max.keys=", *keys))
	keyOf := func(i int) []byte { return fmt.Appendf(nil, "account-%08d", i) }
	p, value := w.client.Publisher(client.BatchBytes(16<<10)), []byte("0123456789abcdef")
	for i := range *keys {
		p.PublishAsync(w.ctx, client.Message{Topic: "t", Key: keyOf(i), Value: value})
	}
	w.must(p.Close(w.ctx))
	w.must(w.Node(1).Stop())
	w.Node(1).Start()
	w.client = w.connect(w.NATS())
	lookUp := func(i int) client.Message {
		m, err := client.Lookup(w.ctx, w.client, "t", keyOf(i))
		w.must(err)
		return m
	}
	const resident, cpu = "process_resident_memory_bytes", "process_cpu_seconds_total"
	memoryBefore, cpuBefore, began := w.metric(resident), w.metric(cpu), time.Now()
	lookUp(*keys - 1)
	b.ReportMetric(time.Since(began).Seconds(), "s/rebuild")
	b.ReportMetric(w.metric(cpu)-cpuBefore, "cpu-s/rebuild")
	b.ReportMetric((w.metric(resident)-memoryBefore)/float64(*keys), "B/key")

	var lookups, writes []time.Duration
	for range 2000 {
		began := time.Now()
		m := lookUp(rand.IntN(*keys))
		found := time.Now()
		_, err := client.PublishIf(w.ctx, w.client, client.KeyOffsetIs(m.Offset), m)
		w.must(err)
		lookups, writes = append(lookups, found.Sub(began)), append(writes, time.Since(found))
	}
	for name, all := range map[string][]time.Duration{"lookup": lookups, "write": writes} {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2].Seconds()*1000, "ms/"+name+"-p50")
		b.ReportMetric(all[len(all)*99/100].Seconds()*1000, "ms/"+name+"-p99")
	}
	b.ReportMetric(0, "ns/op")
}
