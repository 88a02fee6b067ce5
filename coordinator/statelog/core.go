package statelog

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/record"
)

// Core holds the state of one partition while this node leads it. The package comment has the contract. The actor calls
// its methods one at a time, in this order:
//
//	Replay          for every committed record
//	Observe         when the image has changed, before FinishLoading, and before Handle, Tick and Receive
//	FinishLoading   once
//	Handle, Tick, Count, and Receive if the core is a Receiver, each any number of times
//	Stop            once, at the end
//
// From FinishLoading on, it calls TakeEffects after one or several of them, and last after Stop. A core whose loading is
// interrupted is discarded without a call.
type Core interface {
	// Replay applies a committed record of batch b. A transaction marker is the record of a control batch. An error
	// means that the record can't be read; the core must be unchanged then.
	Replay(b record.Batch, r record.Record) error
	// Observe sets the cluster's image.
	Observe(image *metadata.Image)
	// FinishLoading starts coordination after all committed records have been replayed.
	FinishLoading(now time.Time)
	// Handle processes a request. Its answer is among the effects, now or later.
	Handle(q Request, now time.Time)
	// Tick handles everything that is due.
	Tick(now time.Time)
	// NextDeadline returns the time at which Tick has something to do.
	NextDeadline() time.Time
	// TakeEffects returns the effects since the previous call, and forgets them.
	TakeEffects() Effects
	// Stop answers all requests that the core has kept for later with err, because it is about to be discarded. Other
	// effects are dropped.
	Stop(err error)
	// Count returns the number of states that an operator knows, such as groups.
	Count() int
}

// Receiver is a Core that sends messages. Receive handles the result of one of them.
type Receiver interface {
	Core
	Receive(result msg.Message, now time.Time)
}

// Merger is a Core that holds changes back while an append is in flight, in order to write them as one record. Merge writes them. It is
// called before TakeEffects whenever the log can take the next append.
type Merger interface {
	Core
	Merge()
}

// Request is a request to a coordinator.
type Request interface {
	msg.Request
	// Answer completes the request.
	Answer(err error)
}

// Effects are what the actor has to do: append the records and batches, and once these and all earlier ones are
// committed, give the answers and then send the messages.
type Effects struct {
	Records []record.Record
	// Batches are appended between the records. WriteBatch adds one.
	Batches []PlacedBatch
	Answers []Answer
	// Sends are passed to Options.Send.
	Sends []msg.Message
}

// PlacedBatch is a complete batch that is appended after the first After records.
type PlacedBatch struct {
	Batch record.Batch
	After int
}

// Answer completes a request.
type Answer struct {
	Request Request
	Err     error
}

// WriteBatch adds a batch behind everything that was written before, such as records of a transaction, or its marker.
// The batch belongs to the log from then on.
func (e *Effects) WriteBatch(b record.Batch) {
	e.Batches = append(e.Batches, PlacedBatch{Batch: b, After: len(e.Records)})
}

// add adds later effects.
func (e *Effects) add(later Effects) {
	for _, b := range later.Batches {
		e.Batches = append(e.Batches, PlacedBatch{Batch: b.Batch, After: len(e.Records) + b.After})
	}
	e.Records = append(e.Records, later.Records...)
	e.Answers = append(e.Answers, later.Answers...)
	e.Sends = append(e.Sends, later.Sends...)
}

// Cores makes the cores of one actor and lives as long as that, so it can keep what must outlive a core.
type Cores interface {
	// New returns an empty core, to which the log is replayed next. The core writes in the given leader epoch.
	New(epoch int32, now time.Time) Core
	// Notify handles a message that is neither a request nor a result, and reports whether it knows the message. It is
	// called on followers and during loading, too. The core is nil unless it serves.
	Notify(m msg.Message, serving Core) (known bool)
}

// CoreFunc is a Cores that keeps nothing, for coordinators without notifications.
type CoreFunc func(epoch int32, now time.Time) Core

// New implements Cores.
func (f CoreFunc) New(epoch int32, now time.Time) Core { return f(epoch, now) }

// Notify implements Cores.
func (CoreFunc) Notify(msg.Message, Core) bool { return false }
