package clientinternal

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/internal/bridge"
)

// internals has the methods of the type with that name in the package client. If the two differ, every test of this module's commands
// fails at its start. A result of the type any implements an interface of this package.
var internals = bridge.Client.(interface {
	ConnectKafka(ctx context.Context, url string, opts []client.Option, franz []kgo.Opt) (*kgo.Client, error)
	ExplainTLS(err error) string
	WithFranzObserver(log kgo.Logger, hooks []kgo.Hook) client.Option
	WithSilenceLimit(d time.Duration) client.Option
	WithClock(clock bridge.Clock) client.Option
	WithWrappers(job func(client.JobHandler) client.JobHandler, batch func(client.BatchHandler) client.BatchHandler) client.Option
	ExistingTopicsOnly() client.PublisherOption
	OnEndOffset(f func(partition int32, end int64)) client.ConsumerOption
	MemberName(name string) client.GroupOption
	CommitAfter(o Output) client.GroupOption
	CopartitionedSets(sets [][]string) client.GroupOption

	Observers(c client.Client) (*slog.Logger, client.Hooks)
	LossLogger(c client.Client) *slog.Logger
	GroupOf(ctx context.Context) string
	IsTransient(err error) bool
	DescribeTopic(ctx context.Context, c client.Client, name string) (client.TopicInfo, TopicID, map[string]string, error)
	CountPartitions(ctx context.Context, c client.Client, topic string) (int, error)
	Offsets(ctx context.Context, c client.Client, topic string, partitions []int32, at client.Start) (map[int32]int64, error)
	StableOffsets(ctx context.Context, c client.Client, group string, partitions []client.TopicPartition) (
		map[client.TopicPartition]Offset, error)
	SetGroupOffsets(ctx context.Context, c client.Client, group string, next map[client.TopicPartition]Offset) error
	ClientName(c client.Client) string
	Join(ctx context.Context, c client.Client, group string, topics []string, opts []client.GroupOption) (any, error)
	NewPartitionReader(c client.Client) (any, error)
})
