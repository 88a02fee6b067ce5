package fetch

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// Record is a record that was read.
type Record struct {
	record.Record
	Topic     string
	Partition int32
	// InPlace means that the record's bytes are those of its batch, which is not compressed.
	InPlace bool
}

// Size returns the bytes of the key, the value and the headers.
func (r *Record) Size() int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 1 + len(h.Key) + len(h.Value) // an empty one counts, too
	}
	return size
}

// Records passes records to visit until that returns false. A record is only valid during the call, and must be copied to be kept.
type Records func(visit func(*Record) bool) error

// ErrWaitedForMemory means that the context of a request has ended while it waited for the budget.
var ErrWaitedForMemory = msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for memory: try again")

// errExpansionLimit ends a visit at a batch that needs more memory than its caller allows.
var errExpansionLimit = errors.New("the batch expands to more than the limit")

// Batches are adjacent whole batches of a partition.
type Batches struct {
	Topic     string
	Partition int32
	Bytes     []byte
}

// Visit passes on the records from an offset on, until f returns false. It reports whether f wants more. What a batch expands to, at
// most limit bytes, is part of the reservation in ctx while it is read, and Visit waits for that.
func (bs Batches) Visit(ctx context.Context, from int64, limit int, f func(*Record) bool) (more bool, err error) {
	reserved, held, work := budget.FromContext(ctx), 0, turn{left: firstTurnBytes}
	defer func() { giveBack(reserved, held) }()
	reserve := func(total int) error {
		switch {
		case total <= held:
		case total > limit:
			return errExpansionLimit
		case !reserved.Grow(ctx.Done(), total-held):
			return ErrWaitedForMemory
		}
		held = max(held, total)
		return nil
	}
	wanted := func(offset int64, size int) bool {
		if offset < from {
			work.add(size)
		}
		return offset >= from || ctx.Err() != nil // the loop below notices the end
	}
	next := Record{Topic: bs.Topic, Partition: bs.Partition} // one for all, as there can be millions
	for rest := bs.Bytes; len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err != nil {
			return false, fmt.Errorf("reading partition %d of %s at offset %d: %w", bs.Partition, bs.Topic, from, err)
		}
		next.InPlace = b.Compression() == record.None
		if !next.InPlace {
			work.add(decoderWork)
		}
		for one, err := range b.RecordsIf(reserve, wanted) {
			select {
			case <-ctx.Done():
				err = ctx.Err()
			default:
			}
			if err != nil {
				return false, fmt.Errorf("reading partition %d of %s at offset %d: %w", bs.Partition, bs.Topic, b.BaseOffset(), err)
			}
			next.Record = one
			work.add(recordWork + next.Size())
			if !f(&next) {
				return false, nil
			}
			next.Record = record.Record{} // a large one must not outlive its reservation
		}
	}
	return true, nil
}

// giveBack shrinks a reservation by n, as far as it holds that.
func giveBack(r *budget.Reservation, n int) {
	if n > 0 {
		r.Shrink(max(0, r.Held()-n))
	}
}
