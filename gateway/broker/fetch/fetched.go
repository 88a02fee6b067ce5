package fetch

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
)

// A read that has failed with ErrNoMemory is repeated after MemoryRetryDelay. Fetch does that for up to memoryTimeout.
const MemoryRetryDelay, memoryTimeout = 100 * time.Millisecond, time.Minute

// Fetched holds whole batches of a partition, so there can be more records than were requested.
type Fetched struct {
	// Result.Status says where to continue. Visit may change it.
	Result

	reader  *Reader
	client  *auth.Client
	request Request
}

// Fetch is Read for callers that can wait. It does not use the reservation in ctx, so a request may have many at a time. The result is
// not nil, also after an error, and must be released.
func (r *Reader) Fetch(ctx context.Context, c *auth.Client, topic string, partition int32, q model.FetchRequest) (*Fetched, error) {
	return r.FetchRequest(ctx, c, NewRequest(topic, partition, &q))
}

// FetchRequest is Fetch for a request that the caller has converted.
func (r *Reader) FetchRequest(ctx context.Context, c *auth.Client, q Request) (*Fetched, error) {
	f := &Fetched{reader: r, client: c, request: q}
	f.request.Held = true
	return f, f.fetch(ctx, f.read)
}

// Status returns the offsets of a partition, and the offset for a start. It needs only Describe on the topic.
func (r *Reader) Status(ctx context.Context, c *auth.Client, topic string, partition int32, at model.Start, isolation string,
) (model.FetchStatus, error) {
	f, err := r.Fetch(ctx, c, topic, partition, model.FetchRequest{Start: at, MaxRecords: -1, Isolation: isolation})
	return f.Status, err
}

// read waits for one Read.
func (f *Fetched) read(ctx context.Context) {
	done := make(chan Result, 1)
	defer context.AfterFunc(ctx, f.reader.Read(f.client, f.request, func(r Result) { done <- r }))()
	f.Result = <-done
	awaitFirstTurn(&f.Result)
}

// fetch calls read, and again while there is no memory for the records.
func (f *Fetched) fetch(ctx context.Context, read func(context.Context)) error {
	for waited := time.Duration(0); ; waited += MemoryRetryDelay {
		read(ctx)
		noMemory := errors.Is(f.Err, ErrNoMemory)
		if f.Status.TopicID != (msg.TopicID{}) && (noMemory || f.Needs > 0) {
			f.request.Start, f.request.Wait = model.Start{Offset: new(f.Status.Offset)}, 0 // there are records
		}
		if !noMemory || waited >= memoryTimeout {
			return f.Err
		}
		elapsed := make(chan struct{})
		f.reader.o.Clock.AfterFunc(MemoryRetryDelay, func() { close(elapsed) })
		select {
		case <-elapsed:
		case <-ctx.Done():
			return f.request.inPartition(ErrWaitedForMemory)
		case <-f.reader.closing:
			return f.request.inPartition(errStopping)
		}
	}
}

// First returns the base timestamp of the first batch, or false if there is none.
func (f *Fetched) First() (timestamp int64, found bool) {
	return f.Time, f.Batches.Bytes > 0 || f.Needs > 0
}

// Visit passes on the records from an offset on, as Records does, and waits for the memory that they need. If there was none for the
// batches, it reads them again within the reservation in ctx. It calls check before it passes on records, and returns its error.
func (f *Fetched) Visit(ctx context.Context, from int64, check func() error, visit func(*Record) bool) error {
	if needs := f.Needs; needs > 0 {
		f.request.Unmetered = true // the first read has paid
		release := func() {}
		defer func() { release() }()
		if err := f.fetch(ctx, func(ctx context.Context) { release = f.readWithin(ctx, needs) }); err != nil {
			return err
		}
	}
	if err := check(); err != nil {
		return err
	}
	_, err := f.visit(ctx, from, math.MaxInt, visit)
	return err
}

// readWithin waits until the reservation in ctx has grown by needs, and reads with that memory. After an error it holds nothing, as
// it may be the overdraft, which a read on the leader's node may be waiting for in turn.
func (f *Fetched) readWithin(ctx context.Context, needs int) (release func()) {
	reserved := budget.FromContext(ctx)
	if !reserved.Grow(ctx.Done(), needs) {
		f.Result = Result{Err: f.request.inPartition(ErrWaitedForMemory)}
		return func() {}
	}
	loan := Lend(reserved, needs)
	f.request.Lent = loan
	f.read(ctx)
	release = sync.OnceFunc(func() {
		f.Release()
		loan.End()
		giveBack(reserved, needs)
	})
	if f.Err != nil {
		release()
	}
	return release
}

// Peek is like Visit, but stops at a batch that expands to more than limit bytes, is corrupt, or would have to be read again. It
// reports whether visit has got all records.
func (f *Fetched) Peek(ctx context.Context, from int64, limit int, visit func(*Record) bool) bool {
	all, _ := f.visit(ctx, from, limit, visit) // Visit returns the error
	return all && f.Needs == 0
}

func (f *Fetched) visit(ctx context.Context, from int64, limit int, visit func(*Record) bool) (all bool, err error) {
	for _, chunk := range f.Batches.Chunks {
		if more, err := (Batches{f.request.Topic, f.request.Partition, chunk}).Visit(ctx, from, limit, visit); !more {
			return false, err
		}
	}
	return true, nil
}
