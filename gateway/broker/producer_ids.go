package broker

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// TakeProducerID calls f with a producer id that was never used before, either at once or when the controller has
// allocated more ids to this node.
func (b *Broker) TakeProducerID(f func(int64, error)) { b.producerIDs.take(&b.o, f) }

// producerIDs assigns ids from blocks that the controller reserves for this node. It requests the next block when the
// current one is nearly used up.
type producerIDs struct {
	mu         sync.Mutex
	blocks     []idBlock // the first is in use; none is empty
	requesting bool
	waiting    []func(int64, error)
}

// idBlock holds the unused ids of a block, from next up to, but not including, end.
type idBlock struct{ next, end int64 }

// allocationTimeout bounds how long the controller may take to allocate a block.
const allocationTimeout = 5 * time.Second

// take calls f with an id, at once or when the controller has answered.
func (p *producerIDs) take(o *Options, f func(int64, error)) {
	p.mu.Lock()
	var id int64 = -1
	if len(p.blocks) > 0 {
		id = p.pop()
	} else {
		p.waiting = append(p.waiting, f)
	}
	request := !p.requesting && p.isLow()
	p.requesting = p.requesting || request
	p.mu.Unlock()
	if id >= 0 {
		f(id, nil)
	}
	if request {
		p.allocate(o)
	}
}

func (p *producerIDs) pop() int64 {
	b := &p.blocks[0]
	id := b.next
	if b.next++; b.next == b.end {
		p.blocks = p.blocks[1:]
	}
	return id
}

// minFreeIDs is the number of remaining ids below which the next block is requested.
const minFreeIDs = 100

func (p *producerIDs) isLow() bool {
	return len(p.blocks) == 0 || len(p.blocks) == 1 && p.blocks[0].end-p.blocks[0].next < minFreeIDs
}

func (p *producerIDs) allocate(o *Options) {
	build := func() *msg.AllocateProducerIDs { return &msg.AllocateProducerIDs{Node: o.Node} }
	admin.Decide(o.Admin, allocationTimeout, build, func(q *msg.AllocateProducerIDs, err error) {
		if err != nil {
			p.addBlock(idBlock{}, err)
			return
		}
		p.addBlock(idBlock{q.First, q.First + q.Count}, nil)
	})
}

// addBlock adds the block from the controller's answer, and serves the waiting callers.
func (p *producerIDs) addBlock(b idBlock, err error) {
	p.mu.Lock()
	p.requesting = false
	if b.next < b.end {
		p.blocks = append(p.blocks, b)
	}
	waiting := p.waiting
	ids := make([]int64, 0, len(waiting))
	for err == nil && len(ids) < len(waiting) && len(p.blocks) > 0 {
		ids = append(ids, p.pop())
	}
	p.waiting = nil
	p.mu.Unlock()
	for i, f := range waiting {
		if i < len(ids) {
			f(ids[i], nil)
		} else {
			f(-1, kerr.CoordinatorLoadInProgress)
		}
	}
}
