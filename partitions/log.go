package partitions

import (
	"iter"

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
	SaveState(index uint64, state []byte, done func(error))
	AddAborted(wal.AbortedTransaction)
	Owner() wal.Owner
	SetOwner(wal.Owner)
	Reader() Reader
	Close() error
	// Files returns nil if the log is in memory. Otherwise its results are equal until the log is closed.
	Files() LogFiles
}

// LogFiles is what only a log that consists of files can do. The readers and the store of such a log have files, too.
type LogFiles interface {
	// Writing, and closing while the partition is idle.
	Room(n int) error
	ReleaseBallastFor(err error) bool
	AllowBuffering(bool)
	Evict()
	LacksDescriptor() bool
	AwaitDescriptor()
	CloseFiles()
	CloseIdle(*wal.ClosedLog) error

	// Compaction.
	Compacted() int64
	LastReplaceable() uint64
	StartCompacting(end int64)
	SetCompacted(offset int64) error
	NewReplacement(first, last uint64) (*wal.Replacement, error)
	Replace(*wal.Replacement) error
	HasRoomToReplace(bytes int64) bool
	JoinLimit() int64
	OutOfSpace() bool
	HasReplaced() bool
	FreeReplaced(done func())

	// File transfers and forks.
	OfferFrom(from, index uint64, state []byte) (*wal.Offer, error)
	FileWith(end int64) (last uint64, sealed bool)

	// Repair.
	OnDamage(func(wal.Damage))
	Patcher() *wal.Patcher

	// Tiered storage.
	DropBefore(index uint64) error
	MarkTiered() error
	LowOnSpace() bool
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
	// Files returns nil if the log is in memory.
	Files() ReaderFiles
}

// ReaderFiles is what only a reader of files can do.
type ReaderFiles interface {
	ReadPieces(offset, limit int64, maxBytes int, atLeastOne bool, o wal.ReadOptions) (wal.Pieces, error)
	Frames(from, to int64) iter.Seq2[wal.Frame, error]
	Aborted(from, to int64) []wal.AbortedTransaction
	Verify(pace func(bytes int64) error) (bytes int64, damage []wal.Damage, err error)
	Scrub(offset, maxBytes int64) (next, bytes int64, more bool)
	HasDamage() bool
	Segments() []wal.Segment
}

// storageError is an error of a log that clients get as KAFKA_STORAGE_ERROR, unless it has a Kafka error code of its own,
// as errors of record batches do.
type storageError struct{ error }

func (e storageError) Unwrap() []error { return []error{e.error, kerr.KafkaStorageError} }

// Store is what a node's partitions share: it opens and removes logs, and checks that there is room on the disk.
type Store interface {
	Open(name string) (Log, error)
	Remove(name string) error
	Room(n int) error
	// OutOfSpaceFor reports whether the disk of a log is full for producers.
	OutOfSpaceFor(log string) bool
	// Files returns nil if the logs are in memory.
	Files() StoreFiles
}

// StoreFiles is what only a store of files can do. *wal.Store documents the methods.
type StoreFiles interface {
	ClosedLog(name string, replica uint64) (c *wal.ClosedLog, exists bool)
	Fork(name string, from *wal.Offer, p wal.ForkPlan) (last, term uint64, err error)
	Receive(name string, m wal.Manifest) (*wal.Incoming, error)
	Install(name string, m wal.Manifest, hs wal.HardState) error
	Discard(name string) error
}

// DiskStore is a node's Store on disk.
type DiskStore struct{ *wal.Store }

// OnDisk returns a store as partitions use it.
func OnDisk(s *wal.Store) DiskStore { return DiskStore{s} }

// OutOfSpaceFor implements Store.
func (s DiskStore) OutOfSpaceFor(string) bool { return s.OutOfSpace() }

// Open implements Store.
func (s DiskStore) Open(name string) (Log, error) {
	l, err := s.Store.Open(name)
	if err != nil {
		return nil, err
	}
	return diskLog{l}, nil
}

// Files implements Store.
func (s DiskStore) Files() StoreFiles { return s.Store }

type diskLog struct{ *wal.Log }

var _ Log = diskLog{}

func (l diskLog) Reader() Reader  { return DiskReader{l.Log.Reader()} }
func (l diskLog) Files() LogFiles { return l.Log }

// DiskReader is the Reader of a log on disk.
type DiskReader struct{ *wal.Reader }

// Files implements Reader.
func (r DiskReader) Files() ReaderFiles { return r.Reader }

// allowBuffering lets the log keep the next frames in memory, if the core allows it.
func (r *replicaActor) allowBuffering() {
	if l := r.log.Files(); l != nil {
		l.AllowBuffering(r.core.MayBuffer())
	}
}
