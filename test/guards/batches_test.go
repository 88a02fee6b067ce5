//go:build e2e

package guards

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// bomb describes a compressed batch that expands to at most record.MaxDecompressed.
type bomb struct {
	codec record.Compression
	// A single record has either headers or a value that fills the batch. Otherwise there are as many without a value as fit.
	single bool
	// headers is the number of empty headers in each record.
	headers int
	// ahead is how far the timestamps are in the future. The node looks for the record at fault if it rejects them.
	ahead time.Duration
}

// storedBombs are valid batches, for the inputs that read them.
var storedBombs = map[string]bomb{
	"million headers": {codec: record.Gzip, single: true, headers: 1_000_000},
	"snappy value":    {codec: record.Snappy, single: true},
	"zstd value":      {codec: record.Zstd, single: true},
	"zstd records":    {codec: record.Zstd},
	"zstd headers":    {codec: record.Zstd, headers: record.MaxHeaders},
}

// bombs are the batches for the inputs that write.
var bombs = map[string]bomb{
	"gzip value":         {codec: record.Gzip, single: true},
	"lz4 value":          {codec: record.Lz4, single: true},
	"snappy value":       storedBombs["snappy value"],
	"zstd value":         storedBombs["zstd value"],
	"zstd records":       storedBombs["zstd records"],
	"zstd headers":       storedBombs["zstd headers"],
	"million headers":    storedBombs["million headers"],
	"future 50M headers": {codec: record.Gzip, single: true, headers: 50_000_000, ahead: 2 * time.Hour},
	"future value":       {codec: record.Gzip, single: true, ahead: 2 * time.Hour},
}

type scaledBomb struct {
	bomb
	size scale
}

// builtBombs saves the time of compressing them again.
var builtBombs = map[scaledBomb][]byte{}

func (b bomb) batch(size scale) []byte {
	const overhead = 32 // more than a record has beside its value and headers
	key := scaledBomb{b, size}
	if builtBombs[key] != nil {
		return builtBombs[key]
	}
	room, value, headers := size.of(record.MaxDecompressed), 0, size.of(b.headers)
	if b.single && headers == 0 {
		value = room - overhead
	}
	records, count := appendRecord(nil, 0, value, headers), 1
	for ; !b.single && len(records)+2*headers+overhead <= room; count++ {
		records = appendRecord(records, count, 0, headers)
	}
	builtBombs[key] = encodeBatch(b.codec, count, records, time.Now().Add(b.ahead))
	return builtBombs[key]
}

// largeBatches is the config with which a topic takes every bomb. Millions of records compress to tens of MiB.
const largeBatches = "max.message.bytes=104857600"

// store returns a topic that has the batch.
func (b bomb) store(t *testing.T, n *node, size scale) string {
	topic := fmt.Sprintf("stored-%s-%v-%d-%d", b.codec, b.single, b.headers, size.of(record.MaxDecompressed))
	if n.createTopic(t, topic, largeBatches) {
		if got := n.request(admin, produceRequest(topic, b.batch(size)), requestDeadline); got.verdict != succeeded {
			t.Fatalf("storing a batch in %s: got %v, want success", topic, got)
		}
	}
	return topic
}

// readInputs returns an input for each stored batch. read returns what reads it from a topic.
func readInputs(name string, read func(n *node, topic string) sender) []input {
	return sortedInputs(storedBombs, func(kind string, b bomb) input {
		return input{name: name + " " + kind, build: func(t *testing.T, n *node, size scale) sender { return read(n, b.store(t, n, size)) }}
	})
}

// appendRecord appends a record without a key. Its value is zeros, which JSON can only show escaped, and its headers are empty.
func appendRecord(to []byte, index, valueBytes, headers int) []byte {
	const null = -1
	var scratch [32]byte
	head := binary.AppendVarint(append(scratch[:0], 0, 0), int64(index))
	head = binary.AppendVarint(binary.AppendVarint(head, null), int64(valueBytes))
	count := binary.AppendVarint(head[len(head):], int64(headers))
	to = binary.AppendVarint(to, int64(len(head)+valueBytes+len(count)+2*headers))
	to = append(append(to, head...), make([]byte, valueBytes)...)
	return append(append(to, count...), make([]byte, 2*headers)...)
}

func encodeBatch(codec record.Compression, count int, records []byte, at time.Time) []byte {
	const lengthAt, lengthEnd, crcAt, crcEnd = 8, 12, 17, 21
	b := (&kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(codec), LastOffsetDelta: int32(count - 1), FirstTimestamp: at.UnixMilli(),
		MaxTimestamp: at.UnixMilli(), ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(count),
		Records: compress(codec, records),
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-lengthEnd))
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// compress uses the form of a codec whose decoder needs most memory: a single block, the largest blocks, the largest window.
// Its writers can't fail, as they write to memory.
func compress(codec record.Compression, data []byte) []byte {
	var out bytes.Buffer
	var w io.WriteCloser
	switch codec {
	case record.None:
		return data
	case record.Snappy:
		return snappy.Encode(nil, data)
	case record.Gzip:
		w = gzip.NewWriter(&out)
	case record.Lz4:
		w = lz4.NewWriter(&out) // blocks of 4 MiB
	case record.Zstd:
		w, _ = zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithWindowSize(1<<(bits.Len(uint(len(data)))-1)))
	}
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}
