package sdk

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// overEachProtocol runs a test on one node with each protocol, for behaviour that the in-memory cluster does not have.
func overEachProtocol(t *testing.T, test func(t *testing.T, w *world, c *cluster.Cluster)) {
	t.Helper()
	c := oneNode(t)
	number := new(atomic.Int64)
	for name, url := range map[string]string{"kafka": "kafka://" + c.Bootstrap()[0], "nats": c.NATS()} {
		t.Run(name, func(t *testing.T) {
			test(t, &world{T: t, number: number, dial: func(ctx context.Context, opts ...client.Option) (client.Client, error) {
				return client.Connect(ctx, url, opts...)
			}}, c)
		})
	}
}

// removeRecords advances a partition's log start, as retention does.
func (w *world) removeRecords(c *cluster.Cluster, topic string, before int64) {
	w.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		w.Fatal(err)
	}
	defer cl.Close()
	to := kadm.Offsets{}
	to.Add(kadm.Offset{Topic: topic, Partition: 0, At: before})
	answer, err := kadm.NewClient(cl).DeleteRecords(w.ctx(), to)
	if err == nil {
		err = answer.Error()
	}
	if err != nil {
		w.Fatal(err)
	}
}

// If retention has removed the record at a group's committed offset, members continue with the first one that is left,
// whatever StartAt says.
func TestGroupsContinueAtTheLogStartAfterRetention(t *testing.T) {
	t.Parallel()
	overEachProtocol(t, func(t *testing.T, w *world, on *cluster.Cluster) {
		c := w.connect()
		for _, start := range []client.Start{client.Earliest(), client.Latest()} {
			topic := w.topic(c, 1)
			w.publish(c, topic, "a", "b", "c", "d", "e")
			w.take(c.Group("r "+topic, []string{topic}), 1)
			w.removeRecords(on, topic, 3)
			got := w.take(c.Group("r "+topic, []string{topic}, client.StartAt(start)), 1)
			same(t, fmt.Sprintf("the first message with StartAt(%v)", start), got, []string{"0/3 =d"})
		}
	})
}
