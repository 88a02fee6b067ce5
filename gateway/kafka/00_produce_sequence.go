package kafka

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// An idempotent producer has several batches in flight. One may be rejected for a reason that is gone when the next arrives, such as a
// lease that has lapsed for a moment. That next batch is out of order through no fault of the client. At OUT_OF_ORDER_SEQUENCE_NUMBER
// librdkafka takes a new epoch and resends all that is unacknowledged, so a batch that was stored already is stored again. Therefore a
// batch that follows a rejected one gets the same retriable error.
//
// Only the partition knows whether the rejected batch has since been appended through another leader. So each batch is posted, and its
// error is replaced afterwards.

// pipelinedRequests is how many requests an idempotent producer may have in flight. It sends the one after those only when it has seen
// the response to the first.
const pipelinedRequests = 5

// rejectedBatches has, for each partition, the latest batch with a sequence that one connection has had rejected with a retriable error.
// It is safe for concurrent use.
type rejectedBatches struct {
	// requests counts the Produce requests. It belongs to the connection's goroutine.
	requests int
	// hasAny is whether latest is not nil. It spares other connections the mutex.
	hasAny atomic.Bool

	mu     sync.Mutex
	latest map[msg.TopicPartition]rejectedBatch
	// lastRequest is the highest request in latest.
	lastRequest int
}

type rejectedBatch struct {
	producer int64
	epoch    int16
	sequence int32
	request  int
	err      *kerr.Error
}

func (p *produceRequest) rejected() *rejectedBatches { return &stateOf(p.call.Connection()).rejected }

// beginRequest returns the number of a new request. It forgets the batches once all requests behind them have had their responses.
func (r *rejectedBatches) beginRequest() int {
	r.requests++
	if r.hasAny.Load() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.requests-r.lastRequest >= 2*pipelinedRequests {
			r.latest = nil
			r.hasAny.Store(false)
		}
	}
	return r.requests
}

// note records that a batch, which may be nil, was rejected.
func (r *rejectedBatches) note(request int, partition msg.TopicPartition, b record.Batch, err *kerr.Error) {
	if !err.Retriable || b == nil || b.ProducerID() < 0 || b.BaseSequence() < 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.latest == nil {
		r.latest = map[msg.TopicPartition]rejectedBatch{}
		r.hasAny.Store(true)
	}
	r.latest[partition] = rejectedBatch{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), request, err}
	r.lastRequest = max(r.lastRequest, request)
}

// noteAppended forgets a rejected batch if the partition has it now, so that a later gap is reported as one.
func (r *rejectedBatches) noteAppended(partition msg.TopicPartition, b record.Batch) {
	if !r.hasAny.Load() || b == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if earlier, found := r.latest[partition]; found && earlier.distanceTo(b) >= 0 {
		delete(r.latest, partition)
	}
}

// before returns the error of a rejected batch that b was sent behind, or nil.
func (r *rejectedBatches) before(request int, partition msg.TopicPartition, b record.Batch) *kerr.Error {
	if !r.hasAny.Load() || b == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if earlier, found := r.latest[partition]; found && request-earlier.request < pipelinedRequests && earlier.distanceTo(b) > 0 {
		return earlier.err
	}
	return nil
}

// distanceTo returns by how many sequences b is ahead, or -1 if it is behind, or from another producer.
func (e *rejectedBatch) distanceTo(b record.Batch) int32 {
	ahead := (b.BaseSequence() - e.sequence) & math.MaxInt32 // sequences wrap around
	if b.ProducerID() != e.producer || b.ProducerEpoch() != e.epoch || ahead >= math.MaxInt32/2 {
		return -1
	}
	return ahead
}

// excuseGap returns the refusal that the client gets for one of the partition.
func (p *produceRequest) excuseGap(b *producedBatch, refusal *validate.Refusal) *validate.Refusal {
	if refusal.Code != kerr.OutOfOrderSequenceNumber {
		return refusal
	}
	if err := p.rejected().before(p.number, b.partition, b.batch[0]); err != nil {
		return validate.Refuse(err, "an earlier batch of this producer was rejected; nothing was appended, send that one first")
	}
	return refusal
}

// noteUnposted records a batch that validatePartition has rejected.
func (p *produceRequest) noteUnposted(topic msg.TopicID, requested *kmsg.ProduceRequestTopicPartition, code int16) {
	b, _, err := record.Next(requested.Records)
	if err != nil || code == kerr.UnknownTopicOrPartition.Code { // only partitions that exist bound the map
		return
	}
	p.rejected().note(p.number, msg.TopicPartition{Topic: topic, Partition: requested.Partition}, b, kerr.TypedErrorForCode(code))
}
