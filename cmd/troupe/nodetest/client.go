package nodetest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Connect returns a client that is closed when the test ends.
func Connect(t *testing.T, kafka string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(kafka))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// Fill creates a topic with a partition for each count, and that many empty records in it.
func Fill(t *testing.T, kafka, topic string, counts ...int) {
	t.Helper()
	cl := Connect(t, kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), int32(len(counts)), -1, nil, topic); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for p, n := range counts {
		for range n {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(p)})
		}
	}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
