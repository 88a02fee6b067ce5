package storage

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// pageBytes is how much one request reads, unless a single batch is larger.
const pageBytes = 512 << 10

// keeper is the actor that reads and appends for the logs of all nodes, if this node leads the partition.
type keeper struct {
	node      msg.NodeID
	directory msg.Directory
}

// Keeper describes the actor that must run on each node, so that the others can reach the partitions that it leads.
func Keeper(node msg.NodeID, directory msg.Directory) actors.Spec {
	return actors.Spec{Name: msg.SchemasName, New: func() actors.Actor { return &keeper{node, directory} }}
}

// Started implements actors.Actor.
func (*keeper) Started(*actors.Context) error { return nil }

// Idle implements actors.Actor.
func (*keeper) Idle(*actors.Context) {}

// Stopped implements actors.Actor.
func (*keeper) Stopped(*actors.Context) {}

// Receive implements actors.Actor.
func (k *keeper) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case *msg.ReadSchemas:
		m.Answer(k.read(c, m))
	case *msg.AppendSchemas:
		k.append(c, m)
	}
}

// led returns the partition if this node leads it.
func (k *keeper) led(c *actors.Context, topic msg.TopicID) (msg.Partition, msg.View, error) {
	if p, here := k.directory.Partition(msg.TopicPartition{Topic: topic}); here {
		view := p.View()
		if view.State().ServesAsLeader(k.node, c.Now()) {
			return p, view, nil
		}
	}
	return nil, nil, msg.Errorf(kerr.NotLeaderForPartition, "node %d does not lead %s: look up its leader and try again", k.node,
		msg.SchemasTopic)
}

func (k *keeper) read(c *actors.Context, q *msg.ReadSchemas) error {
	_, view, err := k.led(c, q.Topic)
	if err != nil {
		return err
	}
	s := view.State()
	if s.LostEnd != nil {
		return s.LostEnd
	}
	from := max(q.From, s.LogStart)
	q.Next, q.End = s.LastStable, s.LastStable
	if from >= s.LastStable {
		return nil
	}
	r, err := view.Read(msg.ReadRequest{Offset: from, MaxBytes: pageBytes, AtLeastOne: true, Isolation: msg.ReadCommitted})
	if err != nil {
		return err
	}
	defer r.Release()
	if r.Bytes > 0 {
		q.Next = r.End(from)
	}
	for _, chunk := range r.Chunks {
		for len(chunk) > 0 {
			var b record.Batch
			if b, chunk, err = record.Next(chunk); err != nil {
				return err
			}
			if !b.Control() && !aborted(b, r.Aborted) {
				q.Records = append(q.Records, b...)
			}
		}
	}
	return nil
}

func aborted(b record.Batch, all []msg.AbortedTransaction) bool {
	for _, t := range all {
		if b.Transactional() && b.ProducerID() == t.ProducerID && t.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= t.LastOffset {
			return true
		}
	}
	return false
}

func (k *keeper) append(c *actors.Context, q *msg.AppendSchemas) {
	p, _, err := k.led(c, q.Topic)
	var b record.Batch
	if err == nil {
		b, err = record.Validate(q.Batch)
	}
	if err == nil {
		err = p.Post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Expected: &q.At, Sink: appended{q}})
	}
	if err != nil {
		q.Answer(err)
	}
}

// appended passes the partition's answer on.
type appended struct{ q *msg.AppendSchemas }

// Appended implements msg.AppendSink.
func (a appended) Appended(r *msg.Append) { a.q.Answer(r.Err) }
