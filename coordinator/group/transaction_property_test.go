package group

import (
	"fmt"
	"math/rand"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog/fakelog"
)

// modelOffset is a committed offset, or one that is pending in a producer's open transaction.
type modelOffset struct {
	group    string
	at       namedPartition
	offset   int64
	producer int64 // -1: committed
}

// modelProducer is a transactional producer, with what the coordinator of its transactions knows.
type modelProducer struct {
	msg.Producer
	version msg.TransactionVersion
	// registered: the transaction coordinator will end a transaction in this partition.
	registered bool
}

// transactionTest sends random requests to a core, and keeps the expected offsets in a list, in the order of their commits.
type transactionTest struct {
	*coreTest
	r         *rand.Rand
	where     string
	offsets   []modelOffset
	producers []*modelProducer
	count     int64
	// answers are those of transaction coordinators that are on their way.
	answers []registered
}

// TestTransactionalOffsetsMatchModel commits offsets with and without transactions, ends transactions, deletes offsets, loads
// the log again, and compacts it meanwhile. Readers must always see the latest offset that is committed, and learn of open
// transactions. Nothing stays pending that no marker will end.
func TestTransactionalOffsetsMatchModel(t *testing.T) {
	for seed := range int64(300) {
		s := &transactionTest{coreTest: newCoreTest(t), r: rand.New(rand.NewSource(seed))}
		s.topic(msg.OffsetsTopic, 1)
		for id := range int64(4) {
			p := &modelProducer{Producer: msg.Producer{TransactionalID: fmt.Sprint("x", id), ID: id},
				version: msg.TransactionVersion(1 + id%2)}
			s.producers = append(s.producers, p)
		}
		for step := range 200 {
			s.where = fmt.Sprintf("seed %d, step %d", seed, step)
			s.step()
			s.carryOut()
			s.check()
		}
	}
}

func (s *transactionTest) step() {
	p := s.producers[s.r.Intn(len(s.producers))]
	switch s.r.Intn(12) {
	case 0, 1:
		s.core.Handle(s.commit(nil), s.now)
	case 2, 3, 4:
		p.registered = p.registered || p.version == msg.TransactionV1 // AddOffsetsToTxn
		s.core.Handle(s.commit(&msg.OffsetsTransaction{Producer: p.Producer, Version: p.version}), s.now)
	case 5, 6:
		s.decideOne()
		s.deliverOne()
	case 7, 8:
		s.end(p)
	case 9:
		q := &msg.DeleteOffsets{Group: s.group(), Offsets: []msg.CommittedOffset{{Topic: "t", Partition: int32(s.r.Intn(3))}}}
		s.core.Handle(q, s.now)
	case 10:
		s.log = fakelog.Compacted(s.log)
	case 11:
		s.core.Stop(kerr.NotCoordinator)
		s.carryOut()
		s.reload(s.log)
		s.answers = nil
	}
}

func (s *transactionTest) group() string { return []string{"g", "h"}[s.r.Intn(2)] }

func (s *transactionTest) commit(t *msg.OffsetsTransaction) *msg.CommitOffsets {
	s.count++
	q := &msg.CommitOffsets{Group: s.group(), Epoch: -1, Retention: -1, Transaction: t}
	for i := range 1 + s.r.Intn(2) {
		q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: "t", Partition: int32(s.r.Intn(2) + i), Offset: s.count})
	}
	return q
}

// decideOne decides about a question as a transaction coordinator does.
func (s *transactionTest) decideOne() {
	if len(s.questions) == 0 {
		return
	}
	i := s.r.Intn(len(s.questions))
	answer := registered{question: s.questions[i]}
	s.questions = append(s.questions[:i:i], s.questions[i+1:]...)
	p := s.producers[answer.question.Producer.ID]
	switch {
	case answer.question.Producer != p.Producer:
		answer.err = kerr.ProducerFenced
	case !answer.question.VerifyOnly:
		p.registered = true
	case !p.registered:
		answer.question.Partitions[0].Err = kerr.TransactionAbortable
	}
	s.answers = append(s.answers, answer)
}

