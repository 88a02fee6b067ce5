package brokersim

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// committedReads checks that a client that reads with read_committed gets each committed record once and in order, and
// none that is part of an open or aborted transaction.
type committedReads struct {
	txns *transactions
	id   msg.TopicPartition
	// batches are the base offsets of what the client has read, next is the offset after it.
	batches []int64
	next    int64
}

// got is called with each answer to a fetch from an offset.
func (k *committedReads) got(id msg.TopicPartition, from int64, r *kmsg.FetchResponseTopicPartition) {
	readable := readCommitted(r, from)
	for _, b := range readable {
		k.batches = append(k.batches, b.BaseOffset())
		k.next = b.LastOffset() + 1
		k.txns.isEnded(id, b, r.HighWatermark)
	}
}

// readCommitted returns the batches of an answer that a client with read_committed passes to its application. As Kafka's
// clients do, it skips what the answer lists as aborted, up to the transaction's marker.
func readCommitted(r *kmsg.FetchResponseTopicPartition, from int64) (all []record.Batch) {
	listed := slices.SortedFunc(slices.Values(r.AbortedTransactions), func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	skipped := map[int64]bool{}
	for rest := r.RecordBatches; len(rest) > 0; {
		b, after, err := record.Next(rest)
		if err != nil {
			break // the last batch may be incomplete
		}
		rest = after
		for len(listed) > 0 && listed[0].FirstOffset <= b.LastOffset() {
			skipped[listed[0].ProducerID] = true
			listed = listed[1:]
		}
		if b.Control() {
			if m, err := b.Marker(); err == nil && !m.Commit {
				delete(skipped, b.ProducerID())
			}
			continue
		}
		if b.LastOffset() >= from && !(b.Transactional() && skipped[b.ProducerID()]) {
			all = append(all, b)
		}
	}
	return all
}

// isEnded checks that a client got no batch of an open transaction.
func (k *transactions) isEnded(id msg.TopicPartition, b record.Batch, highWatermark int64) {
	if k.cluster.checks.committed.log(id).next < highWatermark {
		return // no replica has shown everything yet
	}
	for _, o := range k.log(id).open {
		if slices.Contains(o.batches, b.BaseOffset()) {
			k.cluster.violated("read committed", "partition %s: a client got offset %d of a transaction that is open from offset %d on", id,
				b.BaseOffset(), o.first)
		}
	}
}

// all compares what the client has read with what it should have read, at the end of the run.
func (k *committedReads) all() {
	want := slices.DeleteFunc(slices.Sorted(slices.Values(k.txns.log(k.id).readable)), func(base int64) bool { return base >= k.next })
	for i := range max(len(want), len(k.batches)) {
		switch {
		case i == len(k.batches) || i < len(want) && want[i] < k.batches[i]:
			k.txns.cluster.violated("read committed", "partition %s: offset %d is committed, and a client did not get it", k.id, want[i])
		case i == len(want) || want[i] > k.batches[i]:
			k.txns.cluster.violated("read committed", "partition %s: a client got offset %d, which is aborted, or which it had before",
				k.id,
				k.batches[i])
		default:
			continue
		}
		return
	}
}
