//go:build e2e

package fairness

import (
	"context"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

func sdkConsumer(r *trial, c client.Client) error {
	for m, err := range c.Consumer(r.topics[0], client.From(client.Earliest())).Messages(r.ctx) {
		if err != nil {
			return err
		}
		r.handle(m.Topic, m.Partition)
	}
	return nil
}

func sdkMember(opts ...client.GroupOption) func(*trial, client.Client) error {
	opts = append(opts, client.StartAt(client.Earliest()))
	return func(r *trial, c client.Client) error {
		return c.Group(r.group, r.topics, opts...).Run(r.ctx, func(_ context.Context, m client.Message) error {
			r.handle(m.Topic, m.Partition)
			return nil
		})
	}
}

func sdkBatches(r *trial, c client.Client) error {
	group := c.Group(r.group, r.topics, client.StartAt(client.Earliest()))
	return client.RunBatches(r.ctx, group, func(_ context.Context, batch []client.Message) error {
		for _, m := range batch {
			r.handle(m.Topic, m.Partition)
		}
		return nil
	}, client.BatchSize(max(1, 100<<10/r.recordSize)))
}

// sdkWorker takes nothing ahead, as with slow jobs. Quick ones would make its turns longer than the goal.
func sdkWorker(r *trial, c client.Client) error {
	return client.RunWorker(r.ctx, c, r.group, r.topics, func(_ context.Context, job client.Job) error {
		r.handle(job.Topic, job.Partition)
		return nil
	}, client.Prefetch(0))
}

func sdkStreams(r *trial, c client.Client) error {
	topology := streams.NewTopology(r.group)
	for _, topic := range r.topics {
		input := streams.From(topology, serde.Topic[[]byte, []byte]{Name: topic, Key: serde.Bytes(), Value: serde.Bytes()})
		input.ForEach(func(_ context.Context, one streams.Record[[]byte, []byte]) error {
			r.handle(topic, int32(one.Key[0]))
			return nil
		})
	}
	return streams.New(c, topology).Run(r.ctx)
}
