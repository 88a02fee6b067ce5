package brokersim

import (
	"hash/crc32"
	"maps"

	"github.com/troupe/troupe/wal"
)

// logsMatch checks that entries with the same index and term are equal in all logs of a partition (raft's log matching
// property).
type logsMatch struct {
	cluster *Cluster
	entries map[entryAt]uint32
}

type entryAt struct {
	log         string
	index, term uint64
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (k *logsMatch) wrote(log string, index uint64, f wal.Frame) {
	at, sum := entryAt{log, index, f.Term()}, crc32.Checksum(f, castagnoli)
	before, known := k.entries[at]
	if !known {
		k.cluster.checks.votes.wrote(log, f)
	}
	if known && before != sum {
		k.cluster.violated("logs match", "entry %d of term %d of %s is one thing in one log, and another in the next", index, f.Term(), log)
	}
	k.entries[at] = sum
}

// resumed forgets what a crash has taken from the log of an only replica before its first sync. It continues in the same term, as nobody
// has seen these entries.
func (k *logsMatch) resumed(log string, last, term uint64) {
	maps.DeleteFunc(k.entries, func(at entryAt, _ uint32) bool { return at.log == log && at.term == term && at.index > last })
}
