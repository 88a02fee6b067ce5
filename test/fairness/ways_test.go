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
	consume func(*trial) error
	// goal is how many small records each partition must give. It must exceed what a partition gives in one of the way's turns.
	goal              int
	isQueue, oneTopic bool
}

// The goals of ways in which a partition's turn is a few jobs, some hundred records, or about a megabyte.
const (
	jobTurns      = 16
	portionTurns  = 1000
	megabyteTurns = 10_000
)

var ways = slices.Concat([]way{
	{name: "Kafka fetch with a session", consume: kafkaFetch(true), goal: portionTurns},
	{name: "Kafka fetch without a session", consume: kafkaFetch(false), goal: portionTurns},
	{name: "Kafka share fetch", consume: kafkaShareFetch, goal: jobTurns, isQueue: true},
	{name: "NATS pull", consume: natsPull, goal: portionTurns},
	{name: "NATS push", consume: natsPush, goal: portionTurns},
	{name: "NATS take", consume: workers(1, natsTake), goal: jobTurns, isQueue: true},
	{name: "NATS take by three workers", consume: workers(3, natsTake), goal: jobTurns, isQueue: true},
	{name: "HTTP consumer with a subscription", consume: httpConsumer(subscribe), goal: portionTurns},
	{name: "HTTP consumer with assignments", consume: httpConsumer(assign), goal: portionTurns},
	{name: "HTTP events", consume: httpEvents, goal: portionTurns / 2, oneTopic: true},
	{name: "HTTP event stream", consume: httpEventStream, goal: portionTurns, oneTopic: true},
	{name: "HTTP take", consume: workers(1, httpTake), goal: jobTurns, isQueue: true},
	{name: "HTTP take by three workers", consume: workers(3, httpTake), goal: jobTurns, isQueue: true},
},
	sdkWays("Kafka", megabyteTurns, func(r *trial) (client.Client, error) { return client.Connect(r.ctx, kafkaURL(r.cluster)) }),
	sdkWays("NATS", megabyteTurns, func(r *trial) (client.Client, error) { return client.Connect(r.ctx, natsURL(r.cluster)) }),
)

func sdkWays(backEnd string, goal int, connect func(*trial) (client.Client, error)) []way {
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
		{name: "SDK consumer" + over, consume: connected(sdkConsumer), goal: goal, oneTopic: true},
		{name: "SDK member" + over, consume: connected(sdkMember()), goal: goal},
		{name: "SDK member with two handlers" + over, consume: connected(sdkMember(client.Concurrency(2))), goal: goal},
		{name: "SDK batches" + over, consume: connected(sdkBatches), goal: goal},
		{name: "SDK worker" + over, consume: connected(sdkWorker), goal: jobTurns, isQueue: true},
		{name: "SDK streams" + over, consume: connected(sdkStreams), goal: goal},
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
