package brokersim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// LateMessages lets some requests to end a transaction and some transaction markers arrive once more, up to some seconds
// later and perhaps during the producer's next transaction. A real network can do that: the sender repeats a message over
// another link when one is broken, and what that one had delivered already may still be waiting to be read.
//
// The requests of older clients are not repeated. These keep their epoch, so a late request can end their next transaction.
func (c *Cluster) LateMessages() { c.transacts().repeats = true }

// repeatEnd sends a producer's request to commit or abort a second time.
func (k *transactions) repeatEnd(p *txnProducer, q *kmsg.EndTxnRequest) {
	t := k.cluster.topicNamed(msg.TransactionsTopic)
	if k.repeats && t != nil && p.version >= msg.TransactionV2 && !k.cluster.healed && k.random.IntN(10) == 0 {
		p.straggle(t.partitions[msg.TransactionPartition(p.id, len(t.partitions))], q)
	}
}

// repeatMarker sends a marker to the partition's leader again.
func (k *transactions) repeatMarker(id msg.TopicPartition, o *openTransaction, m record.Marker) {
	c := k.cluster
	if !k.repeats || c.healed || k.random.IntN(4) != 0 {
		return
	}
	delay := time.Duration(k.random.Int64N(int64(2 * time.Second)))
	if k.random.IntN(2) == 0 {
		delay /= 40
	}
	version := msg.TransactionV2
	if m.ProducerEpoch == o.epoch {
		version = msg.TransactionV1
	}
	c.clock.AfterFunc(delay, func() {
		n := c.leaderOf(id)
		if n == nil {
			return
		}
		q := &msg.WriteMarkers{Markers: []msg.Marker{{ProducerID: m.ProducerID, Epoch: m.ProducerEpoch, Version: version,
			Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch, Number: msg.UnknownNumber}}}
		q.Done = func(error) {}
		to := msg.PartitionName(id)
		if id.Topic == c.offsets {
			to = msg.GroupCoordinator(id.Partition)
		}
		if err := n.inside.At(to).Post(q); err != nil {
			q.Refuse(err)
		}
	})
}

// leaderOf returns the node that leads a partition now, or nil.
func (c *Cluster) leaderOf(id msg.TopicPartition) *node {
	for _, n := range c.nodes {
		if p, here := n.partition(id); here && n.running() && serves(n, p.View().State()) {
			return n
		}
	}
	return nil
}
