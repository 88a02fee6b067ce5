package kafka

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// pipelinedRequests is how many requests an idempotent producer may have in flight.
const pipelinedRequests = 5

var (
	refusalTimedOut  = validate.Refuse(kerr.RequestTimedOut, "the batch was not committed in time; whether it will be is unknown")
	refusalShed      = validate.Refuse(kerr.RequestTimedOut, "the node is overloaded; nothing was appended, try again")
	refusalOvertakes = validate.Refuse(kerr.RequestTimedOut, "an earlier batch has timed out; nothing was appended, send that one first")
)

// expire answers REQUEST_TIMED_OUT for the partitions that have not answered. Their later answers are ignored, and the batches that were
// not posted yet are shed.
func (p *produceRequest) expire() {
	p.mu.Lock()
	if p.finished {
		p.mu.Unlock()
		return
	}
	p.finished = true
	for i := range p.appends {
		a := &p.appends[i]
		if a.out.BaseOffset >= 0 || a.out.ErrorCode != 0 {
			continue
		}
		if i < p.window.posted {
			p.setError(a.out, refusalTimedOut)
		} else {
			p.setError(a.out, refusalShed)
		}
		if !p.window.isDone && i >= p.window.posted-1 && a.batch[0] != nil { // the latest one may yet find its mailbox full
			p.shed().add(a.partition, a.batch[0])
		}
	}
	p.mu.Unlock()
	p.answer()
}

func (p *produceRequest) shed() *shedBatches { return &stateOf(p.call.Connection()).shed }

// shedBatches are the batches of idempotent producers that a connection's latest requests did not post. A partition accepts any sequence
// from a producer that it does not know, so the batches that were sent behind them have to fail too. It belongs to the request that
// the connection waits for.
type shedBatches struct {
	first map[msg.TopicPartition]shedBatch
	// requests counts the Produce requests, and last is the latest that has shed a batch.
	requests, last int
}

type shedBatch struct {
	producer int64
	epoch    int16
	sequence int32
	request  int
}

// beginRequest forgets the batches once the client must have seen that they failed.
func (s *shedBatches) beginRequest() {
	s.requests++
	if s.requests-s.last >= pipelinedRequests {
		s.first = nil
	}
}

func (s *shedBatches) add(partition msg.TopicPartition, b record.Batch) {
	if b.ProducerID() < 0 || b.BaseSequence() < 0 {
		return
	}
	if s.first == nil {
		s.first = map[msg.TopicPartition]shedBatch{}
	}
	s.first[partition], s.last = shedBatch{b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), s.requests}, s.requests
}

// overtakes reports whether a batch was sent behind one that was shed.
func (s *shedBatches) overtakes(partition msg.TopicPartition, b record.Batch) bool {
	first, found := s.first[partition]
	if !found || first.producer != b.ProducerID() {
		return false
	}
	ahead := (b.BaseSequence() - first.sequence) & math.MaxInt32 // sequences wrap around
	if ahead == 0 || first.epoch != b.ProducerEpoch() || s.requests-first.request >= pipelinedRequests {
		delete(s.first, partition)
		return false
	}
	return ahead < math.MaxInt32/2
}
