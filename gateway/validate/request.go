package validate

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// Limits for all batches of a request together. A request of 100 MiB could otherwise decompress to terabytes.
const (
	// maxDecompressedBytes bounds the time that the checks take.
	maxDecompressedBytes = 2 << 30
	// maxRewrittenBytes bounds the batches that are built anew, which stay in memory until they are appended.
	maxRewrittenBytes = 128 << 20
	// maxRefused is the maximum number of records that refusals name: a small compressed batch may hold very many.
	maxRefused = 10_000
)

// Memory is what a request has reserved for its batches.
type Memory interface {
	// Reserve changes it to that many bytes. It may block, and returns false if the client is gone.
	Reserve(bytes int) bool
}

// Request validates the batches of one request, and bounds what they expand to. The zero value reserves no memory.
type Request struct {
	Memory Memory

	decompressed, rewritten, refused int
	// scratch is the memory that is reserved only for the current batch.
	scratch int
}

// reserveScratch makes sure that the current batch has that much memory.
func (q *Request) reserveScratch(bytes int) error {
	if q.Memory == nil || bytes <= q.scratch {
		return nil
	}
	q.scratch = bytes
	if !q.Memory.Reserve(q.rewritten + bytes) {
		return msg.Errorf(kerr.RequestTimedOut, "the request was given up while it waited for memory")
	}
	return nil
}

// finishBatch returns the memory that only the current batch has needed, and counts the records that its refusal names.
func (q *Request) finishBatch(bad *Refusal) {
	if q.scratch > 0 {
		q.scratch = 0
		q.Memory.Reserve(q.rewritten)
	}
	if bad != nil {
		q.refused += len(bad.Records)
	}
}

// mayName returns how many invalid records the next refusal may name. It is at least one.
func (q *Request) mayName() int { return max(1, maxRefused-q.refused) }

// beginDecompressing reserves the memory for a decoder of b, unless the request has decompressed too much.
func (q *Request) beginDecompressing(b record.Batch) *Refusal {
	if bad := q.checkDecompressed(); bad != nil {
		return bad
	}
	if err := q.reserveScratch(b.DecoderMemory()); err != nil {
		return RefuseError(err)
	}
	return nil
}

func (q *Request) checkDecompressed() *Refusal {
	if q.decompressed < maxDecompressedBytes {
		return nil
	}
	return Refuse(kerr.MessageTooLarge, fmt.Sprintf(
		"the request's earlier batches decompress to more than %d MiB, or are invalid: send fewer in one request",
		maxDecompressedBytes>>20))
}
