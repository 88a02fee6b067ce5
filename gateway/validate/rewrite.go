package validate

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// packers holds encoders for topics with a compression.type of their own.
var packers = sync.Pool{New: func() any { return new(record.Packer) }}

// pack compresses a batch with the topic's compression.type, if it has one, and checks the size against the limits
// for stored batches. Uncompressed, the records have at most size bytes.
func (q *Request) pack(b record.Batch, size int, config *msg.TopicConfig) (record.Batch, *Refusal) {
	if recompresses(b, config) {
		level := 0
		switch config.Compression {
		case record.Gzip:
			level = config.GzipLevel
		case record.Lz4:
			level = config.Lz4Level
		case record.Zstd:
			level = config.ZstdLevel
		}
		var bad *Refusal
		b, bad = q.rewrite(b, size, config.MaxMessageBytes, func(k *record.Packer) (record.Batch, error) {
			return k.Recompress(b, config.Compression, level)
		})
		if bad != nil {
			return nil, bad
		}
	}
	if int64(len(b)) > config.SegmentBytes {
		return nil, Refuse(kerr.RecordListTooLarge, fmt.Sprintf("a record batch of %d bytes, where segment.bytes is %d", len(b),
			config.SegmentBytes))
	}
	return b, nil
}

func recompresses(b record.Batch, config *msg.TopicConfig) bool {
	return config.Compression != record.Producer && config.Compression != b.Compression()
}

// rewrite builds a batch anew, with at most limit bytes. Uncompressed, its records have at most size bytes.
func (q *Request) rewrite(b record.Batch, size, limit int, build func(*record.Packer) (record.Batch, error)) (record.Batch, *Refusal) {
	if bad := q.checkDecompressed(); bad != nil {
		return nil, bad
	}
	k := packers.Get().(*record.Packer)
	defer packers.Put(k)
	k.Limit = max(1, min(limit, maxRewrittenBytes-q.rewritten))
	// The buffer begins with the size of b, and doubles.
	if err := q.reserveScratch(b.DecoderMemory() + len(b) + 3*min(size, k.Limit)); err != nil {
		return nil, RefuseError(err)
	}
	built, err := build(k)
	switch {
	case err == nil:
		q.rewritten += cap(built)
		return built, nil
	case !errors.Is(err, record.ErrPackerLimit):
		return nil, RefuseError(err)
	case k.Limit == limit:
		return nil, Refuse(kerr.MessageTooLarge, fmt.Sprintf(
			"with the topic's compression.type, the record batch has more than %d bytes (max.message.bytes)", limit))
	}
	return nil, Refuse(kerr.MessageTooLarge, fmt.Sprintf(
		"with their topics' compression.type, the request's batches have more than %d MiB: send fewer in one request",
		maxRewrittenBytes>>20))
}
