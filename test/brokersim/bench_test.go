package brokersim_test

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

// BenchmarkHour simulates a cluster of three nodes under the standard load: a topic of twelve partitions, a hundred client operations
// a second, and a fault every ten seconds on average, of all kinds that this seed has. An iteration is a virtual minute; on one core there
// are to be 60 of them in a minute, which is 1 sim-h/min.
func BenchmarkHour(b *testing.B) {
	c := brokersim.New(b, brokersim.Seed(7), brokersim.Nodes(3))
	c.CreateTopic("orders", 12, 3)
	c.ProduceEvery("orders", 12, 120*time.Millisecond)
	c.Run(5 * time.Second)
	c.Suffer(c.Plan(time.Duration(b.N)*time.Minute, 10*time.Second))
	b.ReportAllocs()
	steps, began, from := c.Steps(), time.Now(), c.Now()
	b.ResetTimer()
	for range b.N {
		c.Run(time.Minute)
	}
	b.StopTimer()
	took := time.Since(began)
	b.ReportMetric((c.Now()-from).Hours()/took.Minutes(), "sim-h/min")
	b.ReportMetric(float64(c.Steps()-steps)/took.Seconds(), "events/s")
	if err := c.Broken(); err != nil {
		b.Fatal(err)
	}
}
