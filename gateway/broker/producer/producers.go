package producer

import (
	"math"
	"sync"

	"github.com/troupe/troupe/actors/msg"
)

// producer is an idempotent producer, which appends one batch at a time.
type producer struct {
	id int64
	// next has the sequence number of the next record for each partition that it has written to.
	next map[msg.TopicPartition]int32
}

func (p *producer) advance(at msg.TopicPartition, records int) {
	p.next[at] = int32((int64(p.next[at]) + int64(records)) % (math.MaxInt32 + 1))
}

const (
	// maxProducers is how many idle producers are kept.
	maxProducers = 1000
	// maxProducerPartitions is how many partitions a producer is used for. Each of them remembers it.
	maxProducerPartitions = 1000
)

// producers are those that are idle. One whose last batch has an uncertain outcome does not return.
type producers struct {
	mu   sync.Mutex
	idle []*producer // the last one is used first, so that partitions see few of them
}

// take returns an idle producer, or nil.
func (all *producers) take() (p *producer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if n := len(all.idle); n > 0 {
		p, all.idle = all.idle[n-1], all.idle[:n-1]
	}
	return p
}

func (all *producers) put(p *producer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.idle) < maxProducers && len(p.next) < maxProducerPartitions {
		all.idle = append(all.idle, p)
	}
}
