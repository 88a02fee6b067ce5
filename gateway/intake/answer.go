package intake

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// run is a message with record batches.
type run struct {
	topic     string
	partition int32
	offset    int64 // of the first record that was asked for
	delivery  int64
	// size is that of all batches.
	size    int
	batches []byte
}

// answer collects the messages of a pull, which ends with a status. They arrive on a goroutine that must not wait, so it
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
}

// creditSlack covers the batches that were appended to a run before it is requested again, in bytes.
const creditSlack = 64 << 10

// starved reports whether there was no memory even for the first run.
func (a *answer) starved() bool { return len(a.runs) == 0 && a.dropped != nil }

// awaitCredit grows the request's reservation by what a starved answer needs, and returns that amount.
func (a *answer) awaitCredit(ctx context.Context) (int, error) {
	credit := a.dropped.size + creditSlack
	if !budget.FromContext(ctx).Grow(ctx.Done(), credit) {
		return 0, fetch.ErrWaitedForMemory
	}
	return credit, nil
}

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
	a.continues = continues
	return false
}

// begin keeps the first message of a run, if there is memory for the whole run.
func (a *answer) begin(r run, first record.Batch, continues bool) {
	if r.size = len(first); r.size >= record.HeaderSize && continues { // the rest of a large batch follows in many parts
		r.size = max(r.size, first.Size())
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
