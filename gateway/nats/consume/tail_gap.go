package consume

import (
	"sync/atomic"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// gap is where a tail has begun to skip records of a partition, until the next record reports that. A message of its own would be taken for
// a record by subscribers that don't expect it. A gap is safe for concurrent use, since large batches are sent in the background.
type gap struct {
	// after is one more than the first skipped offset, or 0.
	after atomic.Int64
}

// open notes that the record at an offset is skipped. The earliest offset counts.
func (g *gap) open(offset int64) { g.after.CompareAndSwap(0, offset+1) }

// report returns the header field for the next record, or nil, and closes the gap.
func (g *gap) report() []byte {
	if g.after.Load() == 0 {
		return nil
	}
	return appendNumber(nil, protocol.MissingHeader, g.after.Swap(0)-1)
}
