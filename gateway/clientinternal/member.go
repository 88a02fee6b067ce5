package clientinternal

import (
	"context"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/internal/bridge"
)

// Offset is a committed offset with its metadata.
type Offset = bridge.Offset

// Member is a member of a consumer group that reads nothing by itself. It is for streams, which reads with a PartitionReader, and chooses
// the offsets that it commits. It ends when it loses a partition, so it never commits for one that another member has had meanwhile. It is
// safe for concurrent use.
type Member interface {
	// Done returns a channel that is closed when the member has ended.
	Done() <-chan struct{}
	// Err returns why the member has ended, or nil. After a loss of partitions, it is ErrUnknownMember.
	Err() error
	// Leave gives up the partitions, with a call of OnRevoked, and leaves the group. If a callback is running, which may be the caller,
	// Leave waits for that no longer than the client's timeout, and returns ErrTimedOut then. The member still leaves afterwards.
	Leave() error
	// Committed returns the committed offsets of partitions, -1 for those without one. It leaves out a partition while an open transaction
	// has an offset for it: ask again.
	Committed(ctx context.Context, partitions ...client.TopicPartition) (map[client.TopicPartition]Offset, error)
	// Commit commits offsets of the member's partitions.
	Commit(ctx context.Context, offsets map[client.TopicPartition]Offset) error
	// CommitWith commits a transaction of a TransactionalPublisher together with offsets of the member's partitions. It needs no messages.
	// The errors are those of Transaction.Commit. If the member has lost a partition, the transaction is aborted.
	CommitWith(ctx context.Context, tx *client.Transaction, offsets map[client.TopicPartition]Offset) error
}

// Join joins a consumer group. Of the options, it uses OnAssigned, OnRevoked, OnLost, SessionTimeout, Copartitioned and MemberName. The
// member must Leave, also after it has ended.
func Join(ctx context.Context, c client.Client, group string, topics []string, opts ...client.GroupOption) (Member, error) {
	m, err := internals.Join(ctx, c, group, topics, opts)
	if err != nil {
		return nil, err
	}
	return m.(Member), nil
}

// StableOffsets is Member.Committed without a member.
func StableOffsets(ctx context.Context, c client.Client, group string, partitions ...client.TopicPartition) (
	map[client.TopicPartition]Offset, error) {
	return internals.StableOffsets(ctx, c, group, partitions)
}

// SetGroupOffsets is client.SetGroupOffsets with metadata.
func SetGroupOffsets(ctx context.Context, c client.Client, group string, next map[client.TopicPartition]Offset) error {
	return internals.SetGroupOffsets(ctx, c, group, next)
}

// Fetched is what a PartitionReader has of a partition.
type Fetched = bridge.Fetched[client.Message]

// PartitionReader reads the committed messages of chosen partitions, each at its own pace. It fetches about 256 KiB of each ahead, so a
// partition that is not taken from is paused. It reads from leaders. It is safe for concurrent use.
type PartitionReader interface {
	// Assign reads a partition from an offset on, and discards what was read of it before. id is that of DescribeTopic.
	Assign(tp client.TopicPartition, id TopicID, offset int64)
	// Unassign stops reading a partition.
	Unassign(tp client.TopicPartition)
	// Ready returns a channel that gets a value when Take has something new for any partition.
	Ready() <-chan struct{}
	// Take returns what was fetched of a partition since the last call. It does not wait. What may heal is retried without an error. After
	// an error, as when the topic was deleted or created again, the partition is no longer read.
	Take(tp client.TopicPartition) (Fetched, error)
	// TakeInto is Take for at most limit messages. The rest stays for the next call, in far less memory than Messages take. It overwrites
	// buffer and returns it as Messages, if that has the capacity. Keys, values and headers are never overwritten.
	TakeInto(tp client.TopicPartition, buffer []client.Message, limit int) (Fetched, error)
	// Close stops reading, and waits for that.
	Close()
}

// NewPartitionReader creates a reader, which must be closed.
func NewPartitionReader(c client.Client) (PartitionReader, error) {
	r, err := internals.NewPartitionReader(c)
	if err != nil {
		return nil, err
	}
	return r.(PartitionReader), nil
}
