package client

import "context"

// transactionalSender is the part of a publisher of transactions that depends on the protocol. Except for send and
// interrupt, its methods are called one after the other.
type transactionalSender interface {
	sender
	// begin begins a transaction. The first call aborts what an earlier publisher with the same transactional id has left
	// open, and fences that. If the last transaction could not be ended, begin aborts it first.
	begin(ctx context.Context) error
	// interrupt makes calls of send fail that wait for room or for a topic, until the next transaction begins.
	interrupt()
	// commit commits a transaction whose messages are all acknowledged. Its errors are ErrAborted, ErrFenced and
	// ErrOutcomeUnknown. abort gives the buffered messages up.
	commit(ctx context.Context) error
	abort(ctx context.Context) error
}
