package client

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaSplitter publishes the records of a rejected batch again in smaller ones, until only the guilty record has failed.
//
// franz-go fails the batch and all that is buffered for its partition, but goes on with later records, which would overtake them. So from
// the moment of the rejection, records that reach the partition get a cancelled context, for which franz-go returns them unsent, and new
// ones for the topic wait here. One goroutine per topic then hands them back in rounds.
//
// franz-go's API reports a rejection in the promises, shortly after it has happened. If a later record has slipped through meanwhile, the
// rejected ones fail as a whole, so the order holds. Log closes that gap with the versions of franz-go whose line it knows.
type kafkaSplitter struct {
	kafkaLog
	// splits selects the rejections, and resend hands messages to franz-go.
	splits func(error) bool
	resend func([]*kafkaMessage)

	mu     *sync.Mutex // also guards the topics and partitions; franz-go calls with its locks held, so it is never called with this one
	topics map[string]*splitTopic
	// started counts the calls of run, and running those that have not returned. idle is closed when the last one does.
	started, running int
	idle             chan struct{}
}

// splitTopic is also the context of its records until they have a partition.
type splitTopic struct {
	context.Context
	partitions map[int32]*splitPartition
	cl         *kgo.Client // of the last record
	unplaced   int         // records that franz-go has not given a partition yet

	// changed wakes run. It is nil while that is not running.
	changed  *sync.Cond
	rejected []*splitPartition
	waiting  []*kafkaMessage
}

type splitPartition struct {
	admitted, heldBack splitMark
	buffered           int // records that franz-go has

	// rejection is that of this round, and returned has the messages that came back because of it.
	rejection error
	returned  []*kafkaMessage
	overtaken bool // a later message was appended
	// backlog[next:] has to be sent again, portion messages in a round.
	backlog       []*kafkaMessage
	next, portion int
}

// splitMark is the context of a record that has a partition.
type splitMark struct {
	context.Context
	topic     *splitTopic
	partition *splitPartition
}

func cancelledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// admit reports whether the caller hands a new message to franz-go. If not, run will. The caller holds mu.
func (s *kafkaSplitter) admit(m *kafkaMessage) bool {
	t := s.topics[m.record.Topic]
	if t == nil {
		t = &splitTopic{Context: context.Background(), partitions: map[int32]*splitPartition{}}
		s.topics[m.record.Topic] = t
	}
	m.record.Context, t.cl = t, m.cl
	if t.changed != nil {
		t.waiting = append(t.waiting, m)
		return false
	}
	t.unplaced++
	return true
}

// OnProduceRecordPartitioned is called with the lock of the record's partition, so before the record can be sent.
func (s *kafkaSplitter) OnProduceRecordPartitioned(r *kgo.Record, _ int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t, ok := r.Context.(*splitTopic); ok {
		p := t.partitions[r.Partition]
		if p == nil {
			p = &splitPartition{}
			p.admitted, p.heldBack = splitMark{context.Background(), t, p}, splitMark{cancelledContext(), t, p}
			t.partitions[r.Partition] = p
		}
		r.Context = &p.admitted
		p.buffered++
		t.countDown(&t.unplaced)
	}
	if p := r.Context.(*splitMark).partition; p.rejection != nil {
		r.Context = &p.heldBack
	}
}

func (t *splitTopic) countDown(n *int) {
	*n--
	if *n == 0 && t.changed != nil {
		t.changed.Signal()
	}
}

// Log notices rejections early. This line is all that franz-go reports while it still has the partition's lock.
func (s *kafkaSplitter) Log(level kgo.LogLevel, text string, pairs ...any) {
	s.kafkaLog.Log(level, text, pairs...)
	if text != "batch in a produce request failed" {
		return
	}
	fields := map[any]any{}
	for pair := range slices.Chunk(pairs, 2) {
		fields[pair[0]] = pair[len(pair)-1]
	}
	topic, _ := fields["topic"].(string)
	partition, named := fields["partition"].(int32)
	err, _ := fields["err"].(error)
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.topics[topic]; t != nil && named && t.partitions[partition] != nil && s.splits(err) {
		s.reject(t, t.partitions[partition], err)
	}
}

