package replicatest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// Partition is the partition that tests use.
var Partition = msg.TopicPartition{Topic: msg.TopicID{1, 2, 3}, Partition: 0}

// TopicConfig is a configuration without retention.
func TopicConfig() *msg.TopicConfig {
	return &msg.TopicConfig{Delete: true, MinInsyncReplicas: 1, RetentionBytes: -1, RetentionTime: -1, AbsentReplicaWait: time.Hour}
}

// Batch makes a batch of count records of a producer, with a wrong notion of its offset.
func Batch(pid int64, epoch int16, seq int32, count int, ts int64) record.Batch {
	records := make([]record.Record, count)
	for i := range records {
		records[i] = record.Record{Timestamp: ts, Value: fmt.Appendf(nil, "%d/%d/%d", pid, epoch, int(seq)+i)}
	}
	b := record.Build(records, time.UnixMilli(ts))
	binary.BigEndian.PutUint64(b[43:], uint64(pid))
	binary.BigEndian.PutUint16(b[51:], uint16(epoch))
	binary.BigEndian.PutUint32(b[53:], uint32(seq))
	if pid < 0 {
		binary.BigEndian.PutUint16(b[51:], 0xffff)
		binary.BigEndian.PutUint32(b[53:], 0xffffffff)
	}
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// Frame makes a frame with one record.
func Frame(term uint64, offset, timestamp int64) wal.Frame {
	b := Batch(-1, 0, 0, 1, timestamp)
	b.Stamp(offset, int32(term))
	f := append(wal.NewFrame(len(b)), b...)
	f.Seal(wal.KindRecords, term, offset, 1, timestamp)
	return f
}

// Entry makes an entry of term 1 with one record, at the offset before its index.
func Entry(index uint64) *raftpb.Entry {
	return &raftpb.Entry{Term: new(uint64(1)), Index: new(index), Data: Frame(1, int64(index-1), 1)}
}
