package fetch

import (
	"cmp"
	"iter"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/wal/record"
)

// Request describes a read of one partition.
type Request struct {
	Topic string
	// TopicID must be set for Here and Await. Read looks it up, and fails with UNKNOWN_TOPIC_ID if it was set to another one.
	TopicID   msg.TopicID
	Partition int32
	Start     model.Start
	Isolation msg.Isolation
	// MaxBytes limits the batches, except for the first. With 0 only the offsets are looked up.
	MaxBytes int
	// MaxRecords makes Read end with the run that reaches it. 0 is model.MaxBatch.
	MaxRecords int
	// Excerpt, if it is set, lets the result have only a part of a large batch: that many records from the start on, or all that are left.
	Excerpt int
	// Wait is how long Read and Await wait for the first record.
	Wait time.Duration
	// Patience is for how long after its beginning Read continues at the next leader, instead of failing when the leader changes.
	Patience time.Duration
	// Replay marks a read with which a node rebuilds its own state from a log. Start must be an offset, and one outside of the log
	// stands for the nearest end. A log whose end is lost is an error at any offset. The batches count in no budget, so that clients
	// can't keep the node from reading: the caller has one such read at a time.
	Replay bool
	// Trails means that the reader does not care where the log ends, so it never waits for a SyncBarrier.
	Trails  bool
	barrier SyncBarrier
	// InRack lets Read use a follower in this node's rack. Its end, also in the result's status, can be behind the leader's.
	InRack bool
	// atFollower means that the read is for a follower, and not for the leader.
	atFollower bool
	// loadUntil is when the read stops waiting for object storage. It is zero until the first such wait.
	loadUntil time.Time

	// Admitted is set by callers that authorize the read and charge its quota themselves, as what they send is not the batches.
	Admitted Admission
	// Unmetered is set by callers that only charge the quota themselves, such as for several reads together.
	Unmetered bool
	// Lent, if it is set, provides the memory for a large frame and for the batches of Read, instead of the principal's share. The
	// lender releases it.
	Lent msg.FrameMemory
	// Held means that the caller keeps the result of Read while it waits, for its client or for memory. So the batches must fit into
	// the principal's share, and otherwise the result has Needs instead.
	Held bool
}

// Admission says by which version of the ACLs a read was authorized.
type Admission uint64

// Admit returns the value for Request.Admitted. Call it before the check, or else a change in between does not end a wait.
func (r *Reader) Admit() Admission { return Admission(r.rightsChanges.Load() + 1) }

// NewRequest converts a client's fetch, with its defaults and limits.
func NewRequest(topic string, partition int32, q *model.FetchRequest) Request {
	to := Request{Topic: topic, TopicID: q.TopicID, Partition: partition, Start: q.Start}
	if q.Isolation == model.IsolationCommitted {
		to.Isolation = msg.ReadCommitted
	}
	if q.MaxRecords >= 0 {
		to.MaxBytes, to.MaxRecords = min(cmp.Or(max(q.MaxBytes, 0), model.DefaultMaxBytes), model.MaxWindowBytes), q.MaxRecords
		to.Wait = time.Duration(max(0, min(q.WaitMillis, model.MaxWaitMillis))) * time.Millisecond
	}
	return to
}

// replayBytes is how much a replay reads at once, unless a single batch is larger.
const replayBytes = 512 << 10

// NewReplay returns a Replay of the committed records of a topic with one partition.
func NewReplay(topic string, id msg.TopicID, from int64) Request {
	return Request{Topic: topic, TopicID: id, Start: model.Start{Offset: &from}, Isolation: msg.ReadCommitted, MaxBytes: replayBytes,
		Replay: true}
}

func (q *Request) id() msg.TopicPartition {
	return msg.TopicPartition{Topic: q.TopicID, Partition: q.Partition}
}

// inPartition is model.InPartition for the error of this read.
func (q *Request) inPartition(err error) error {
	return model.InPartition("reading", q.Topic, q.Partition, err)
}

func (q *Request) isLookup() bool { return q.MaxBytes == 0 && q.Wait <= 0 }

func (q *Request) rule() *rights.Rule {
	if q.isLookup() {
		return rights.SeeOffsets
	}
	return rights.Consume
}

// Result is what a read has found. It must be released.
type Result struct {
	// Status has the leader's offsets, also with most errors of the leader. Here leaves Next to the runs. Messages and Error are not set.
	Status model.FetchStatus
	Err    error
	// Batches are read with Runs. Bytes is 0 if Read has found no records.
	Batches msg.ReadResult
	// Needs is the memory that the batches would have taken, if a Held read had no room for them.
	Needs int
	// Time is the base timestamp of the first batch of Read, also with Needs.
	Time int64
}

// Size returns the bytes of the batches, also if they have to be read again.
func (r *Result) Size() int { return max(r.Batches.Bytes, r.Needs) }

// RunBytes is the maximum size of a run of batches, which becomes one message for a NATS client. The NATS server reads up to 64 KiB at
// a time and copies messages that it has not read completely, which would be every large one.
const RunBytes = 32 << 10

// Runs returns the batches from Status.Offset on, without gaps. They are valid until Release.
func (r *Result) Runs() iter.Seq2[msg.Run, error] {
	return func(yield func(msg.Run, error) bool) {
		next := r.Status.Offset
		for run, err := range msg.Runs(&r.Batches, next, RunBytes) {
			if !yield(run, err) || err != nil {
				return
			}
			next = run.Next
		}
		if next < r.Status.Next {
			yield(msg.Run{Offset: next, Next: r.Status.Next, Epoch: -1}, nil)
		}
	}
}

// AtEnd reports whether the leader had nothing to read.
func (r *Result) AtEnd() bool { return r.Err == nil && r.Status.Offset >= r.Status.End }

// Loading reports whether the read has failed only because its records are on their way from object storage, or to the disk.
func (r *Result) Loading() bool { return msg.MissOf(r.Err).Loading() }

// Release returns the memory of the batches. It may be called again.
func (r *Result) Release() {
	if release := r.Batches.Release; release != nil {
		release()
	}
	r.Batches = msg.ReadResult{}
}

// fail drops the batches.
func (r *Result) fail(err error) {
	r.Release()
	r.Status.Next, r.Needs, r.Err = r.Status.Offset, 0, err
}

// filter leaves only the batches that the consumer gets, and sets Next and Time. It copies none.
func (r *Result) filter(maxRecords int) {
	kept, next := msg.ReadResult{Release: r.Batches.Release}, r.Status.Offset
	records := cmp.Or(maxRecords, model.MaxBatch)
	for run, err := range r.Runs() {
		if err != nil {
			r.fail(err)
			return
		}
		if next = run.Next; len(run.Bytes) > 0 {
			kept.Chunks, kept.Bytes = append(kept.Chunks, run.Bytes), kept.Bytes+len(run.Bytes)
		}
		if records -= run.Count; records <= 0 {
			break
		}
	}
	if r.Batches, r.Status.Next = kept, next; kept.Bytes == 0 {
		r.Release()
		return
	}
	r.Time = record.Batch(kept.Chunks[0]).BaseTimestamp()
}
