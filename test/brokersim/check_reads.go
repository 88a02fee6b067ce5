package brokersim

import (
	"hash/crc32"
	"sort"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// reads checks that a client reads only committed records, and none of a later epoch than that of the leader that the
// client knows: it would continue at an offset where that leader's log may have ended differently.
type reads struct {
	cluster *Cluster
	// early are records that were read before any replica was seen to show them. That they are committed is checked at
	// the end.
	early []earlyRead
}

type earlyRead struct {
	id   msg.TopicPartition
	base int64
	sum  uint32
}

func (k *reads) got(by *tail, b record.Batch) {
	if b.LeaderEpoch() > by.epoch {
		k.cluster.violated("fenced", "partition %s: a fetch at offset %d for the leader of epoch %d got what was written in epoch %d",
			by.id, by.offset, by.epoch, b.LeaderEpoch())
	}
	read := earlyRead{by.id, b.BaseOffset(), crc32.Checksum(b, castagnoli)}
	if read.base >= k.cluster.checks.committed.log(by.id).next {
		k.early = append(k.early, read)
		return
	}
	k.holds(read)
}

// all checks the early reads, at the end of the run.
func (k *reads) all() {
	for _, r := range k.early {
		k.holds(r)
	}
}

func (k *reads) holds(r earlyRead) {
	log := k.cluster.checks.committed.log(r.id).batches
	i := sort.Search(len(log), func(i int) bool { return log[i].base >= r.base })
	if i == len(log) || log[i].base != r.base || log[i].sum != r.sum {
		k.cluster.violated("reads", "partition %s: a client has read something at offset %d that is not committed there", r.id, r.base)
	}
}
