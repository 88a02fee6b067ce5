package previous

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
)

// replaySchemas is Read for the registry, which is the only reader that replays a log. The leader's node may have no NATS gateway.
func (c *Client) replaySchemas(q *fetch.Request, leader msg.NodeID, timeout time.Duration, done func(fetch.Result)) (cancel func()) {
	if leader == msg.NoNode {
		done(fetch.Result{Err: fetch.NoLeader(q.Topic, q.Partition)})
		return func() {}
	}
	read := &msg.ReadSchemas{Topic: q.TopicID, From: *q.Start.Offset}
	return c.askKeeper(leader, read, timeout, func(err error) {
		if err != nil {
			done(fetch.Result{Err: err})
			return
		}
		done(fetch.Result{
			Status:  model.FetchStatus{TopicID: read.Topic, Offset: min(read.From, read.Next), Next: read.Next, End: read.End},
			Batches: msg.ReadResult{Chunks: [][]byte{read.Records}, Bytes: len(read.Records)},
		})
	})
}

// appendSchemas is Append for the registry. The NATS API has no append at an expected offset.
func (c *Client) appendSchemas(leader msg.NodeID, q msg.AppendRecords, timeout time.Duration, done func(msg.AppendedRecords, error)) {
	at := *q.Expected
	c.askKeeper(leader, &msg.AppendSchemas{Topic: q.Partition.Topic, At: at, Batch: q.Batches}, timeout, func(err error) {
		done(msg.AppendedRecords{Base: at, AppendTime: -1}, err)
	})
}

// askKeeper sends a request to a node's keeper, and calls done once. After an error the request must not be read.
func (c *Client) askKeeper(node msg.NodeID, q route.Request, timeout time.Duration, done func(error)) (cancel func()) {
	var over atomic.Bool
	end := func(err error) {
		if !over.Swap(true) {
			done(err)
		}
	}
	timer := c.o.Clock.AfterFunc(timeout, func() { end(errTimeout) })
	finish := func(err error) {
		timer.Stop()
		end(err)
	}
	q.Slot().Done = finish
	if err := c.o.At(node, msg.SchemasName).Post(q); err != nil {
		finish(err)
	}
	return func() { finish(errTimeout) }
}

// keeper reads and appends for the registries of other nodes, if this node leads the partition.
type keeper struct{ broker *broker.Broker }

// Keeper describes the actor that each node must run for the requests of schemas.go.
func Keeper(b *broker.Broker) actors.Spec {
	return actors.Spec{Name: msg.SchemasName, New: func() actors.Actor { return keeper{b} }}
}

// Started implements actors.Actor.
func (keeper) Started(*actors.Context) error { return nil }

// Idle implements actors.Actor.
func (keeper) Idle(*actors.Context) {}

// Stopped implements actors.Actor.
func (keeper) Stopped(*actors.Context) {}

// Receive implements actors.Actor.
func (k keeper) Receive(_ *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.ReadSchemas:
		m.Answer(k.read(m))
	case *msg.AppendSchemas:
		k.append(m)
	}
}

func (k keeper) read(q *msg.ReadSchemas) error {
	replay := fetch.NewReplay(msg.SchemasTopic, q.Topic, q.From)
	result, _ := k.broker.Reader().Here(nil, &replay)
	defer result.Release()
	if result.Err != nil {
		return result.Err
	}
	q.Next, q.End = result.Status.Offset, result.Status.End
	for run, err := range result.Runs() {
		if err != nil {
			return err
		}
		q.Records, q.Next = append(q.Records, run.Bytes...), run.Next
	}
	return nil
}

func (k keeper) append(q *msg.AppendSchemas) {
	own := msg.AppendRecords{Partition: msg.TopicPartition{Topic: q.Topic}, LeaderEpoch: -1, Expected: &q.At, Own: true}
	r, err := k.broker.Queues().Accept(own, len(q.Batch))
	if err != nil {
		q.Answer(err)
		return
	}
	r.Append(q.Batch, func(_ msg.AppendedRecords, err error) { q.Answer(err) })
}
