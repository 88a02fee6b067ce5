package share

import (
	"github.com/troupe/troupe/wal/record"
)

// excerptBytes is how much of a large or compressed batch a partition keeps decoded.
const excerptBytes = 128 << 10

// excerpt has the records of a batch from one offset to before another. Without it, workers that take single records would have the
// whole batch decoded for each.
type excerpt struct {
	record.Batch
	from, to int64
	// of is the header of that batch. Its checksum tells it from a version that compaction has left.
	of [record.HeaderSize]byte
}

func (e *excerpt) covers(b record.Batch, offsets []int64) bool {
	return e.of == [record.HeaderSize]byte(b) && e.from <= offsets[0] && offsets[len(offsets)-1] < e.to
}

// trim returns a batch with only the records at some offsets, or else the whole one. It is never much larger than b.
func (a *actor) trim(p *partition, b record.Batch, offsets []int64) []byte {
	if e := a.excerptFor(p, b, offsets); e != nil {
		if trimmed, err := a.keepOnly(p, e, offsets); err == nil && len(trimmed) <= len(b) {
			return trimmed
		}
	}
	if trimmed, err := a.keepOnly(p, b, offsets); err == nil && len(trimmed) <= 2*len(b) {
		return trimmed
	}
	return b
}

// excerptFor returns a cheaper batch than b that has some of its offsets, or nil.
func (a *actor) excerptFor(p *partition, b record.Batch, offsets []int64) record.Batch {
	if p.tight || b.Compression() == record.None && len(b) <= excerptBytes {
		return nil
	}
	e := &p.cache.excerpt
	if !e.covers(b, offsets) {
		*e = excerpt{from: offsets[0], of: [record.HeaderSize]byte(b)}
		err := a.withFilter(p, b, func(filter *record.Filter) (err error) {
			e.Batch, e.to, err = filter.Excerpt(b, e.from, excerptBytes)
			return err
		})
		if err != nil || !e.covers(b, offsets) {
			return nil
		}
	}
	return e.Batch
}

func (a *actor) keepOnly(p *partition, b record.Batch, offsets []int64) (kept []byte, err error) {
	err = a.withFilter(p, b, func(filter *record.Filter) error {
		err := filter.Select(b, func(e record.Entry) bool {
			keeps := len(offsets) > 0 && offsets[0] == e.Offset
			if keeps {
				offsets = offsets[1:]
			}
			return keeps
		})
		if err == nil {
			kept, err = filter.AppendTo(nil, 0)
		}
		return err
	})
	return kept, err
}
