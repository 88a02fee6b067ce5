package intake

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// Record is a record that was read.
type Record struct {
	record.Record
	Topic     string
	Partition int32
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

// run is a message with record batches.
type run struct {
	topic     string
	partition int32
	offset    int64 // of the first record that was asked for
	delivery  int64
	// size is that of all batches, and time the base timestamp of the first.
	size    int
	time    int64
	batches []byte
}

// answer collects the messages of a fetch or a pull, which ends with a status. They arrive on a goroutine that must not wait, so it
// keeps as many runs as there is memory for at once. The others are requested again.
type answer struct {
	runs []run
	// dropped is the first run that was not kept, without its batches, or nil.
	dropped *run
	// memory is reserved for the runs. credit is how many more bytes the request's own reservation covers.
	memory budget.Reservation
	credit int
	// continues means that the next message has more bytes of the last run.
	continues bool
	status    []byte
	failed    error
	size      int
}

// creditSlack covers the batches that were appended to a run before it is requested again, in bytes.
const creditSlack = 64 << 10

// starved reports whether there was no memory even for the first run.
func (a *answer) starved() bool { return len(a.runs) == 0 && a.dropped != nil }

// awaitCredit grows the request's reservation by what a starved answer needs, and returns that amount.
func (a *answer) awaitCredit(ctx context.Context) (int, error) {
	credit := a.dropped.size + creditSlack
	if !budget.FromContext(ctx).Grow(ctx.Done(), credit) {
		return 0, errNoMemory
	}
	return credit, nil
}

var errNoMemory = msg.Errorf(kerr.RequestTimedOut, "the request ended while it waited for memory: try again")

// giveBack shrinks the request's reservation by n.
func giveBack(ctx context.Context, n int) {
	if r := budget.FromContext(ctx); n > 0 {
		r.Shrink(r.Held() - n)
	}
}

// receive keeps a message, and reports whether it was the last one.
func (a *answer) receive(_ int, m *wire.Message) bool {
	r, continues, status := run{}, false, false
	for f := range wire.Fields(m.Header) {
		n, _ := strconv.ParseInt(string(f.Value), 10, 64)
		switch string(f.Name) {
		case protocol.StatusHeader:
			status = true
		case protocol.TopicHeader:
			r.topic = string(f.Value)
		case protocol.PartitionHeader:
			r.partition = int32(n)
		case protocol.OffsetHeader:
			r.offset = n
		case protocol.DeliveryHeader:
			r.delivery = n
		case protocol.ContinuesHeader:
			continues = true
		}
	}
	if status {
		a.status = bytes.Clone(m.Payload) // with its own error, if there is one
		return true
	}
	if a.failed = failure(m); a.failed != nil {
		return true
	}
	switch last := len(a.runs) - 1; {
	case a.dropped != nil:
	case a.continues:
		a.runs[last].batches = append(a.runs[last].batches, m.Payload...)
	default:
		a.begin(r, m.Payload, continues)
	}
	if a.dropped == nil {
		a.size += len(m.Header) + len(m.Payload)
	}
	a.continues = continues
	return false
}

// begin keeps the first message of a run, if there is memory for the whole run.
func (a *answer) begin(r run, first record.Batch, continues bool) {
	if r.size = len(first); r.size >= record.HeaderSize {
		if r.time = first.BaseTimestamp(); continues { // the rest of a large batch follows in many parts
			r.size = max(r.size, first.Size())
		}
	}
	if r.size <= a.credit {
		a.credit -= r.size
	} else if !a.memory.TryGrow(r.size) {
		a.dropped = &r
		return
	}
	r.batches = append(make([]byte, 0, r.size), first...)
	a.runs = append(a.runs, r)
}

// decode decodes the status, whose own error the caller has to check.
func (a *answer) decode(status any) error {
	if a.failed != nil {
		return a.failed
	}
	return json.Unmarshal(a.status, status)
}

// errExpansionLimit ends a visit at a batch that needs more memory than its caller allows.
var errExpansionLimit = errors.New("the batch expands to more than the limit")

// visit passes on the records of a run from an offset on, until f returns false. It reports whether f wants more. What a batch expands
// to, at most limit bytes, is part of the request's reservation while it is read.
func (r *run) visit(ctx context.Context, from int64, limit int, f func(*Record) bool) (more bool, err error) {
	held := 0
	defer func() { giveBack(ctx, held) }()
	reserve := func(total int) error {
		switch {
		case total <= held:
		case total > limit:
			return errExpansionLimit
		case !budget.FromContext(ctx).Grow(ctx.Done(), total-held):
			return errNoMemory
		}
		held = max(held, total)
		return nil
	}
	next := Record{Topic: r.topic, Partition: r.partition} // one for all, as there can be millions
	for rest := r.batches; len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err != nil {
			return false, fmt.Errorf("reading partition %d of %s at offset %d: %w", r.partition, r.topic, r.offset, err)
		}
		for one, err := range b.RecordsWithin(reserve) {
			select {
			case <-ctx.Done():
				err = ctx.Err()
			default:
			}
			if err != nil {
				return false, fmt.Errorf("reading partition %d of %s at offset %d: %w", r.partition, r.topic, b.BaseOffset(), err)
			}
			if next.Record = one; one.Offset >= from && !f(&next) {
				return false, nil
			}
			next.Record = record.Record{} // a large one must not outlive its reservation
		}
	}
	return true, nil
}
