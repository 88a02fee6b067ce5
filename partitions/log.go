package partitions

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// Log is a partition's log as its actor uses it. *wal.Log documents the methods; the simulator has another
// implementation.
type Log interface {
	replica.History
	Size() int64
	Append(first uint64, frames []wal.Frame) error
	Sync(hs *wal.HardState, done func(error))
	SyncLater(hs *wal.HardState)
	TruncateBack(index uint64) error
	Roll() error
	DropHead(offset int64) (uint64, error)
	SaveState(index uint64, state []byte, saved func())
	AddAborted(wal.AbortedTransaction)
	Reader() Reader
	Close() error
}

// Reader reads an immutable state of a log from any goroutine, as wal.Reader does.
type Reader interface {
	Read(offset, limit int64, maxBytes int, atLeastOne bool) (chunks [][]byte, bytes int, release func(), err error)
	ForTime(ts, from, limit int64) (offset, timestamp int64, ok bool, err error)
	MaxTimestamp(from, limit int64) (offset, timestamp int64, ok bool, err error)
	TermAt(offset int64) uint64
	EndOffsetForTerm(term uint64) (found uint64, end int64, ok bool)
	HasAborted() bool
	Aborted(from, to int64) []wal.AbortedTransaction
}

// sectionReader is a Reader of a log that consists of files, such as wal.Reader.
type sectionReader interface {
	ReadPieces(offset, limit int64, maxBytes int, atLeastOne bool, o wal.ReadOptions) (wal.Pieces, error)
}

var _ sectionReader = (*wal.Reader)(nil)

// storageError is an error of a log that clients get as KAFKA_STORAGE_ERROR, unless it has a Kafka error code of its own,
// as errors of record batches do.
type storageError struct{ error }

func (e storageError) Unwrap() []error { return []error{e.error, kerr.KafkaStorageError} }

// Store is what a node's partitions share: it opens and removes logs, and checks that there is room on the disk.
type Store interface {
	Open(name string) (Log, error)
	Remove(name string) error
	Room(n int) error
}

// DiskStore is a node's Store on disk.
type DiskStore struct{ *wal.Store }

// OnDisk returns a store as partitions use it.
func OnDisk(s *wal.Store) DiskStore { return DiskStore{s} }

// Open implements Store.
func (s DiskStore) Open(name string) (Log, error) {
	l, err := s.Store.Open(name)
	if err != nil {
		return nil, err
	}
	return diskLog{l}, nil
}

type diskLog struct{ *wal.Log }

var _ Log = diskLog{}

func (l diskLog) Reader() Reader { return l.Log.Reader() }

// allowBuffering lets the log keep the next frames in memory, if the core allows it.
func (r *replicaActor) allowBuffering() {
	if l, buffers := r.log.(interface{ AllowBuffering(bool) }); buffers {
		l.AllowBuffering(r.core.MayBuffer())
	}
}
