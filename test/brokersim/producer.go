package brokersim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const (
	requestTimeout = 3 * time.Second
	retryAfter     = 50 * time.Millisecond
	// maxWaiting limits the unacknowledged batches of a producer.
	maxWaiting = 20
	// remembered is how many of a producer's last batches a leader recognizes as duplicates (KIP-98).
	remembered = 5
)

// clients are all producers. Each is idempotent and writes to one partition with acks=all.
type clients struct {
	cluster *Cluster
	random  *rand.Rand
	all     []*producer
	quiet   bool // producers create no new batches
	acked   int
	// held is set while producers and scripts send nothing. They continue with postponed.
	held      bool
	postponed []func()
}

func newClients(c *Cluster) *clients { return &clients{cluster: c, random: c.Stream(streamWork)} }

func (s *clients) hold() {
	s.cluster.logFault("the clients pause")
	s.held = true
}

// postpone keeps f until release if the clients are held, and reports whether they are.
func (s *clients) postpone(f func()) bool {
	if s.held {
		s.postponed = append(s.postponed, f)
	}
	return s.held
}

func (s *clients) release() {
	s.cluster.logFault("the clients continue")
	for _, f := range s.postponed {
		s.in(0, f)
	}
	s.held, s.postponed = false, nil
}

// producer is a state machine that behaves like Kafka's producers: it sends batches in order, with up to inFlight of
// them in flight, and retries each until it is acknowledged.
type producer struct {
	*clients
	id     int64
	to     msg.TopicPartition
	leader *node // as far as the producer knows
	pause  time.Duration
	// lines are its connections to the nodes' Kafka API. If lines is nil, its requests go directly to the partitions.
	lines   map[*node]*asker
	next    int32 // the next sequence
	made    int   // the number of batches so far
	waiting []*batch
	// careful is true if the producer is new or a batch has failed. Until one is acknowledged, only the first batch is
	// sent, and only while no other is in flight: a leader that does not know the producer accepts any first sequence.
	careful bool
	// sent is when the last request arrives. Requests use one connection and stay in order.
	sent time.Duration
}

// batch is the content of one request. Its values contain the producer and the sequence.
type batch struct {
	producer *producer
	number   int // the producer's batches are numbered from 0
	sequence int32
	records  []record.Record
	// attempt counts the attempts. An answer to an earlier attempt also counts.
	attempt int
	flying  bool
}

// Produce starts n producers, which write to a topic's partitions in turn until Check. The seed determines their rate.
func (c *Cluster) Produce(topic string, n int) { c.ProduceEvery(topic, n, c.knobs.pause) }

// ProduceEvery starts n producers, which write to a topic's partitions in turn until Check. Each creates a batch per
// pause on average.
func (c *Cluster) ProduceEvery(topic string, n int, pause time.Duration) {
	for _, t := range c.topics {
		for i := 0; t.name == topic && i < n; i++ {
			p := &producer{clients: c.clients, id: int64(len(c.clients.all) + 1), to: t.partitions[i%len(t.partitions)], careful: true,
				pause: pause}
			if c.random.IntN(100) < c.knobs.kafkaProducers {
				p.lines = map[*node]*asker{}
			}
			c.clients.all = append(c.clients.all, p)
			p.later()
		}
	}
}

// Acknowledged returns how many records were acknowledged to producers.
func (c *Cluster) Acknowledged() int { return c.clients.acked }

func (s *clients) in(d time.Duration, f func()) { s.cluster.clock.AfterFunc(d, f) }

// travel returns the random delay of a message between a client and a node.
func (s *clients) travel() time.Duration {
	return 50*time.Microsecond + time.Duration(s.random.ExpFloat64()*float64(200*time.Microsecond))
}

func (p *producer) later() {
	p.in(time.Duration(p.random.ExpFloat64()*float64(p.pause)), p.produce)
}

// produce creates the next batch.
func (p *producer) produce() {
	p.later()
	if p.quiet || p.held || len(p.waiting) == maxWaiting {
		return
	}
	b := &batch{producer: p, number: p.made, sequence: p.next}
	p.made++
	for range 1 + p.random.IntN(p.cluster.knobs.records) {
		value := fmt.Appendf(make([]byte, 0, 64), "%d/%d/%0*d", p.id, p.next, p.random.IntN(40), 0)
		b.records = append(b.records, record.Record{Timestamp: p.cluster.clock.Now().UnixMilli(), Value: value})
		p.next++
	}
	p.waiting = append(p.waiting, b)
	p.pump()
}

