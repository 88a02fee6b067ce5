package brokersim

import (
	"hash/crc32"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// committed checks that all replicas show the same committed records at the same offsets, without gaps and forever, and
// that each producer's sequences appear there once and in order. Sequences begin again with a newer epoch of a
// producer, which franz-go requests after errors that it can't interpret.
//
// In compacted topics, batches and their records may disappear. Those that remain must have the same offsets and producers.
type committed struct {
	cluster   *Cluster
	compacted map[msg.TopicID]bool
	logs      map[msg.TopicPartition]*agreed
	at        map[replicaOf]*cursor
}

// agreed is the committed log of a partition, as the first replica that showed each part of it has shown it.
type agreed struct {
	batches   []shownBatch
	next      int64           // offset
	sequences map[int64]int32 // the producers' next sequences
	epochs    map[int64]int16 // of the producers; a new epoch begins with new sequences
}

type shownBatch struct {
	base        int64
	count       int32 // of offsets
	sum         uint32
	time        int64 // the greatest timestamp
	leaderEpoch int32
	// producer is the id of the producer that wrote the records.
	producer int64
	epoch    int16
	sequence int32
}

func (b shownBatch) end() int64 { return b.base + int64(b.count) }

// cursor is how far a replica was compared: the number of batches, and the offset after them.
type cursor struct {
	batch  int
	offset int64
}

const comparedAtOnce = 256 << 10

// saw compares what a view shows beyond the replica's previous views.
func (k *committed) saw(at replicaOf, v msg.View) {
	if v.State().Idle {
		return // reading would open the log
	}
	cur := k.at[at]
	if cur == nil {
		cur = &cursor{}
		k.at[at] = cur
	}
	cur.skip(k.log(at.id), v.State().LogStart)
	if tier := v.State().Tier; tier != nil {
		cur.skip(k.log(at.id), tier.LocalStart) // history checks the rest
	}
	for cur.offset < v.State().HighWatermark && k.cluster.broken == nil {
		got, err := v.Read(msg.ReadRequest{Offset: max(cur.offset, v.State().LogStart), MaxBytes: comparedAtOnce, AtLeastOne: true})
		if err != nil {
			return // a leader whose lease has expired; a later view shows the rest
		}
		if got.Bytes == 0 {
			k.cluster.violated("committed", "node %d: partition %s: nothing is at offset %d, below the high watermark %d", at.node, at.id,
				cur.offset, v.State().HighWatermark)
		}
		for _, chunk := range got.Chunks {
			for rest := chunk; len(rest) > 0 && k.cluster.broken == nil; {
				var b record.Batch
				if b, rest, err = record.Next(rest); err != nil {
					k.cluster.violated("committed", "node %d: partition %s: offset %d: %v", at.node, at.id, cur.offset, err)
					break
				}
				k.compare(at, cur, b)
			}
		}
		got.Release()
	}
}

// skip advances the cursor past what the replica has deleted.
func (cur *cursor) skip(log *agreed, start int64) {
	for cur.batch < len(log.batches) && log.batches[cur.batch].end() <= start {
		cur.offset = log.batches[cur.batch].end()
		cur.batch++
	}
}

func (k *committed) compare(at replicaOf, cur *cursor, b record.Batch) {
	log := k.log(at.id)
	if k.compacted[at.id.Topic] {
		cur.skip(log, b.BaseOffset())
	}
	if b.BaseOffset() != cur.offset {
		k.cluster.violated("committed", "node %d: partition %s: offset %d follows %d", at.node, at.id, b.BaseOffset(), cur.offset-1)
		return
	}
	shown := shownBatch{b.BaseOffset(), int32(b.LastOffset() - b.BaseOffset() + 1), crc32.Checksum(b, castagnoli), b.MaxTimestamp(),
		b.LeaderEpoch(), b.ProducerID(), b.ProducerEpoch(), b.BaseSequence()}
	if k.compacted[at.id.Topic] {
		shown.sum, shown.time = 0, 0
	}
	if cur.batch == len(log.batches) {
		k.extend(at, log, shown)
		if at.id.Topic == k.cluster.offsets {
			k.cluster.wroteOffsets(b)
		}
		if k.cluster.txns != nil {
			k.cluster.txns.wrote(at.id, b)
		}
	} else if before := log.batches[cur.batch]; before != shown {
		k.cluster.violated("committed",
			"node %d: partition %s: offset %d holds sequence %d of producer %d, and sequence %d of producer %d was there, or in "+
				"another epoch",
			at.node, at.id, shown.base, shown.sequence, shown.producer, before.sequence, before.producer)
	}
	cur.batch++
	cur.offset = b.LastOffset() + 1
}

func (k *committed) extend(at replicaOf, log *agreed, b shownBatch) {
	if b.epoch > log.epochs[b.producer] {
		log.sequences[b.producer], log.epochs[b.producer] = 0, b.epoch
	}
	want, epoch := log.sequences[b.producer], log.epochs[b.producer]
	if b.sequence < 0 && b.epoch == epoch {
		want = b.sequence // markers, and the offsets of groups
	}
	if b.producer >= 0 && (b.sequence != want || b.epoch != epoch) {
		k.cluster.violated("committed",
			"node %d: partition %s: offset %d holds sequence %d of producer %d in epoch %d, and %d in epoch %d was next",
			at.node, at.id, b.base, b.sequence, b.producer, b.epoch, want, epoch)
	}
	k.cluster.checks.refused.saw(at.id, b.producer)
	log.batches = append(log.batches, b)
	log.next = b.end()
	if b.sequence >= 0 {
		log.sequences[b.producer] = b.sequence + b.count
	}
}

func (k *committed) log(id msg.TopicPartition) *agreed {
	log := k.logs[id]
	if log == nil {
		log = &agreed{sequences: map[int64]int32{}, epochs: map[int64]int16{}}
		k.logs[id] = log
	}
	return log
}

// reopened compares a replica from its start again, because it reads its log again.
func (k *committed) reopened(at replicaOf) { delete(k.at, at) }
