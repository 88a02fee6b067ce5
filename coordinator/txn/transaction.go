package txn

import (
	"container/list"
	"math"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// status is the state of a transactional id, with the numbers and names of Kafka's TransactionState.
type status int8

const (
	empty          status = iota // initialised, and no transaction since
	ongoing                      // a transaction is open
	prepareCommit                // the outcome is certain, and markers are being written
	prepareAbort                 //
	completeCommit               // all markers are written
	completeAbort                //
)

var statusNames = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}

func (s status) String() string { return statusNames[s] }

// ending reports whether markers are being written.
func (s status) ending() bool { return s == prepareCommit || s == prepareAbort }

// commits reports whether the transaction is or was committed.
func (s status) commits() bool { return s == prepareCommit || s == completeCommit }

// versionOfCoordinator is the version with which the coordinator itself ends transactions: the new epoch fences the
// producer.
const versionOfCoordinator = msg.TransactionV2

const (
	noID    = -1 // no producer id
	noEpoch = -1 // no producer epoch
	// lastEpoch is the last epoch that a producer gets. The next one exists only to fence it: after that there is a new
	// producer id.
	lastEpoch = math.MaxInt16 - 1
)

// transaction is a transactional id with its current or last transaction.
type transaction struct {
	id string
	state
	// markers are those of the ending transaction, one for each partition, and unconfirmed is the number of missing ones.
	markers     []*marker
	unconfirmed int
	// markerEpoch is the coordinator epoch of the markers if it is later than the coordinator's own. See core.outrank.
	markerEpoch int32
	// numbers are those that partitions have given to the open transaction. See msg.Marker.Number.
	numbers map[msg.TopicPartition]int64
	// waiting holds requests that wait until the transaction has ended.
	waiting queue
	// held are the registrations that wait to be merged (add_merge.go).
	held []registration
	// abortAt is when an open transaction has timed out. Unlike started, it doesn't change when the time of day is set.
	abortAt time.Time
	events  events
	// inOpen is its place among the open transactions, or nil.
	inOpen *list.Element
}

// state is what the log stores for a transactional id. It is replaced as a whole, and its partitions never change.
type state struct {
	status status
	// version is the protocol of the last request that changed the transaction.
	version msg.TransactionVersion
	// producer and epoch identify the producer. While a transaction of TransactionV2 is ending, the epoch is already
	// the next one, which is that of the markers.
	producer int64
	epoch    int16
	// previousEpoch is the epoch before the last change, if it was changed for the same producer instance. The producer
	// may not have received the answer, and may try again with that epoch.
	previousEpoch int16
	// previous is the producer id that the last transaction was written with.
	previous int64
	// next is the producer id that the producer has after an ending transaction, or noID if it stays the same.
	next int64
	// timeout is how long a transaction may stay open.
	timeout time.Duration
	// started is when the current or last transaction began, or zero in state Empty.
	started time.Time
	updated time.Time
	// partitions are those that the transaction has written to, sorted.
	partitions []partition
	// metadata is an offset of the metadata log at which all partitions existed. In a later image, a missing topic was
	// deleted; in an earlier one, it may not have been created.
	metadata int64
}

// partition is a partition that takes part in a transaction.
type partition struct {
	msg.TopicPartition
	topic string
}

// comparePartitions orders partitions by topic id and number.
func comparePartitions(a, b partition) int { return a.Compare(b.TopicPartition) }

// has reports whether the transaction includes a partition.
func (s *state) has(id msg.TopicPartition) bool {
	_, found := slices.BinarySearchFunc(s.partitions, id, func(p partition, id msg.TopicPartition) int { return p.Compare(id) })
	return found
}

// identity returns the producer id and epoch that the producer has now. While a transaction is ending, they are those of
// the next one.
func (s *state) identity() (id int64, epoch int16) {
	if s.next != noID {
		return s.next, 0
	}
	return s.producer, s.epoch
}

// claim is how the producer id and epoch of a request relate to those of the transactional id.
type claim int

const (
	foreign  claim = iota // another producer id
	fenced                // an epoch that is no longer valid, or never was
	previous              // those before the last change, of which the producer may not know
	current
)

// check returns how a producer's id and epoch relate to the current ones.
func (s *state) check(p msg.Producer) claim {
	id, epoch := s.identity()
	switch {
	case p.ID == id && p.Epoch == epoch:
		return current
	case s.previousEpoch != noEpoch && p.Epoch == s.previousEpoch && s.preceded(p):
		return previous
	case p.ID == id || p.ID == s.producer:
		return fenced
	}
	return foreign
}

// preceded reports whether the current epoch follows directly on that of p.
func (s *state) preceded(p msg.Producer) bool {
	if p.ID == s.producer {
		return int(s.epoch) == int(p.Epoch)+1
	}
	return p.ID == s.previous && s.epoch == 0 && p.Epoch == lastEpoch
}

// milliseconds returns t in the resolution of the log, so that a state is the same before and after it was stored.
func milliseconds(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli()) }
