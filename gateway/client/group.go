package client

import (
	"context"
	"iter"
	"regexp"
	"time"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/internal/bridge"
)

// Group reads topics as a member of a consumer group: each partition is read by one member at a time, from the
// group's committed offset on. Delivery is at least once: messages that a member has handled but not committed when
// it dies are read again by another member.
//
// A Group is one member. It joins the consumer group when Run or Messages is called, only one of them at a time, and
// leaves it when that call returns. Handlers and the functions of OnAssigned, OnRevoked and OnLost may call its other methods.
//
// Only this package implements Group. A wrapper embeds one, and RunBatches and Transact bypass the wrapper's methods.
type Group interface {
	// Run calls handle for each message until ctx ends or a handler fails. Then it waits for the handlers that are
	// running, commits, leaves the group, and returns the handler's error. A message whose handler failed is not
	// committed. A handler's context ends when the member loses the message's partition. If the handler then returns
	// context.Canceled, Run continues, and the partition's next owner gets the message.
	//
	// No message is committed before the messages that its handler has published are stored: those with the handler's context, and those
	// that it has published on its own goroutine, through the same client. The handler need not wait for them. If one fails, and the
	// handler has not taken the failure from its Future or a Flush, Run ends with it at the next commit. Later messages have been handled
	// by then, so their results may precede the repetition of the one that has failed: see WithSafeDefaults.
	//
	// If messages were deleted before they were read, Run commits the start of the log in the partitions concerned, and returns
	// ErrOffsetOutOfRange with the lost offsets. The next Run continues there. See ManualCommit, Seek and WithSafeDefaults for exceptions.
	Run(ctx context.Context, handle func(context.Context, Message) error) error
	// Messages is Run as a loop. A message counts as handled when the loop asks for the next one. So the message at
	// which the loop is left is not committed, unless Commit is called for it. The loop ends without an error when
	// ctx ends. The messages of its body are all that the client publishes meanwhile, except those of other handlers, and those of
	// another goroutine's PublishScope.
	Messages(ctx context.Context) iter.Seq2[Message, error]
	// Commit commits these messages and everything before them in their partitions, but never past another message
	// that is not handled yet. It waits for what their handlers have published, and returns when the group's coordinator has stored
	// the offsets.
	Commit(ctx context.Context, messages ...Message) error
	// Pause stops reading partitions without giving them up. Messages that were already read are still delivered: at most
	// MaxBuffered, with Concurrency of each partition, and with Transact none.
	// Resume continues reading. Over Kafka's protocol a pause outlasts the assignment; otherwise it ends with it.
	Pause(partitions ...TopicPartition)
	Resume(partitions ...TopicPartition)
	// Seek continues reading an assigned partition at another position. Messages that were already read from it but
	// not delivered are discarded, and those from the new position wait until the partition's running handlers have returned. It commits
	// nothing. The error for a partition that is not assigned is ErrUnknownMember, and for an offset that the log does not have
	// ErrOffsetOutOfRange. That error also ends the member if OnAssigned returns without another Seek. After a Seek, the position is the
	// program's own, so the member commits nothing when it meets deleted messages there.
	Seek(ctx context.Context, partition TopicPartition, to Start) error

	inner() *group
}

// GroupOption changes the configuration of a group member.
type GroupOption func(*groupConfig)

type groupConfig struct {
	start          Start
	earliestInNew  bool
	pattern        *regexp.Regexp
	patternErr     error
	instanceID     string
	memberName     string
	copartitioned  bool
	sets           topicSets
	manualCommit   bool
	commitInterval time.Duration
	concurrency    int
	readCommitted  bool
	maxBuffered    int
	sessionTimeout time.Duration
	onAssigned     func(context.Context, []TopicPartition)
	onRevoked      func(context.Context, []TopicPartition)
	onLost         func(context.Context, []TopicPartition)
	maxBytes       int32
	maxWait        time.Duration
	limits         handlerLimits
	// boundsTransactions is set if the program has chosen maxBuffered.
	boundsTransactions bool
	// transactionTimeout is 0 except in Transact.
	transactionTimeout time.Duration
	// createsTopics makes Transact over Kafka's protocol create the topics that it reads, as it does those to which it publishes.
	createsTopics bool
	// renewLease tells the member until when no other one can have its partitions. It is nil for Join, whose work the coordinator fences.
	renewLease func(until time.Time)
	// drain begins no further handler for partitions, and reports whether they can be revoked without a wait. It is nil for Transact and
	// Join, whose revocations wait for the application.
	drain func([]TopicPartition) bool
	// sizer limits the fetches. It is nil for Join.
	sizer *fetchSizer
	// output is nil unless the handlers have results besides the messages that they publish.
	output bridge.Output[TopicPartition]
}

func configureGroup(opts []GroupOption) groupConfig {
	c := groupConfig{
		commitInterval: time.Second, concurrency: 1, maxBuffered: 1000, sessionTimeout: 45 * time.Second,
		maxBytes: 4 << 20, maxWait: 500 * time.Millisecond,
	}
	defaults := c
	for _, o := range opts {
		o(&c)
	}
	c.maxBuffered, c.sessionTimeout = positiveOr(c.maxBuffered, defaults.maxBuffered), positiveOr(c.sessionTimeout, defaults.sessionTimeout)
	c.commitInterval = positiveOr(c.commitInterval, defaults.commitInterval)
	return c
}

func (c *groupConfig) transactional() bool { return c.transactionTimeout > 0 }

// rebalanceTimeout is the rebalance timeout: how long the coordinator waits for the member to give up partitions. The
// member waits for its handlers for the session timeout and commits after that. Until then no other member may get the
// partitions.
func (c *groupConfig) rebalanceTimeout() time.Duration {
	return model.RebalanceTimeout(c.sessionTimeout)
}