// deliverOne delivers an answer, or leaves it for later: the transaction may end in the meantime.
func (s *transactionTest) deliverOne() {
	if len(s.answers) == 0 || s.r.Intn(3) == 0 {
		return
	}
	s.core.Receive(s.answers[0], s.now)
	s.answers = s.answers[1:]
}

// end ends a transaction. Its marker may be repeated.
func (s *transactionTest) end(p *modelProducer) {
	if !p.registered {
		return
	}
	p.registered = false
	if p.version >= msg.TransactionV2 {
		p.Epoch++
	}
	m := msg.Marker{ProducerID: p.ID, Epoch: p.Epoch, Version: p.version, Commit: s.r.Intn(3) > 0, CoordinatorEpoch: 1}
	for range 1 + s.r.Intn(2) {
		s.core.Handle(&msg.WriteMarkers{Markers: []msg.Marker{m}}, s.now)
	}
}

// carryOut executes the core's effects, and applies the answers to the model.
func (s *transactionTest) carryOut() {
	out := s.core.TakeEffects()
	s.log.add(out, s.now)
	for _, m := range out.Sends {
		s.questions = append(s.questions, m.(*msg.AddToTransaction))
	}
	for _, a := range out.Answers {
		if a.Err != nil {
			continue
		}
		switch q := a.Request.(type) {
		case *msg.CommitOffsets:
			for _, o := range q.Offsets {
				v := modelOffset{q.Group, namedPartition{o.Topic, o.Partition}, o.Offset, -1}
				if q.Transaction != nil {
					v.producer = q.Transaction.Producer.ID
				}
				s.offsets = append(s.offsets, v)
			}
		case *msg.DeleteOffsets:
			s.removeIf(func(o modelOffset) bool { return o.group == q.Group && o.at.partition == q.Offsets[0].Partition })
		case *msg.WriteMarkers:
			m := q.Markers[0]
			if m.Err != nil {
				s.t.Fatalf("%s: a marker was refused: %v", s.where, m.Err)
			}
			s.removeIf(func(o modelOffset) bool { return !m.Commit && o.producer == m.ProducerID })
			for i := range s.offsets {
				if o := &s.offsets[i]; o.producer == m.ProducerID {
					o.producer = -1
				}
			}
		}
	}
}

func (s *transactionTest) removeIf(gone func(modelOffset) bool) {
	var kept []modelOffset
	for _, o := range s.offsets {
		if !gone(o) {
			kept = append(kept, o)
		}
	}
	s.offsets = kept
}

func (s *transactionTest) check() {
	for _, group := range []string{"g", "h"} {
		for p := range int32(3) {
			want, stable := int64(-1), true
			for _, o := range s.offsets {
				switch {
				case o.group != group || o.at.partition != p:
				case o.producer < 0:
					want = o.offset
				default:
					stable = false
					if !s.producers[o.producer].registered {
						s.t.Fatalf("%s: producer %d has a pending offset, and no marker will end its transaction", s.where, o.producer)
					}
				}
			}
			if got, err := s.fetch(group, p, false); got != want || err != nil {
				s.t.Fatalf("%s: partition %d of group %s is at %d (%v), want %d", s.where, p, group, got, err, want)
			}
			if _, err := s.fetch(group, p, true); (err == nil) != stable {
				s.t.Fatalf("%s: partition %d of group %s: a reader of stable offsets got %v, want them stable: %v", s.where, p, group, err,
					stable)
			}
		}
	}
}

func (s *transactionTest) fetch(group string, partition int32, stable bool) (int64, error) {
	q := &msg.FetchOffsets{Group: group, MemberEpoch: -1, RequireStable: stable,
		Offsets: []msg.CommittedOffset{{Topic: "t", Partition: partition}}}
	s.core.Handle(q, s.now)
	s.core.TakeEffects()
	return q.Offsets[0].Offset, q.Offsets[0].Err
}
