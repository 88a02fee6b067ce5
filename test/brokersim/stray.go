package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// strays are batches that are sent only once, each by its own producer, to the current or a former leader. The first
// answer is final. Some name a leader epoch that is over or has not begun.
type strays struct {
	*clients
	next int64 // the next producer id
}

const (
	firstStray = 1 << 20
	strayEvery = 150 * time.Millisecond
)

// Stray sends strays to all topics until Check.
func (c *Cluster) Stray() { (&strays{c.clients, firstStray}).later() }

func (s *strays) later() {
	s.in(time.Duration(s.random.ExpFloat64()*float64(strayEvery)), func() {
		if !s.quiet {
			s.send()
			s.later()
		}
	})
}

func (s *strays) send() {
	c := s.cluster
	if len(c.topics) < 2 {
		return
	}
	t := c.topics[1+s.random.IntN(len(c.topics)-1)]
	to, n := t.partitions[s.random.IntN(len(t.partitions))], c.nodes[s.random.IntN(len(c.nodes))]
	if t.name == msg.OffsetsTopic || !c.watched[to] || !n.running() {
		return
	}
	l, _ := n.inside.Host().Leadership(to)
	epoch := int32(-1)
	if s.random.IntN(4) == 0 {
		epoch = max(0, l.Epoch+int32(s.random.IntN(3))-1)
	}
	if l.Leader != msg.NoNode && s.random.IntN(8) > 0 {
		n = c.node(int(l.Leader))
	}
	s.next++
	b := record.Build([]record.Record{{Timestamp: c.clock.Now().UnixMilli(), Value: []byte("stray")}}, c.clock.Now())
	b.StampProducer(s.next, 0, 0)
	q := &msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: epoch, Sink: &strayed{s, n.life, to, s.next}}
	life := n.life
	s.in(s.travel(), func() {
		life.do(func() {
			if p, here := n.partition(to); here {
				if err := p.Post(q); err != nil {
					q.Refuse(err)
				}
			}
		})
	})
}

// strayed receives the answer to a stray.
type strayed struct {
	*strays
	life     *life
	to       msg.TopicPartition
	producer int64
}

// Appended implements msg.AppendSink.
func (s *strayed) Appended(a *msg.Append) {
	base, err := a.Base, a.Err
	s.in(s.travel(), func() {
		switch k := &s.cluster.checks; {
		case s.life.dead:
		case err != nil:
			k.refused.answered(s.to, s.producer, err)
		default:
			k.acknowledged.has(ack{s.to, s.producer, 0, 1, base})
		}
	})
}