// pump sends the batches that may be in flight.
func (p *producer) pump() {
	if p.postpone(p.pump) {
		return
	}
	window := p.cluster.knobs.inFlight
	if p.careful {
		window = 1
		if slices.ContainsFunc(p.waiting, func(b *batch) bool { return b.flying }) {
			return
		}
	}
	for _, b := range p.waiting[:min(window, len(p.waiting))] {
		if b.number-p.waiting[0].number >= remembered {
			return // otherwise the leader might forget the first batch, which may be written, and not recognize it
		}
		if !b.flying {
			b.send()
		}
	}
}

// find asks a random node for the leader, as a client's metadata request does.
func (p *producer) find() *node {
	n := p.cluster.nodes[p.random.IntN(len(p.cluster.nodes))]
	if !n.running() {
		return nil
	}
	l, known := n.inside.Host().Leadership(p.to)
	if !known || l.Leader == msg.NoNode {
		return nil
	}
	return p.cluster.node(int(l.Leader))
}

func (b *batch) send() {
	p := b.producer
	b.flying = true
	b.attempt++
	attempt := b.attempt
	if p.leader == nil {
		p.leader = p.find()
	}
	if p.leader == nil {
		b.again(attempt)
		return
	}
	n, life := p.leader, p.leader.life
	p.in(requestTimeout, func() { b.unanswered(attempt) })
	if p.lines != nil {
		b.sendByKafka(n, attempt)
		return
	}
	p.sent = max(p.sent, p.cluster.Now()+p.travel())
	p.in(p.sent-p.cluster.Now(), func() {
		if life.dead {
			p.in(p.travel(), func() { b.unanswered(attempt) })
			return
		}
		life.do(func() { b.arrive(n, attempt) })
	})
}

// again schedules the next attempt of a batch, unless that is already in flight.
func (b *batch) again(after int) {
	p := b.producer
	p.leader = nil
	p.in(retryAfter, func() {
		if b.flying && b.attempt == after {
			b.flying, p.careful = false, true
			p.pump()
		}
	})
}

// unanswered gives up an attempt whose outcome is unknown.
func (b *batch) unanswered(attempt int) {
	if b.flying && b.attempt == attempt {
		b.producer.cluster.sometimes(unknown)
		b.again(attempt)
	}
}

// arrive passes the request to the partition's actor, as the product's Kafka API does.
func (b *batch) arrive(n *node, attempt int) {
	p := b.producer
	s := &answer{batch: b, node: n, life: n.life, attempt: attempt}
	q := &msg.Append{Batches: []record.Batch{b.built()}, Acks: -1, LeaderEpoch: -1, Sink: s}
	partition, here := n.partition(p.to)
	if !here {
		q.Refuse(msg.Errorf(kerr.UnknownTopicOrPartition, "partition %s is not here", p.to))
	} else if err := partition.Post(q); err != nil {
		q.Refuse(err)
	}
}

// built returns the encoded batch.
func (b *batch) built() record.Batch {
	built := record.Build(b.records, b.producer.cluster.clock.Now())
	built.StampProducer(b.producer.id, 0, b.sequence)
	return built
}

// answer returns the answer to an attempt to its client.
type answer struct {
	batch   *batch
	node    *node
	life    *life
	attempt int
}

// Appended implements msg.AppendSink.
func (s *answer) Appended(a *msg.Append) {
	p := s.batch.producer
	base, err := a.Base, a.Err
	p.in(p.travel(), func() {
		if !s.life.dead {
			s.batch.answered(s.attempt, base, err)
		}
	})
}

func (b *batch) answered(attempt int, base int64, err error) {
	p := b.producer
	at := slices.Index(p.waiting, b)
	p.cluster.trace.event(p.cluster.Now(), 'a', p.id, int64(b.sequence), base, int64(msg.Code(err)))
	switch {
	case at < 0:
	case err == nil, errors.Is(err, kerr.DuplicateSequenceNumber):
		if b.attempt > 1 {
			p.cluster.sometimes(resent)
		}
		p.waiting = slices.Delete(p.waiting, at, at+1)
		p.acked += len(b.records)
		p.careful = p.careful && slices.ContainsFunc(p.waiting, func(b *batch) bool { return b.flying })
		p.cluster.checks.acknowledged.answered(p.to, b, base)
		p.pump()
	case errors.Is(err, kerr.OutOfOrderSequenceNumber) && at == 0 && b.attempt == attempt:
		p.cluster.violated("acknowledged", "producer %d: all before sequence %d of partition %s is acknowledged, and it was refused: %v",
			p.id, b.sequence, p.to, err)
	case b.flying && b.attempt == attempt:
		b.again(attempt)
	}
}