// reject holds a partition's further records back, and has the rejected ones sent again. The caller holds mu.
func (s *kafkaSplitter) reject(t *splitTopic, p *splitPartition, err error) {
	p.rejection = err
	if !slices.Contains(t.rejected, p) {
		t.rejected = append(t.rejected, p)
	}
	if t.changed != nil {
		return
	}
	t.changed = sync.NewCond(s.mu)
	if s.running == 0 {
		s.idle = make(chan struct{})
	}
	s.started++
	s.running++
	go s.run(t)
}

// errFinal stands for a rejection that no smaller batch would avoid.
var errFinal = errors.New("rejected for good")

// takeBack is called for each message that franz-go has finished with, and reports whether it will be sent again. The caller holds mu.
func (s *kafkaSplitter) takeBack(m *kafkaMessage, err error) bool {
	if t, ok := m.record.Context.(*splitTopic); ok {
		t.countDown(&t.unplaced)
		return false
	}
	mark := m.record.Context.(*splitMark)
	p := mark.partition
	mark.topic.countDown(&p.buffered)
	if err == nil {
		p.overtaken = len(p.returned) > 0
		return false
	}
	if p.rejection == nil && s.splits(err) {
		s.reject(mark.topic, p, err)
	}
	if p.rejection == nil {
		return false
	}
	alone := p.buffered == 0 && len(p.returned) == 0
	again := s.splits(err) && !alone || mark == &p.heldBack && errors.Is(err, context.Canceled)
	if again {
		p.returned = append(p.returned, m)
	}
	return again
}

func (s *kafkaSplitter) run(t *splitTopic) {
	for round := s.nextRound(t); len(round) > 0; round = s.nextRound(t) {
		s.resend(round)
	}
}

// nextRound waits for the outcome of a round, and returns the messages of the next. If there are none, the topic is open again.
func (s *kafkaSplitter) nextRound(t *splitTopic) (round []*kafkaMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// Batches linger unless a flush is in progress when their turn comes.
	flushing, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func(cl *kgo.Client) { _ = cl.Flush(flushing) }(t.cl)
	for t.unplaced > 0 || slices.ContainsFunc(t.rejected, func(p *splitPartition) bool { return p.buffered > 0 }) {
		t.changed.Wait()
	}
	for _, p := range t.rejected {
		round = append(round, p.nextPortion()...)
	}
	t.rejected = slices.DeleteFunc(t.rejected, func(p *splitPartition) bool { return p.buffered == 0 })
	if len(round) == 0 {
		round, t.waiting, t.unplaced = t.waiting, nil, len(t.waiting)
	}
	if len(round) == 0 {
		t.changed = nil
		s.running--
		if s.running == 0 {
			close(s.idle)
		}
	}
	return round
}

// nextPortion returns half as many messages as were returned, or some more than last time if those were appended.
func (p *splitPartition) nextPortion() []*kafkaMessage {
	if p.overtaken {
		for _, m := range p.returned {
			m.overtaken = p.rejection
		}
	}
	if p.backlog == nil {
		p.backlog = p.returned
	} else {
		p.next -= len(p.returned)
		copy(p.backlog[p.next:], p.returned)
	}
	if p.rejection != nil {
		p.portion = max(len(p.returned)/2, 1)
	} else {
		p.portion += p.portion/4 + 1
	}
	portion := p.backlog[p.next:min(p.next+p.portion, len(p.backlog))]
	for _, m := range portion {
		m.record.Context = &p.admitted
	}
	p.next += len(portion)
	p.buffered, p.rejection, p.returned, p.overtaken = len(portion), nil, nil, false
	if len(portion) == 0 {
		p.backlog, p.next = nil, 0
	}
	return portion
}

// flush is cl.Flush that includes the messages that are here.
func (s *kafkaSplitter) flush(ctx context.Context, cl *kgo.Client) error {
	for flushed := -1; ; {
		s.mu.Lock()
		started, running, idle := s.started, s.running, s.idle
		s.mu.Unlock()
		if started == flushed {
			return nil
		}
		if running > 0 {
			if err := cl.Flush(ctx); err != nil {
				return err
			}
			select {
			case <-idle:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := cl.Flush(ctx); err != nil {
			return err
		}
		flushed = started
	}
}
