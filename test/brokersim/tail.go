package brokersim

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// tail reads a partition continuously through the nodes' Kafka API, as Kafka's consumers do. Every fetch names the
// leader epoch that the client knows, until an answer says that there is a new one.
type tail struct {
	cluster *Cluster
	id      msg.TopicPartition
	offset  int64
	// leader is the node that the client believes leads in epoch, nil if it knows none. line is the connection to it.
	leader *node
	epoch  int32
	line   *asker
	// committed is set if the client reads only what is committed (read_committed).
	committed *committedReads
}

const (
	// fetchVersion is the first version that identifies topics by id.
	fetchVersion = 13
	// longPoll is how long a fetch waits for new records.
	longPoll = 500 * time.Millisecond
)

// Tail starts a client for each partition of a topic, which reads it from the start.
func (c *Cluster) Tail(topic string) {
	for _, t := range c.topics {
		if t.name != topic {
			continue
		}
		for _, id := range t.partitions {
			k := &tail{cluster: c, id: id}
			k.fetch()
		}
	}
}

// find asks a random node for the leader.
func (k *tail) find() {
	n := k.cluster.nodes[k.cluster.clients.random.IntN(len(k.cluster.nodes))]
	if !n.running() {
		return
	}
	if l, known := n.inside.Host().Leadership(k.id); known && l.Leader != msg.NoNode {
		k.leader, k.epoch = k.cluster.node(int(l.Leader)), l.Epoch
	}
}

// lost forgets the leader, and looks for it again a little later.
func (k *tail) lost() {
	k.line.wire.close()
	k.leader, k.line = nil, nil
	k.cluster.clients.in(retryAfter, k.fetch)
}

func (k *tail) fetch() {
	if k.leader == nil {
		k.find()
	}
	if k.leader != nil && (k.line == nil || k.line.wire.closed) {
		line, err := k.cluster.asker(k.leader, fmt.Sprint("tail of ", k.id))
		if err != nil {
			k.leader = nil
		}
		k.line = line
	}
	if k.leader == nil {
		k.line = nil
		k.cluster.clients.in(retryAfter, k.fetch)
		return
	}
	line, open := k.line, true
	once := func(r kmsg.Response) {
		if open {
			open = false
			k.fetched(r)
		}
	}
	line.ask(k.request(), once)
	k.cluster.clients.in(requestTimeout, func() { once(nil) })
}

func (k *tail) request() kmsg.Request {
	isolation := msg.ReadUncommitted
	if k.committed != nil {
		isolation = msg.ReadCommitted
	}
	return fetchRequest(k.id, k.offset, k.epoch, isolation)
}

// fetchRequest reads a partition from an offset on. epoch is the leader epoch that the client knows, or -1.
func fetchRequest(id msg.TopicPartition, offset int64, epoch int32, isolation msg.Isolation) kmsg.Request {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MaxWaitMillis, q.MinBytes, q.SessionEpoch = fetchVersion, int32(longPoll.Milliseconds()), 1, -1
	q.IsolationLevel = int8(isolation)
	t := kmsg.NewFetchRequestTopic()
	t.TopicID = id.Topic
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = id.Partition, offset, epoch, readBytes
	t.Partitions = []kmsg.FetchRequestTopicPartition{p}
	q.Topics = []kmsg.FetchRequestTopic{t}
	return q
}

// endOf returns the offset after the last complete batch, or from if there is none.
func endOf(batches []byte, from int64) int64 {
	for len(batches) > 0 {
		b, after, err := record.Next(batches)
		if err != nil {
			break // the last batch may be incomplete
		}
		batches, from = after, b.LastOffset()+1
	}
	return from
}

func (k *tail) fetched(r kmsg.Response) {
	if r == nil || len(r.(*kmsg.FetchResponse).Topics) == 0 {
		k.lost()
		return
	}
	got := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if got.ErrorCode != 0 {
		k.lost()
		return
	}
	if k.committed != nil {
		k.committed.got(k.id, k.offset, got)
	}
	for rest := got.RecordBatches; len(rest) > 0; {
		b, after, err := record.Next(rest)
		if err != nil {
			break // the last batch may be incomplete
		}
		k.cluster.checks.reads.got(k, b)
		rest, k.offset = after, b.LastOffset()+1
	}
	k.cluster.clients.in(k.cluster.clients.travel(), k.fetch)
}
