//go:build e2e

package fairness

import (
	"fmt"
	"slices"
	"sync"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
)

// way is a way to consume.
type way struct {
	name string
	// consume passes records to trial.handle until the trial's context ends.
	consume           func(*trial) error
	isQueue, oneTopic bool
}

var ways = slices.Concat([]way{
	{name: "Kafka fetch with a session", consume: kafkaFetch(true)},
	{name: "Kafka fetch without a session", consume: kafkaFetch(false)},
	{name: "Kafka share fetch", consume: kafkaShareFetch, isQueue: true},
	{name: "NATS pull", consume: natsPull},
	{name: "NATS push", consume: natsPush},
	{name: "NATS take", consume: workers(1, natsTake), isQueue: true},
	{name: "NATS take by three workers", consume: workers(3, natsTake), isQueue: true},
	{name: "HTTP consumer with a subscription", consume: httpConsumer(subscribe)},
	{name: "HTTP consumer with assignments", consume: httpConsumer(assign)},
	{name: "HTTP events", consume: httpEvents, oneTopic: true},
	{name: "HTTP event stream", consume: httpEventStream, oneTopic: true},
	{name: "HTTP take", consume: workers(1, httpTake), isQueue: true},
	{name: "HTTP take by three workers", consume: workers(3, httpTake), isQueue: true},
},
	sdkWays("Kafka", func(r *trial) (client.Client, error) { return client.Connect(r.ctx, kafkaURL(r.cluster)) }),
	sdkWays("NATS", func(r *trial) (client.Client, error) { return client.Connect(r.ctx, natsURL(r.cluster)) }),
)

func sdkWays(backEnd string, connect func(*trial) (client.Client, error)) []way {
	connected := func(consume func(*trial, client.Client) error) func(*trial) error {
		return func(r *trial) error {
			c, err := connect(r)
			if err != nil {
				return err
			}
			defer c.Close()
			return consume(r, c)
		}
	}
	over := " over " + backEnd
	return []way{
		{name: "SDK consumer" + over, consume: connected(sdkConsumer), oneTopic: true},
		{name: "SDK member" + over, consume: connected(sdkMember())},
		{name: "SDK member with two handlers" + over, consume: connected(sdkMember(client.Concurrency(2)))},
		{name: "SDK batches" + over, consume: connected(sdkBatches)},
		{name: "SDK worker" + over, consume: connected(sdkWorker), isQueue: true},
		{name: "SDK streams" + over, consume: connected(sdkStreams)},
	}
}

func kafkaURL(c *cluster.Cluster) string { return "kafka://" + c.Node(1).Kafka }

func natsURL(c *cluster.Cluster) string { return "nats://" + c.Node(1).NATS }

// workers runs several workers of a queue. Each takes a job, handles it and accepts it, again and again.
func workers(n int, work func(r *trial, worker string) error) func(*trial) error {
	return func(r *trial) error {
		var running sync.WaitGroup
		for i := range n {
			running.Go(func() { r.end(work(r, fmt.Sprint("worker-", i))) })
		}
		running.Wait()
		return nil
	}
}
