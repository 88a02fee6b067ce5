package planner

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A partition's traffic is the median of its last samples, so a burst of less than five minutes counts for nothing.
const (
	sampleInterval = time.Minute
	samples        = 11
)

// Meter turns the reports of nodes into the loads of partitions. The zero value is ready.
type Meter struct {
	// sampled are the reports of the last sample.
	sampled   map[msg.NodeID]msg.NodeLoad
	sampledAt time.Time
	// rates has the partitions with traffic in one of the samples.
	rates map[msg.TopicPartition]*rates
}

// rates are bytes per second, the latest first.
type rates struct{ in, out [samples]float32 }

// Measure returns the loads, given the last report of each node, and the nodes that have just made theirs. It keeps the reports.
func (m *Meter) Measure(now time.Time, topics []*metadata.Topic, reports map[msg.NodeID]msg.NodeLoad,
	answered map[msg.NodeID]bool) map[msg.TopicPartition]Load {
	switch age := now.Sub(m.sampledAt); {
	case m.rates == nil || age < 0 || age > samples*sampleInterval:
		*m = Meter{reports, now, map[msg.TopicPartition]*rates{}}
	case age >= sampleInterval:
		m.sample(reports, age)
		m.sampled, m.sampledAt = reports, now
	}
	loads := sizes(topics, reports, answered)
	for id, r := range m.rates {
		loads[id] = Load{Size: loads[id].Size, Uploaded: loads[id].Uploaded, In: median(r.in), Out: median(r.out)}
	}
	return loads
}

// sizes goes by an old report only if no replica of a partition has a new one. Retention may have shrunk it since a node went down.
func sizes(topics []*metadata.Topic, reports map[msg.NodeID]msg.NodeLoad, answered map[msg.NodeID]bool) map[msg.TopicPartition]Load {
	loads, old := map[msg.TopicPartition]Load{}, map[msg.TopicPartition]Load{}
	for node, report := range reports {
		into := old
		if answered[node] {
			into = loads
		}
		for _, r := range report.Replicas {
			into[r.ID()] = into[r.ID()].atLeast(Load{Size: float64(r.Size), Uploaded: float64(r.Uploaded)})
		}
	}
	for _, t := range topics {
		for i := range t.Partitions {
			id, replicas := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}, t.Partitions[i].Replicas
			current := slices.IndexFunc(replicas, func(r metadata.Replica) bool { return answered[r.Node] })
			if l, listed := old[id]; listed && current < 0 {
				loads[id] = loads[id].atLeast(l)
			}
			size := reports[replicas[max(current, 0)].Node].OthersSize
			if _, listed := loads[id]; !listed && size > 0 {
				loads[id] = Load{Size: float64(size)}
			}
		}
	}
	return loads
}

// atLeast combines the sizes of two replicas. The largest counts, since a new replica is still growing.
func (l Load) atLeast(o Load) Load {
	size := max(l.Size, o.Size)
	return Load{Size: size, Uploaded: size - max(l.copied(), o.copied())}
}

// sample adds up what all nodes have counted since the last sample, so a partition keeps its traffic when its leader changes.
func (m *Meter) sample(reports map[msg.NodeID]msg.NodeLoad, elapsed time.Duration) {
	counted := map[msg.TopicPartition][2]int64{}
	for node, report := range reports {
		before := map[msg.TopicPartition]msg.ReplicaLoad{}
		for _, r := range m.sampled[node].Replicas {
			before[r.ID()] = r
		}
		for _, r := range report.Replicas {
			// Counters begin again when a log is opened.
			if b, ok := before[r.ID()]; ok && (r.In > b.In || r.Out > b.Out) {
				sum := counted[r.ID()]
				counted[r.ID()] = [2]int64{sum[0] + max(0, r.In-b.In), sum[1] + max(0, r.Out-b.Out)}
			}
		}
	}
	for id := range counted {
		if m.rates[id] == nil {
			m.rates[id] = &rates{}
		}
	}
	for id, r := range m.rates {
		for i, history := range [][]float32{r.in[:], r.out[:]} {
			copy(history[1:], history)
			history[0] = float32(float64(counted[id][i]) / elapsed.Seconds())
		}
		if *r == (rates{}) {
			delete(m.rates, id)
		}
	}
}

// median is a whole number, as all loads are, so that their sums are exact.
func median(history [samples]float32) float64 {
	slices.Sort(history[:])
	return float64(int64(history[samples/2]))
}
