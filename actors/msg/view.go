package msg

import (
	"os"
	"time"
)

// Directory provides the partitions on this node. Sessions call it from any goroutine, without sending a message.
type Directory interface {
	// Partition returns a partition that this node hosts.
	Partition(tp TopicPartition) (Partition, bool)
	// Leadership returns the leader of a partition, hosted here or not, as far as this node has heard. It is a hint:
	// only the leader's own view proves that it leads.
	Leadership(tp TopicPartition) (Leadership, bool)
}

// Leadership is what a node knows of a partition's leader.
type Leadership struct {
	// Leader is the node that leads in Epoch, or NoNode while nobody does.
	Leader NodeID
	Epoch  int32
	// InSync holds the in-sync replicas, as last announced by the leader.
	InSync []NodeID
}

// Partition is a partition hosted on this node: its actor's address, and the latest view that the actor has published.
type Partition interface {
	Target
	// View returns the latest published view, never nil. A view is immutable and remains readable.
	View() View
}

// Role is a replica's role in its raft group.
type Role uint8

const (
	// Follower replicates the log. It only serves clients that may read from followers.
	Follower Role = iota
	// Leader serves reads and writes.
	Leader
)

// State is the published state of a partition. Its zero offsets describe an empty log.
type State struct {
	Role Role
	// Leader is the leader's node. It is NoNode while there is no leader, or while the leader has not committed an
	// entry of its own term.
	Leader NodeID
	// Epoch is the leader epoch, which is raft's term.
	Epoch int32
	// LogStart <= LastStable <= HighWatermark <= LogEnd.
	LogStart      int64
	LastStable    int64
	HighWatermark int64
	LogEnd        int64
	// TransactionWrittenAt is when the oldest open transaction last wrote here, in milliseconds. It is 0 if there is none, and in a
	// copy whose transactions another cluster ends.
	TransactionWrittenAt int64
	// Replicas holds the nodes with a replica of the partition, InSync those whose replica is in sync.
	Replicas []NodeID
	InSync   []NodeID
	// Size is the total size of the log's files in bytes.
	Size int64
	// Tier is nil unless the topic uses tiered storage, or the partition still has objects.
	Tier *TierState
	// Lease limits how long a leader may serve: after it, another replica may lead. It is still renewed after the view
	// was published. Nil means no limit: the replica is the only voter, or it does not lead, and no leadership transfer
	// from or to it is under way.
	Lease Lease
	// Idle means that the log is closed until it is needed.
	Idle bool
	// Err is the reason why the partition can't be served (recovering, failed, damaged), or nil.
	Err error
	// LostEnd is the damage that hides the end of the log, or nil. Then there were records at HighWatermark and after it.
	LostEnd error
}

// CheckEnd returns LostEnd for the offsets that it concerns. Without it, consumers would wait there for new records, or
// take their committed offsets for invalid and read everything again.
func (s *State) CheckEnd(offset int64) error {
	if offset >= s.HighWatermark {
		return s.LostEnd
	}
	return nil
}

// InRange reports whether a consumer's position can be at an offset. One that is not committed here yet may be at the next leader.
func (s *State) InRange(offset int64) bool { return offset >= s.LogStart && offset <= s.LogEnd }

// Latest returns the position of a consumer that skips all records, with the error of CheckEnd.
func (s *State) Latest(i Isolation) (int64, error) { return s.Readable(i), s.CheckEnd(s.HighWatermark) }

// Acknowledged returns the offset that readers should wait for before they report the end of the log. Kafka shows a record of the only
// replica as soon as it is acknowledged with acks=1, and programs rely on that. Here the record becomes visible when it is synced.
func (s *State) Acknowledged() int64 {
	if s.Role == Leader && s.Lease == nil && len(s.Replicas) == 1 {
		return s.LogEnd
	}
	return s.HighWatermark
}

// Readable returns the offset up to which consumers of an isolation level may read.
func (s *State) Readable(i Isolation) int64 {
	if i == ReadCommitted {
		return s.LastStable
	}
	return s.HighWatermark
}

