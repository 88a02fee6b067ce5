package produce

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxHeldBytes bounds the requests that a node has accepted and not completed, and maxPartitionBytes those for one partition. The
	// last one may exceed them. Requests count until the partition has responded, also if their senders have given up.
	maxHeldBytes, maxPartitionBytes = 32 << 20, 8 << 20
	// requestOverhead is roughly the memory for a request besides its batches, and idOverhead that for one of its message ids.
	requestOverhead, idOverhead = 1 << 10, 160
)

// Request is a msg.AppendRecords for which the node has room. It must be passed to Append or Release.
type Request struct {
	Entry
	given msg.AppendRecords
	size  int
	done  func(msg.AppendedRecords, error)
}

// Accept reserves room for a request whose batches have size bytes, and may not have arrived yet. After an error nothing is appended:
// LEADER_NOT_AVAILABLE means that the sender has to look for the leader again. The sender adds the partition's name to errors.
func (all *Queues) Accept(given msg.AppendRecords, size int) (*Request, error) {
	image, now, at := all.o.Image(), all.o.Clock.Now(), given.Partition
	topic, known := image.TopicByID(at.Topic)
	if !known || all.closed.Load() {
		return nil, msg.Errorf(kerr.LeaderNotAvailable, "node %d does not serve the topic; nothing was appended, try again", all.o.Node)
	}
	if bad := CheckTopic(topic); bad != nil {
		return nil, Rejection(topic.Name, at.Partition, bad)
	}
	if _, bad := Target(all.o.Directory, all.o.Node, topic, at.Partition, now); bad != nil {
		if all.leadsUnusable(at) {
			return nil, msg.Errorf(bad.Code, "%s", bad.Message)
		}
		return nil, msg.Errorf(kerr.LeaderNotAvailable, "on node %d, %s; nothing was appended, try again", all.o.Node,
			cmp.Or(bad.Message, "it is not led at the moment"))
	}
	q := all.Of(topic, at.Partition)
	r := &Request{given: given}
	r.Entry.Append, r.Done = msg.Append{Acks: -1, LeaderEpoch: given.LeaderEpoch, Expected: given.Expected}, r
	r.Conditional = given.Conditional
	if given.TransactionalID != "" {
		r.Transaction = &msg.AppendTransaction{TransactionalID: given.TransactionalID, Version: msg.TransactionV2}
	}
	r.begin(q, all.o.Configs.Topic(image, topic), now)
	all.mu.Lock()
	defer all.mu.Unlock()
	if q.held >= maxPartitionBytes || all.held >= cmp.Or(all.o.HeldBytes, maxHeldBytes) && !given.Own {
		return nil, q.ErrFull()
	}
	r.hold(size + requestOverhead)
	return r, nil
}

// leadsUnusable reports whether this node leads a partition whose log is corrupt, so that no other leader is to be looked for.
func (all *Queues) leadsUnusable(at msg.TopicPartition) bool {
	p, hosted := all.o.Directory.Partition(at)
	if !hosted {
		return false
	}
	s := p.View().State()
	return s.Leads(all.o.Node) && s.Err != nil
}

// ErrFull returns the error for records that a user of the queue has no room for.
func (q *Queue) ErrFull() error {
	return msg.Errorf(kerr.ThrottlingQuotaExceeded,
		"publishing to partition %d of %s: it does not keep up, and its queue is full; nothing was appended, try again later",
		q.id.Partition, q.topic)
}

// hold counts n more bytes. The caller holds the mu of Queues.
func (r *Request) hold(n int) {
	r.size += n
	r.queue.held += n
	r.queue.all.held += n
}

// Release returns the room of a request whose batches have not arrived.
func (r *Request) Release() {
	r.queue.all.mu.Lock()
	defer r.queue.all.mu.Unlock()
	r.hold(-r.size)
}

// Append validates the batches, which it keeps and may correct, and appends them. done is called once, on any goroutine, and must not
// block.
func (r *Request) Append(batches []byte, done func(msg.AppendedRecords, error)) {
	q, now := r.queue, r.queue.all.o.Clock.Now()
	r.done = done
	if !r.given.Own && !r.given.Identified {
		q.AddBatches(&r.Entry, batches, r.config, now)
		return
	}
	b, bad := validate.Read(batches)
	if bad == nil && r.given.Identified {
		bad = r.identifyAll(b)
	}
	switch {
	case bad != nil:
		r.ids = nil
		r.Refuse(q.rejection(bad))
	case r.given.Identified:
		q.AddBuilt(&r.Entry, b, r.config, now)
	default:
		r.Batches = append(r.single[:0], b)
		q.add(&r.Entry)
	}
}

// identifyAll takes the message ids from the headers of the records.
func (r *Request) identifyAll(b record.Batch) *validate.Refusal {
	if b.Compression() != record.None || b.ProducerID() >= 0 || r.Expected != nil || r.LeaderEpoch != -1 {
		return validate.Refuse(kerr.InvalidRequest,
			"records with message ids can't be compressed, and can't have a producer id, an expected offset or a leader epoch")
	}
	if r.config.MessageIDCount == 0 {
		return nil
	}
	r.queue.all.mu.Lock()
	r.hold(int(b.Count()) * idOverhead)
	r.queue.all.mu.Unlock()
	for one, err := range b.RecordsWithHeader(msg.MessageIDHeader) {
		if err != nil {
			return validate.RefuseError(err)
		}
		id := lastID(&one)
		if id == nil {
			return validate.Refuse(kerr.InvalidRequest, "a record lacks its message id")
		}
		r.Identify(id, &one)
	}
	return nil
}

// Completed implements Sink.
func (r *Request) Completed() {
	r.Release()
	if len(r.ids) > 0 {
		r.done(msg.AppendedRecords{Records: r.Records}, nil)
		return
	}
	r.done(msg.AppendedRecords{Base: r.Base, AppendTime: r.AppendTime, Duplicate: r.Duplicate}, r.Err)
}
