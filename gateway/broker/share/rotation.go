package share

import (
	"hash/fnv"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// keptRotations bounds the memory of rotations. Beyond it all begin anew, each at another partition.
	keptRotations = 10_000
	// longestHedgeDelay is how long a Take waits for a node that has been slow.
	longestHedgeDelay = time.Second
)

// rotations has a rotation for each group and list of topics that workers of this node read. If they shared one, the takes of a group
// could fall in step with those of another, and always begin at the same node.
type rotations struct {
	mu  sync.Mutex
	all map[uint64]*rotation
}

// rotation decides in which order Takes ask the nodes. It goes round the partitions, so a node has as many turns as it leads partitions.
type rotation struct {
	mu sync.Mutex
	// next is the index of a partition among those of all topics.
	next int
	// latency has how long each node's last response with records took, if the request had no wait.
	latency map[msg.NodeID]time.Duration
	// owed has the nodes whose records were returned. One Take may then overdraw its quota for them, or the nearer nodes would always use
	// that up first. If all Takes could, many at once would overdraw it by far.
	owed map[msg.NodeID]bool
}

// find returns the rotation of a Take. A new one begins at the index first.
func (rs *rotations) find(q *Take, first int) *rotation {
	h := fnv.New64a()
	h.Write([]byte(q.Group))
	for _, topic := range q.Topics {
		h.Write([]byte("\x00" + topic))
	}
	key := h.Sum64()
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.all[key] == nil {
		if rs.all == nil || len(rs.all) >= keptRotations {
			rs.all = map[uint64]*rotation{}
		}
		rs.all[key] = &rotation{next: first, latency: map[msg.NodeID]time.Duration{}, owed: map[msg.NodeID]bool{}}
	}
	return rs.all[key]
}

// advance moves past the next partition for which candidate returns a node. It returns that node, or msg.NoNode, and how long to wait for
// it before the next one is asked too. With a fixed delay, the records of a distant node would always come too late, and be returned.
func (r *rotation) advance(partitions int, candidate func(index int) msg.NodeID) (msg.NodeID, time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for range partitions {
		index := r.next % partitions
		r.next = index + 1
		if node := candidate(index); node != msg.NoNode {
			return node, min(max(2*r.latency[node], hedgeDelay), longestHedgeDelay)
		}
	}
	return msg.NoNode, hedgeDelay
}

func (r *rotation) noteLatency(node msg.NodeID, latency time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latency[node] = latency
}

// swapOwed sets whether a node is owed a turn, and returns whether it was.
func (r *rotation) swapOwed(node msg.NodeID, owed bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.owed[node]
	r.owed[node] = owed
	return was
}