// Lease is a leader's permission to serve. It is safe for concurrent use.
type Lease interface {
	// Until returns the time from which another replica may lead. Only its monotonic reading counts.
	Until() time.Time
	// Moves reports whether leadership is being transferred from this replica to another, or has arrived here and no
	// entry of the new term is committed yet.
	Moves() bool
}

// Leads reports whether the replica on node has the leader's role. That decides which node subscribes or announces for the partition.
// It is no permission to respond to clients: see ServesAsLeader.
func (s *State) Leads(node NodeID) bool { return s.Role == Leader && s.Leader == node }

// ServesAsLeader reports whether node may respond as the partition's leader: it has the role, its log is usable, and its lease lasts.
// Otherwise the response is Err, or else NOT_LEADER_OR_FOLLOWER.
func (s *State) ServesAsLeader(node NodeID, now time.Time) bool {
	return s.Leads(node) && s.Err == nil && !s.Expired(now)
}

// Expired reports whether the lease that the replica had as leader has ended, so that another replica may lead by now.
func (s *State) Expired(now time.Time) bool { return s.Lease != nil && !now.Before(s.Lease.Until()) }

// LeadershipMoves reports whether a leadership transfer from or to this replica is under way. During a transfer away
// the new leader is not known yet, and during one to this replica its clients may arrive before it is ready. So
// requests should wait, at most as long as an election takes.
func (s *State) LeadershipMoves() bool { return s.Lease != nil && s.Lease.Moves() }

// Isolation is the isolation level of a read (KIP-98).
type Isolation int8

const (
	// ReadUncommitted reads up to the high watermark.
	ReadUncommitted Isolation = 0
	// ReadCommitted reads up to the last stable offset.
	ReadCommitted Isolation = 1
)

// ReadRequest describes a read of record batches from a view.
type ReadRequest struct {
	// Offset is the first offset wanted. The first batch returned is the one that contains it, so it may begin at an
	// earlier offset.
	Offset int64
	// MaxBytes is the maximum size of the result, which consists of whole batches.
	MaxBytes int
	// AtLeastOne returns the first batch even if it is larger than MaxBytes (KIP-74).
	AtLeastOne bool
	Isolation  Isolation
	// Sections means that the caller can send pieces of files without reading them into memory. Otherwise the result
	// has chunks only.
	Sections bool
	// Unverified means that the caller verifies what it reads of sections, so the log need not have done that.
	Unverified bool
	// Later means that the caller does not wait until an idle partition is open. The result is then empty, and a Wait at
	// Offset opens the partition and ends when it can be read.
	Later bool
	// Memory, if set, is asked before a frame of more than LargeFrame bytes is read beyond MaxBytes.
	Memory FrameMemory
	// Principal is the name of the one whose share of the cache a read from object storage uses.
	Principal string
}

// LargeFrame is the size above which a frame of the log is large. Its checksum covers all its batches, so it is read whole even if
// one small batch is wanted. Only requests of many MiB make such frames.
const LargeFrame = 4 << 20

// FrameMemory reserves memory for reads of large frames.
type FrameMemory interface {
	// ReserveFrame reserves that many more bytes, at least until the result is released. If it returns false, the read ends
	// without the frame.
	ReserveFrame(bytes int) bool
}

// ReadResult is the result of a read: sections followed by chunks, each with whole batches. In this order their bytes
// are a Kafka Records field. They are valid until Release.
type ReadResult struct {
	Sections []Section
	Chunks   [][]byte
	// Bytes is the total length of sections and chunks.
	Bytes int
	// GapEnd is set if the result is empty because the log has no batch from the requested offset up to this one, as after compaction.
	GapEnd int64
	// Aborted holds the aborted transactions that overlap the result, sorted by first offset. It is only set for
	// ReadCommitted.
	Aborted []AbortedTransaction
	// Release frees the chunks' memory and the sections' file. It is never nil and must be called once.
	Release func()
	// Counter counts the throughput of the partition. It may be nil.
	Counter ConsumedCounter
}

// ConsumedCounter counts what consumers get. Its method can be called from any goroutine.
type ConsumedCounter interface{ CountConsumed(bytes, records int) }

