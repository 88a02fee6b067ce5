package partitions

import (
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// Traffic is what was appended to the leaders of a topic's partitions on this node, and consumed from any of its replicas here.
// Replication is not included, so the traffic of all nodes adds up to that of the clients. Bytes are those of stored record batches.
type Traffic struct{ BytesIn, RecordsIn, BytesOut, RecordsOut, Rejected int64 }

// trafficCounter counts for one partition. It outlives the partition's actor until its counts are taken.
type trafficCounter struct {
	topic                        msg.TopicID
	bytesIn, recordsIn, bytesOut atomic.Int64
	// totalIn and totalOut are bytes that are never taken (load.go).
	totalIn, totalOut atomic.Int64
	// listed is true while the counter is in active.
	listed atomic.Bool
	active *activeCounters
}

// activeCounters lists the counters that are not zero, so that taking them costs nothing for quiet partitions.
type activeCounters struct {
	mu   sync.Mutex
	list []*trafficCounter
}

func (c *trafficCounter) countAppended(frames []wal.Frame) {
	for _, f := range frames {
		if records := f.NextOffset() - f.BaseOffset(); records > 0 {
			c.recordsIn.Add(records)
			c.bytesIn.Add(int64(len(f.Payload())))
			c.totalIn.Add(int64(len(f.Payload())))
			c.list()
		}
	}
}

// CountConsumed implements msg.ConsumedCounter.
func (c *trafficCounter) CountConsumed(bytes int) {
	c.bytesOut.Add(int64(bytes))
	c.totalOut.Add(int64(bytes))
	c.list()
}

func (c *trafficCounter) list() {
	if c.listed.Load() || c.listed.Swap(true) {
		return
	}
	c.active.mu.Lock()
	defer c.active.mu.Unlock()
	c.active.list = append(c.active.list, c)
}

// TakeTraffic returns the traffic since its last call, for each topic that had any.
func (h *Host) TakeTraffic() map[msg.TopicID]Traffic {
	h.traffic.mu.Lock()
	active := h.traffic.list
	h.traffic.list = nil
	h.traffic.mu.Unlock()
	topics := map[msg.TopicID]Traffic{}
	for _, c := range active {
		c.listed.Store(false) // first, so that what is counted from now on is either taken below or listed again
		sum := topics[c.topic]
		sum.BytesIn += c.bytesIn.Swap(0)
		sum.RecordsIn += c.recordsIn.Swap(0)
		sum.BytesOut += c.bytesOut.Swap(0)
		topics[c.topic] = sum
	}
	return topics
}

// countAppended counts the frames that a leader is about to append.
func (r *replicaActor) countAppended(frames []wal.Frame) {
	if r.core.Elected() {
		r.emptyView.traffic.countAppended(frames)
	}
}
