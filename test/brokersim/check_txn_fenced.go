package brokersim

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// fence is an epoch of a producer id, and where the partitions' logs ended when its producer learnt of it.
type fence struct {
	epoch int16
	ends  map[msg.TopicPartition]int64
}

// initialised is called when InitProducerId was answered. From then on, nothing may be written with an older epoch.
func (k *transactions) initialised(producer int64, epoch int16) {
	f := fence{epoch, map[msg.TopicPartition]int64{}}
	for _, seen := range k.cluster.checks.seen {
		for id, v := range seen {
			f.ends[id] = max(f.ends[id], v.State().LogEnd)
		}
	}
	k.fences[producer] = append(k.fences[producer], f)
}

// fenced checks that a batch was not written by a producer whose successor had been answered.
func (k *transactions) fenced(id msg.TopicPartition, b record.Batch) {
	for _, f := range k.fences[b.ProducerID()] {
		if b.ProducerEpoch() < f.epoch && b.BaseOffset() >= f.ends[id] {
			k.cluster.violated("fenced producer",
				"partition %s: producer %d has written offset %d in epoch %d, after epoch %d was given out",
				id, b.ProducerID(), b.BaseOffset(), b.ProducerEpoch(), f.epoch)
			return
		}
	}
}
