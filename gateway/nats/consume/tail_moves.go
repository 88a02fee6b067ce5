package consume

import (
	"context"
	"sync"

	"github.com/troupe/troupe/actors/msg"
)

// A tail continues without a gap or a repeat when its leader changes on purpose, although leaders exchange no position. To send
// means to announce here, unless the leader sendsItself:
//
//   - A leader's tail begins at the last stable offset with which its leadership began.
//   - A leader transfers its leadership, or closes, only when its tail has sent all stable records (partitions/replica/tail.go).
//   - So the tails of a node that stops outlast its other readers. Starts covers the first records after the next start.

// TailPosition returns the offset below which the tail of a partition that this node leads has been sent, and false if it has no
// subscribers. It does not block.
func (c *Consumers) TailPosition(id msg.TopicPartition) (next int64, tailed bool) {
	topic, known := c.o.Image().TopicByID(id.Topic)
	p, here := c.o.Directory.Partition(id)
	if !known || !here || !c.isTailed(topic.Name) {
		return 0, false
	}
	r := c.localReader(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		r = c.lastTails[id]
	}
	if r == nil {
		return 0, false
	}
	r.checkTail(true, p.View().State()) // the next regular check may be too late
	return r.tailSent.Load(), true
}

// resumeTails replaces the stopped readers by ones that only continue their tails. These end with the actor system.
func (c *Consumers) resumeTails() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, old := range c.readers {
		p, here := c.o.Directory.Partition(id)
		if !here || !old.lastCheck.on || c.lastTails[id] != nil {
			continue
		}
		r := c.spawnReader(c.lastTails, old.at.Topic, &reader{id: id, lastCheck: tailCheck{highWatermark: old.tailSent.Load()}})
		if r != nil {
			r.checkTail(true, p.View().State())
		}
	}
}

// CloseTails closes the connection for tails. Call it after Close, once the partitions have stopped.
func (c *Consumers) CloseTails(ctx context.Context) { closeFlushed(ctx, c.tails) }

// Starts has the offsets at which tails begin in the partitions that a starting node leads before its Consumers are open, since these
// accept records earlier. The zero value is ready for use, and it is safe for concurrent use.
type Starts struct {
	mu      sync.Mutex
	offsets map[msg.TopicPartition]int64
	ended   bool
}

// LeadershipChanged takes the place of that of Consumers until they are open.
func (s *Starts) LeadershipChanged(node msg.NodeID, id msg.TopicPartition, state *msg.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, noted := s.offsets[id]
	switch {
	case !state.Leads(node):
		delete(s.offsets, id)
	case !noted && !state.Idle && !s.ended: // an idle partition is reported again before its next write
		if s.offsets == nil {
			s.offsets = map[msg.TopicPartition]int64{}
		}
		s.offsets[id] = state.LastStable
	}
}

// take removes the start of a partition and returns it, or otherwise if there is none.
func (s *Starts) take(id msg.TopicPartition, otherwise int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	start, noted := s.offsets[id]
	if !noted {
		return otherwise
	}
	delete(s.offsets, id)
	return start
}

// End forgets the starts that are left, which a later leadership must not use, and notes no more.
func (s *Starts) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offsets, s.ended = nil, true
}
