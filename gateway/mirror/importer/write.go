package importer

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// outcome is what has become of the write of a piece: err, or the offset after it.
type outcome struct {
	p    *partition
	end  int64
	asOf int64 // that of the piece
	err  error
}

// write writes pieces, with one request for each node that leads some of the partitions.
func (l *lane) write(ctx context.Context, pieces []piece) []outcome {
	byLeader := map[int32][]piece{}
	for _, f := range pieces {
		leader := leaderOf(f.p.topic.places.Load().to, f.p.number)
		byLeader[leader] = append(byLeader[leader], f)
	}
	var mu sync.Mutex
	var all []outcome
	var requests sync.WaitGroup
	for leader, led := range byLeader {
		requests.Go(func() {
			outcomes := l.writeTo(ctx, leader, led)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, outcomes...)
		})
	}
	requests.Wait()
	return all
}

// writeTo writes pieces to the node that leads their partitions. A partition occurs in the request once for each chunk. The node
// appends them in order, and none after one that it has refused, as their offsets don't fit then.
func (l *lane) writeTo(ctx context.Context, leader int32, pieces []piece) []outcome {
	outcomes := make([]outcome, len(pieces))
	fail := func(err error) []outcome {
		for n, f := range pieces {
			outcomes[n] = outcome{p: f.p, err: err}
		}
		return outcomes
	}
	var topics []kmsg.ProduceRequestTopic
	for _, f := range pieces {
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.TopicID = l.importer.here(f.p.topic.name), f.p.topic.places.Load().to.ID
		for _, c := range f.chunks {
			p := kmsg.NewProduceRequestTopicPartition()
			p.Partition, p.Records = f.p.number, c.records
			t.Partitions = append(t.Partitions, p)
		}
		topics = append(topics, t)
	}
	responses, err := l.importer.to.produce(ctx, l.importer.Target, leader, topics)
	if err != nil {
		return fail(err)
	}
	for n, f := range pieces {
		outcomes[n] = outcomeOf(f, responses[n].Partitions)
	}
	return outcomes
}

// produce writes to a node, and returns a response for each topic.
func (c *cluster) produce(ctx context.Context, client *kgo.Client, leader int32,
	topics []kmsg.ProduceRequestTopic) ([]kmsg.ProduceResponseTopic, error) {
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis, q.Topics = -1, int32(c.timeout.Milliseconds()), topics
	response, err := c.request(ctx, client, leader, q)
	if err != nil {
		return nil, fmt.Errorf("writing to node %d: %w", leader, err)
	}
	r := response.(*kmsg.ProduceResponse)
	if len(r.Topics) != len(topics) {
		return nil, kafkaclient.ErrNoPartition
	}
	return r.Topics, nil
}

// outcomeOf returns the first error of a piece's chunks.
func outcomeOf(f piece, answers []kmsg.ProduceResponseTopicPartition) outcome {
	o := outcome{p: f.p, asOf: f.asOf}
	if len(answers) != len(f.chunks) {
		o.err = kafkaclient.ErrNoPartition
		return o
	}
	for n := range answers {
		a := &answers[n]
		if o.err = errorOf(a.ErrorCode, a.ErrorMessage); o.err != nil {
			return o
		}
		if a.BaseOffset != f.chunks[n].at {
			o.err = fmt.Errorf("the records of offset %d were written at offset %d", f.chunks[n].at, a.BaseOffset)
			return o
		}
		o.end = f.chunks[n].end
	}
	return o
}