// StartAt sets where to start in a topic in which the group has no committed offset: at Earliest, the default, or at Latest. The ends that
// Latest finds are committed, so that a restart skips nothing, and partitions that are added later are read from their first message.
// The end of an offline partition is committed when it returns. If the member stops before that, the partition counts as added.
func StartAt(s Start) GroupOption { return func(c *groupConfig) { c.start = s } }

// EarliestInNewPartitions limits StartAt(Latest()) to the group's first start, at which the ends of all its partitions are committed,
// also with ManualCommit. Topics that come later are read from their first message, too. All members must set it.
func EarliestInNewPartitions() GroupOption { return func(c *groupConfig) { c.earliestInNew = true } }

// ManualCommit turns automatic commits off: messages are committed only by Commit. Its first call also commits the ends
// that StartAt(Latest()) has found. A committed offset still advances past transaction markers that follow it. After deleted messages,
// the member fails with ErrOffsetOutOfRange until the program seeks.
func ManualCommit() GroupOption { return func(c *groupConfig) { c.manualCommit = true } }

// CommitEvery is the interval of automatic commits; 1 s by default. The member also commits before it gives up
// partitions.
func CommitEvery(d time.Duration) GroupOption { return func(c *groupConfig) { c.commitInterval = d } }

// Concurrency lets Run call up to n handlers at the same time; 1 by default. Messages with the same key are still
// handled one after the other, in order; messages without a key are handled in any order. A commit never passes a
// message that is still being handled. Both also hold after a Seek, and if a lost partition comes back.
func Concurrency(n int) GroupOption { return func(c *groupConfig) { c.concurrency = n } }

// GroupReadCommitted leaves out messages of transactions that were aborted or are still open, as groups do unless their client has
// WithUncommittedReads. Transact always does so.
func GroupReadCommitted() GroupOption { return func(c *groupConfig) { c.readCommitted = true } }

// HandlerTimeout ends the context of a handler after d, with the cause ErrHandlerTimeout. The handler's result counts as usual. If it has
// not returned 3 s later, the member ends with ErrHandlerTimeout and leaves it running. There is no timeout by default, except with
// WithSafeDefaults. It can't be used with Messages.
func HandlerTimeout(d time.Duration) GroupOption {
	return func(c *groupConfig) { c.limits.timeout = d }
}

// GracePeriod is how long running handlers may take once the member stops. Then their contexts end as for HandlerTimeout, except that an
// error which they return only leaves their messages to the next owner. There is no limit by default, except with WithSafeDefaults. It
// can't be used with Messages. Client.Close waits no longer than WithTimeout, whatever d is.
func GracePeriod(d time.Duration) GroupOption { return func(c *groupConfig) { c.limits.grace = d } }

// MaxBuffered is how many messages may be read ahead of the handlers; 1000 by default. Of large messages, a member reads about 32 MiB
// ahead, after decompression, or as many as it needs to keep its handlers busy and to fill its batches. The last fetch may exceed that.
//
// So that no partition waits for the backlog of another, the limit applies to each partition while a handler is idle, or while the handlers
// are busy and the member holds no message of some partition. Once it holds 32 MiB, each partition is read only up to its share of another
// 64 MiB.
//
// With Concurrency, it is also how far handlers get ahead of the oldest unfinished message of a partition, which bounds what a clean
// restart repeats. If Concurrency is greater than n, that counts instead.
//
// With Transact, it limits the messages of a call. If it is set, it also limits those of a transaction, as each call then has its own.
func MaxBuffered(n int) GroupOption {
	return func(c *groupConfig) { c.maxBuffered, c.boundsTransactions = n, n > 0 }
}

// SessionTimeout is how long the coordinator waits for a sign of life before it removes a member from the group; 45 s
// by default. A member that has to give up partitions waits at most as long for their handlers. One that has not heard from the
// coordinator for nine tenths of it begins no further handler.
func SessionTimeout(d time.Duration) GroupOption {
	return func(c *groupConfig) { c.sessionTimeout = d }
}

// InstanceID makes the member a static one (KIP-345): if it restarts within the session timeout, it gets its
// partitions back. Over NATS that needs a clean stop. After a crash, the new member warns and waits until the old one's session has
// expired. If the id is still in use after the session timeout, it fails with UNRELEASED_INSTANCE_ID. Over Kafka's protocol, the new
// member takes over at once, and the old one fails.
func InstanceID(id string) GroupOption { return func(c *groupConfig) { c.instanceID = id } }

// Copartitioned selects the range assignor: of topics with the same number of partitions, a member gets the same ones. All members of
// the group must set it. Over Kafka's protocol, each rebalance then revokes all partitions.
func Copartitioned() GroupOption { return func(c *groupConfig) { c.copartitioned = true } }

// OnAssigned sets a function that is called with newly assigned partitions, before their first message is delivered.
func OnAssigned(f func(context.Context, []TopicPartition)) GroupOption {
	return func(c *groupConfig) { c.onAssigned = f }
}

// OnRevoked sets a function that is called with partitions that the member gives up. Before that the member waits for
// their handlers, for the session timeout at most, and commits, unless ManualCommit is set. No other member reads the
// partitions before the function returns. While it waits for the handlers, the member goes on with its other partitions,
// except with Transact and Copartitioned.
func OnRevoked(f func(context.Context, []TopicPartition)) GroupOption {
	return func(c *groupConfig) { c.onRevoked = f }
}

// OnLost sets a function that is called with partitions that were taken away because the member was considered dead:
// other members may already be reading them.
func OnLost(f func(context.Context, []TopicPartition)) GroupOption {
	return func(c *groupConfig) { c.onLost = f }
}
