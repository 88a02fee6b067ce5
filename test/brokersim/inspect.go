package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// This file gives tests what no client can do. They write and read partitions at their leaders, so that their load and their checks
// depend on none of the gateways that are under test.

// PartitionProbe is a partition as it is now.
type PartitionProbe struct {
	Replicas []int
	// Leader and State are those of the replica that serves, or 0 and nil.
	Leader int
	State  *msg.State

	replica msg.Partition
}

// Probe returns the id and the partitions of a topic, or none if it does not exist.
func (c *Cluster) Probe(topic string) (msg.TopicID, []PartitionProbe) {
	t, exists := c.latestImage().Topic(topic)
	if !exists {
		return msg.TopicID{}, nil
	}
	all := make([]PartitionProbe, len(t.Partitions))
	for i := range all {
		p, id := &all[i], msg.TopicPartition{Topic: t.ID, Partition: int32(i)}
		for _, r := range t.Partitions[i].Replicas {
			p.Replicas = append(p.Replicas, int(r.Node))
		}
		if n := c.serving(id); n != nil {
			p.replica, _ = n.partition(id)
			p.Leader, p.State = int(n.id), p.replica.View().State()
		}
	}
	return t.ID, all
}

// Append offers a record to the leader, if there is one. Only Read tells whether it was stored.
func (p PartitionProbe) Append(r record.Record) { p.appendBatch(record.BuildTimed([]record.Record{r})) }

// AppendAll is Append for a compressed batch.
func (p PartitionProbe) AppendAll(records []record.Record, codec record.Compression) {
	batch, err := record.BuildTimed(records).Recompress(codec, 1)
	if err != nil {
		panic(err)
	}
	p.appendBatch(batch)
}

func (p PartitionProbe) appendBatch(batch record.Batch) {
	if p.replica != nil {
		_ = p.replica.Post(&msg.Append{Batches: []record.Batch{batch}, Acks: -1, LeaderEpoch: -1, Sink: ignored{}})
	}
}

// Read passes each committed record from an offset on to each, and returns the offset at which to continue.
func (p PartitionProbe) Read(from int64, each func(record.Record)) int64 {
	return p.ReadBatches(from, func(b record.Batch) {
		for r, err := range b.Records() {
			if err == nil && !b.Control() {
				each(r)
			}
		}
	})
}

// ReadBatches is Read for whole batches, including markers.
func (p PartitionProbe) ReadBatches(from int64, each func(record.Batch)) int64 {
	for p.replica != nil && from < p.State.HighWatermark {
		before := from
		for run, err := range (msg.Walk{Offset: from, MaxBytes: comparedAtOnce, Markers: true}).Runs(p.replica.View()) {
			if err != nil {
				break
			}
			if len(run.Bytes) > 0 {
				each(record.Batch(run.Bytes))
			}
			from = run.Next
		}
		if from == before {
			break
		}
	}
	return from
}

// Transfer asks the leader to hand over to any other replica.
func (p PartitionProbe) Transfer() {
	if p.replica != nil {
		q := &msg.Transfer{To: msg.NoNode}
		q.Done = func(error) {}
		_ = p.replica.Post(q) // a stopped replica does not lead
	}
}

// Administer sends a request to the controller, and calls done with its result.
func (c *Cluster) Administer(request interface {
	msg.Request
	Slot() *msg.Completion
}, done func(error)) {
	c.ask(request, done)
}

// LiveNodes returns how many nodes are registered and not fenced.
func (c *Cluster) LiveNodes() (count int) {
	for _, n := range c.nodes {
		if c.latestImage().Alive(n.id) {
			count++
		}
	}
	return count
}

// IsDown reports whether a node's process has ended.
func (c *Cluster) IsDown(id int) bool { return c.node(id).life.dead }

// Rejoin ends Isolate.
func (c *Cluster) Rejoin(id int) { kindOf("isolate").end(c, Fault{A: id}) }

// RestoreBandwidth ends all limits of SetBandwidth. What a link has queued keeps its pace, so a link with a queue is broken.
func (c *Cluster) RestoreBandwidth() {
	for _, p := range c.network.pairs {
		p.bandwidth = 0
		if a, b := &p.ends[0], &p.ends[1]; max(a.drained, b.drained) > c.Now()+time.Second {
			a.drained, b.drained, a.last, b.last = 0, 0, [2]time.Duration{}, [2]time.Duration{}
			c.Break(int(a.node.id), int(b.node.id))
		}
	}
}
