package console

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// openTransaction leaves a transaction open, whose records hold back the one that follows them.
func openTransaction(t *testing.T, c *cluster.Cluster) {
	connect := func(o ...kgo.Opt) *kgo.Client {
		cl, err := franz.NewClient(append(o, kgo.SeedBrokers(c.Bootstrap()...), kgo.AllowAutoTopicCreation(),
			kgo.DefaultProduceTopic("accounts"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	producer := connect(kgo.TransactionalID("mover"), kgo.TransactionTimeout(10*time.Minute)) // longer than a browser takes to start
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	records := []*kgo.Record{{Value: []byte("a")}, {Value: []byte("b")}, {Value: []byte("c")}}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if err := connect().ProduceSync(t.Context(), &kgo.Record{Value: []byte("d")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