// CountConsumed reports that bytes of the result go to a consumer. A read itself counts nothing, as it may be dropped and repeated.
func (r *ReadResult) CountConsumed(bytes, records int) {
	if r.Counter != nil && bytes > 0 {
		r.Counter.CountConsumed(bytes, records)
	}
}

// Section is a part of a file with committed batches, which never change. Its checksums were verified a short while
// ago, unless the request was Unverified.
type Section struct {
	File *os.File // shared with other readers: don't use its position
	At   int64    // bytes
	Size int64
	// Records may include records that compaction has removed.
	Records int64
}

// AbortedTransaction identifies records that a read_committed consumer must skip.
type AbortedTransaction struct {
	ProducerID  int64 `json:"ProducerID"`
	FirstOffset int64 `json:"FirstOffset"`
	LastOffset  int64 `json:"LastOffset"` // of the marker
}

// TimedOffset is the result of a search by timestamp. Offset is -1 if there is no such record.
type TimedOffset struct {
	Offset    int64
	Timestamp int64 // milliseconds
	Epoch     int32
}

// View reads a partition in the state in which the view was published. Its methods can be called from any goroutine.
// They may read from disk. They don't wait for the partition's actor, unless the partition is idle and has to be opened.
// They never wait for object storage, and return a *Miss instead.
// Their errors have a Kafka code. Damaged data on disk is never returned; the error is KAFKA_STORAGE_ERROR.
type View interface {
	State() *State
	// Read returns batches from req.Offset up to the high watermark or the last stable offset. An empty result is not
	// always the end: see Walk. An offset outside LogStart to HighWatermark is OFFSET_OUT_OF_RANGE.
	Read(req ReadRequest) (ReadResult, error)
	// OffsetForTime returns the first record with a timestamp of at least ts, below the limit of the isolation level.
	OffsetForTime(ts int64, iso Isolation) (TimedOffset, error)
	// MaxTimestamp returns the first record with the greatest timestamp.
	MaxTimestamp() (TimedOffset, error)
	// EndOffsetForEpoch implements Kafka's OffsetForLeaderEpoch: it returns the greatest epoch not above the requested
	// one, and the offset after that epoch's last record. If all records of an epoch are deleted, its end offset is the
	// log start, so that a consumer that was in that epoch can continue. It returns -1, -1 for epoch -1 and for an
	// epoch that has not begun. Consumers take that for a truncation, so a replica that can't tell returns an error.
	EndOffsetForEpoch(epoch int32) (foundEpoch int32, endOffset int64, err error)
	// EpochAt returns the leader epoch of the record at offset, or -1 if there is none.
	EpochAt(offset int64) int32
	// Members returns the group's members with their progress. Only the leader knows the progress.
	Members() []Member
	// Producers returns the producers with state in this partition (DescribeProducers).
	Producers() ([]ProducerState, error)
}

// Member is one replica of a partition.
type Member struct {
	Placed
	// LogEnd is the offset after the last record that the member is known to have, -1 if unknown.
	LogEnd int64 `json:"LogEnd"`
	// LastFetch is when the member last answered, LastCaughtUp when it last had all records. They are zero if unknown.
	LastFetch    time.Time `json:"LastFetch"`
	LastCaughtUp time.Time `json:"LastCaughtUp"`
	// Doing is the leader's replication state for this member: "" (replicating), probing, snapshot, paused or Joining.
	Doing string `json:"Doing"`
	// Behind is set in a leader's view while LastCaughtUp or LogEnd is unknown.
	Behind *Behind `json:"-"`
}

// Behind is the moment from which a member's lag counts if its progress is unknown. It is immutable.
type Behind struct {
	Since time.Time
	// LogEnd is what the leader had then.
	LogEnd int64
}

// Joining is what a voter is Doing until the other members know of its vote. It can't stand in for the leader yet.
const Joining = "joining"

// ProducerState is a partition's state for one producer.
type ProducerState struct {
	ProducerID      int64
	Epoch           int16
	LastSequence    int32
	LastTimestamp   int64
	CoordinatorTerm int32
	TxnStartOffset  int64 // -1 if no transaction is open
}
