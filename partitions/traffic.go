package partitions

import (
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// Traffic is what was appended to the leaders of a topic's partitions on this node, and consumed from any of its replicas here.
// Replication is not included, so the traffic of all nodes adds up to that of the clients. Bytes are those of stored record batches.
// Rejected is what CountRejected was told.
type Traffic struct{ BytesIn, RecordsIn, BytesOut, RecordsOut, Rejected int64 }

// trafficCounter counts for one partition. It outlives the partition's actor until its counts are taken.
type trafficCounter struct {
	id                                              msg.TopicPartition
	bytesIn, recordsIn, bytesOut, recordsOut, keyed atomic.Int64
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

	// taking guards what was collected and is not taken yet. keep counts keptTakes down.
	taking     sync.Mutex
	topics     map[msg.TopicID]Traffic
	partitions []msg.PartitionTraffic
	keep       int
}

func (c *trafficCounter) countAppended(frames []wal.Frame) {
	for _, f := range frames {
		if records := f.NextOffset() - f.BaseOffset(); records > 0 {
			c.recordsIn.Add(records)
			c.bytesIn.Add(int64(len(f.Payload())))
			c.totalIn.Add(int64(len(f.Payload())))
			if record.Batch(f.Payload()).BeginsWithKey() {
				c.keyed.Add(records)
			}
			c.list()
		}
	}
}

// CountConsumed implements msg.ConsumedCounter.
func (c *trafficCounter) CountConsumed(bytes, records int) {
	c.recordsOut.Add(int64(records))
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

// collect empties the active counters into the sums by topic, and returns what they had. The caller holds taking.
func (a *activeCounters) collect() []msg.PartitionTraffic {
	a.mu.Lock()
	active := a.list
	a.list = nil
	a.mu.Unlock()
	all := make([]msg.PartitionTraffic, len(active))
	for i, c := range active {
		c.listed.Store(false) // first, so that what is counted from now on is either taken below or listed again
		t := msg.PartitionTraffic{ID: c.id, BytesIn: c.bytesIn.Swap(0), RecordsIn: c.recordsIn.Swap(0), BytesOut: c.bytesOut.Swap(0),
			RecordsOut: c.recordsOut.Swap(0), Keyed: c.keyed.Swap(0)}
		all[i] = t
		a.addToTopic(c.id.Topic, Traffic{BytesIn: t.BytesIn, RecordsIn: t.RecordsIn, BytesOut: t.BytesOut, RecordsOut: t.RecordsOut})
	}
	return all
}

func (a *activeCounters) addToTopic(id msg.TopicID, t Traffic) {
	if a.topics == nil {
		a.topics = map[msg.TopicID]Traffic{}
	}
	sum := a.topics[id]
	sum.BytesIn += t.BytesIn
	sum.RecordsIn += t.RecordsIn
	sum.BytesOut += t.BytesOut
	sum.RecordsOut += t.RecordsOut
	sum.Rejected += t.Rejected
	a.topics[id] = sum
}

// TakeTraffic returns the traffic since its last call, for each topic that had any.
func (h *Host) TakeTraffic() map[msg.TopicID]Traffic {
	a := &h.traffic
	a.taking.Lock()
	defer a.taking.Unlock()
	collected := a.collect()
	if a.keep > 0 {
		a.keep--
		a.partitions = append(a.partitions, collected...)
	} else {
		a.partitions = nil
	}
	topics := a.topics
	a.topics = map[msg.TopicID]Traffic{}
	return topics
}

// keptTakes is for how many calls of TakeTraffic the partitions' traffic is kept, in case TakePartitionTraffic is called again.
const keptTakes = 16

// TakePartitionTraffic returns the traffic since its last call, if that was recent. A partition may be listed more than once. It takes
// nothing away from TakeTraffic.
func (h *Host) TakePartitionTraffic() []msg.PartitionTraffic {
	a := &h.traffic
	a.taking.Lock()
	defer a.taking.Unlock()
	all := append(a.collect(), a.partitions...)
	a.partitions, a.keep = nil, keptTakes
	return all
}

// CountRejected counts writes to a topic that have failed for clients of this node, which need not have a replica.
func (h *Host) CountRejected(topic msg.TopicID, writes int) {
	h.traffic.taking.Lock()
	defer h.traffic.taking.Unlock()
	h.traffic.addToTopic(topic, Traffic{Rejected: int64(writes)})
}

// countAppended counts the frames that a leader is about to append.
func (r *replicaActor) countAppended(frames []wal.Frame) {
	if r.core.Elected() {
		r.emptyView.traffic.countAppended(frames)
	}
}
