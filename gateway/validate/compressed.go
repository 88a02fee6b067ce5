package validate

import (
	"math"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// A compressed batch is stored as it was sent, but it is validated first: a batch that no consumer can read would
// stop all of them. It is decompressed once, which yields everything that the topic's rules need to know about its
// records. Topics with validate.compressed.records=false skip that.

// checkers holds the decoders.
var checkers = sync.Pool{New: func() any { return new(record.Checker) }}

// check checks the records of a batch.
func (q *Request) check(b record.Batch) (record.Contents, *Refusal) {
	if bad := q.checkDecompressed(); bad != nil {
		return record.Contents{}, bad
	}
	k := checkers.Get().(*record.Checker)
	defer checkers.Put(k)
	found, err := k.Check(b, q.reserveScratch)
	if err != nil {
		q.decompressed += b.MaxUncompressedSize() // it is not known where the check ended
		return found, RefuseError(err)
	}
	q.decompressed += found.Size
	return found, nil
}

// admitCompressed is the part of Admit for a compressed batch.
func (q *Request) admitCompressed(b record.Batch, config *msg.TopicConfig, now time.Time) (record.Batch, *Refusal) {
	found, bad := q.check(b)
	if bad != nil {
		return nil, bad
	}
	if found.Conditional && ignoresConditions(config) {
		return nil, noConditions()
	}
	b.PutMaxTimestamp(found.MaxTimestamp)
	if config.Compact && found.Keyless {
		if bad := q.checkKeys(b); bad != nil {
			return nil, bad
		}
	}
	earliest, latest := rules.TimeBounds(config, now)
	if earliest > math.MinInt64 && found.MinTimestamp < earliest || found.MaxTimestamp > latest {
		if bad := q.checkTimestamps(b, earliest, latest); bad != nil {
			return nil, bad
		}
	}
	if size := record.HeaderSize + found.Size; config.Compression == record.None && size > config.MaxMessageBytes {
		return nil, tooLarge(size, config)
	}
	if found.Misnumbered {
		b, bad = q.rewrite(b, found.Size, math.MaxInt, func(k *record.Packer) (record.Batch, error) { return k.Renumber(b) })
		if bad != nil {
			return nil, bad
		}
	}
	return q.pack(b, found.Size, config)
}
