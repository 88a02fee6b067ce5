package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/wal/record"
)

// manyClients measures connections that each send one record per second, with acks=all. They are bare sockets, because as many
// complete clients would use more CPU than the broker.
func manyClients(clients int, span time.Duration) measurement {
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		l := load{contender: c, topic: fmt.Sprint("clients-", round), size: 100}
		if err := l.create(ctx, partitions, nil); err != nil {
			return err
		}
		cl, err := l.client()
		if err != nil {
			return err
		}
		defer cl.Close()
		sockets, requests := make([]*perf.Conn, clients), make([]*kmsg.ProduceRequest, clients)
		for i := range sockets {
			if sockets[i], err = perf.Dial(ctx, cl, c.bootstrap, time.Minute); err != nil {
				return err
			}
			defer sockets[i].Close()
			batch := record.Build([]record.Record{{Value: perf.Noise(l.size)}}, time.Now())
			requests[i] = perf.ProduceRequest(l.topic, batch, int32(i%partitions))
		}
		work := paced{clients, time.Second, func(_ context.Context, i int) error { return produceOn(sockets[i], requests[i]) }}
		latency, u, err := work.measure(ctx, l, span)
		if err != nil {
			return err
		}
		label := fmt.Sprintf("%d clients with 1 record/s each, ", clients)
		t.Add(label+"broker CPU µs per record", c.name, u.cpu*1e6/float64(latency.Count))
		t.Add(label+"p50 ms", c.name, latency.P50)
		t.Add(label+"p99 ms", c.name, latency.P99)
		return l.remove(ctx)
	})
}

// produceOn sends a request and waits for the response. A new topic's leader may not be ready yet, so it tries again for a while.
func produceOn(c *perf.Conn, req *kmsg.ProduceRequest) error {
	for begun := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		resp, err := c.Request(req)
		if err == nil {
			err = kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		}
		if !kerr.IsRetriable(err) || time.Since(begun) > 10*time.Second {
			return err
		}
	}
}
