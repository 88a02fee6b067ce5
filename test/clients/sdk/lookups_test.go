package sdk

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
)

// lookupCounter counts the Metadata requests on a connection.
type lookupCounter struct {
	net.Conn
	requests *atomic.Int32
}

func (c lookupCounter) Write(p []byte) (int, error) {
	if kmsg.Key(p[4])<<8|kmsg.Key(p[5]) == kmsg.Metadata {
		c.requests.Add(1)
	}
	return c.Conn.Write(p)
}

// The streams library looks a topic up for each query.
func TestLookupsOfATopicShareRequestsAndShowOwnChanges(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	c, err := client.Connect(t.Context(), "kafka://"+oneNode(t).Bootstrap()[0],
		client.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return lookupCounter{conn, &requests}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	partitions := func(change error) int {
		topic, err := c.Admin().Topic(t.Context(), "orders")
		if change != nil || err != nil {
			t.Fatalf("got %v from the change and %v from the lookup, want no errors", change, err)
		}
		return len(topic.Partitions)
	}
	same(t, "the partitions of a new topic", partitions(c.Admin().CreateTopic(t.Context(), "orders", client.TopicConfig{Partitions: 1})), 1)
	const lookups = 10000
	for range lookups {
		partitions(nil)
	}
	if got := requests.Load(); got >= lookups {
		t.Errorf("got %d Metadata requests for %d lookups, want fewer", got, lookups)
	}
	same(t, "the partitions after one was added", partitions(c.Admin().AddPartitions(t.Context(), "orders", 2)), 2)
}
