// Package bridge passes the unexported parts of the Go client to gateway/clientinternal, and has the types that both need. It can import
// neither of them.
package bridge

import (
	"context"
	"time"
)

// Client is set by the package client. gateway/clientinternal knows its methods.
var Client any

// TopicID distinguishes a topic from earlier and later ones with its name. It is zero before Kafka 2.8.
type TopicID [16]byte

// Offset is a committed offset, which is the next one to read. Metadata is any text of the application, at most 4,096 bytes by default.
type Offset struct {
	Offset   int64
	Metadata string
}

// Fetched is what a reader of partitions has of one. M is the client's Message.
type Fetched[M any] struct {
	Messages []M
	// Next is the offset after Messages, and after the aborted messages and markers that follow them.
	Next int64
	// End is the last stable offset, up to which the partition could be read when its leader last responded, or -1 before that.
	End int64
	// HighWatermark was the end of the log then. It is after End while a transaction is open.
	HighWatermark int64
	// At is when the leader last responded.
	At time.Time
	// Reset reports that the log did not have the next offset any more, or not yet. Messages then begin at the start of the log.
	Reset bool
}

// Output is a buffer to which the handlers of a group member write. P is the client's TopicPartition. It must be safe for concurrent use.
type Output[P any] interface {
	// Await waits until the output of the handlers that have returned has left the buffer, or ctx ends.
	Await(ctx context.Context) error
	// Limit returns the highest offset that may be committed for a partition. It must not block, nor call the member.
	Limit(partition P) int64
}

// Clock provides the time and timers. It must be safe for concurrent use.
type Clock interface {
	Now() time.Time
	// AfterFunc runs f once after d, on any goroutine. stop cancels that, unless f has already started.
	AfterFunc(d time.Duration, f func()) (stop func() bool)
}
