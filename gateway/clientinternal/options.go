package clientinternal

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/internal/bridge"
)

// WithFranzObserver adds a logger and hooks to each franz-go client that the client uses for Kafka's protocol. They see the failures that
// franz-go retries without returning an error. The logger may be nil.
func WithFranzObserver(log kgo.Logger, hooks ...kgo.Hook) client.Option {
	return internals.WithFranzObserver(log, hooks)
}

// WithSilenceLimit sets how long a node may be silent, while others respond, before the client treats it like one that was killed. That is
// 5 seconds by default. A client of ConnectKafka does so only with this option.
func WithSilenceLimit(d time.Duration) client.Option { return internals.WithSilenceLimit(d) }

// WithClock replaces the machine's clock, for tests. Over Kafka's protocol, delivery timeouts and retries still use the machine's clock.
func WithClock(clock bridge.Clock) client.Option { return internals.WithClock(clock) }

// WithWrappers passes the handlers of RunWorker and RunBatches through these functions, which a wrapper of the Client can't do.
func WithWrappers(job func(client.JobHandler) client.JobHandler, batch func(client.BatchHandler) client.BatchHandler) client.Option {
	return internals.WithWrappers(job, batch)
}

// ExistingTopicsOnly makes a message for a topic that does not exist fail with ErrUnknownTopic, also if the cluster creates topics
// automatically.
func ExistingTopicsOnly() client.PublisherOption { return internals.ExistingTopicsOnly() }

// OnEndOffset sets a function that is called, before the first message, with the offset at which UntilEnd stops in each partition.
// Transaction markers and aborted messages may lie between the last message and that offset.
func OnEndOffset(f func(partition int32, end int64)) client.ConsumerOption {
	return internals.OnEndOffset(f)
}

// MemberName replaces the client's name (WithName) as the member's MemberInfo.ClientID, for example by an address at which other
// members can reach it.
func MemberName(name string) client.GroupOption { return internals.MemberName(name) }

// Output is a buffer to which the handlers of a group member write.
type Output = bridge.Output[client.TopicPartition]

// CommitAfter makes a member treat the output of its handlers like the messages that they publish: automatic commits wait for it, also at
// a rebalance and a stop, and no commit passes its limit. Group.Commit does not wait, so flush the output first.
func CommitAfter(o Output) client.GroupOption { return internals.CommitAfter(o) }

// CopartitionedSets is Copartitioned for each of these sets of topics, and not between them. Any other topic is a set of its own. So
// members get equal shares also if each set has fewer partitions than there are members. All members must name the same sets, or use
// Copartitioned, which the group may then fall back to.
func CopartitionedSets(sets ...[]string) client.GroupOption { return internals.CopartitionedSets(sets) }
