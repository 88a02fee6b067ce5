package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// keepPlaced marks partitions whose nodes a client has named, so that the balancer leaves them there. The mark is not charged to the
// request, whose limits are Kafka's. It is much shorter than what it marks.
func (r *round) keepPlaced(topic string, first, count int) {
	t, _ := r.image().Topic(topic)
	if countManual(t.Partitions[first:first+count]) == count {
		return
	}
	records, bytes := r.recordsLeft, r.bytesLeft
	r.must(metadata.PartitionsPlaced{Topic: t.ID, First: int32(first), Count: int32(count), Manual: true})
	r.recordsLeft, r.bytesLeft = records, bytes
}

// releasePartitions decides ReleasePartitions.
func (r *round) releasePartitions(q *msg.ReleasePartitions) {
	t, ok := r.image().Topic(q.Topic)
	if !ok {
		r.refuse(q, unknownTopic(q.Topic))
		return
	}
	first, count := q.Partition, int32(1)
	if q.Partition == -1 {
		first, count = 0, int32(len(t.Partitions))
	}
	if !t.Has(first) {
		r.refuse(q, msg.Errorf(kerr.UnknownTopicOrPartition, "releasing partition %d of topic %s: it does not exist", first, t.Name))
		return
	}
	q.Released = countManual(t.Partitions[first : first+count])
	if q.Released > 0 {
		r.grant(q, metadata.PartitionsPlaced{Topic: t.ID, First: first, Count: count})
	}
}
