package client

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/internal/bridge"
)

// internals has what only Troupe's own packages use. They call it through gateway/clientinternal, which documents it.
type internals struct{}

func init() { bridge.Client = internals{} }

type (
	committedOffset = bridge.Offset
	takenMessages   = bridge.Fetched[Message]
	timeSource      = bridge.Clock
)

func (internals) ConnectKafka(ctx context.Context, url string, opts []Option, franz []kgo.Opt) (*kgo.Client, error) {
	return connectFranz(ctx, url, opts, franz)
}

func (internals) ExplainTLS(err error) string { return explainCertificate(err) }

func (internals) WithFranzObserver(log kgo.Logger, hooks []kgo.Hook) Option {
	return func(c *config) { c.observer = franzObserver{log, hooks} }
}

func (internals) WithSilenceLimit(d time.Duration) Option {
	return func(c *config) { c.silenceLimit = d }
}

func (internals) WithClock(clock timeSource) Option { return func(c *config) { c.clock = clock } }

func (internals) WithWrappers(job func(JobHandler) JobHandler, batch func(BatchHandler) BatchHandler) Option {
	return func(c *config) { c.wrapJob, c.wrapBatch = job, batch }
}

func (internals) ExistingTopicsOnly() PublisherOption {
	return func(c *publisherConfig) { c.createsTopics = false }
}

func (internals) OnEndOffset(f func(partition int32, end int64)) ConsumerOption {
	return func(c *consumerConfig) { c.onEnd = f }
}

func (internals) MemberName(name string) GroupOption {
	return func(c *groupConfig) { c.memberName = name }
}

func (internals) CommitAfter(o bridge.Output[TopicPartition]) GroupOption {
	return func(c *groupConfig) { c.output = o }
}

func (internals) CopartitionedSets(sets [][]string) GroupOption {
	return func(c *groupConfig) { c.copartitioned, c.sets = true, append(topicSets{}, sets...) }
}

func (internals) Observers(c Client) (*slog.Logger, Hooks) {
	return c.inner().cfg.log, c.inner().cfg.hooks
}

func (internals) LossLogger(c Client) *slog.Logger { return c.inner().cfg.lossLog() }

func (internals) GroupOf(ctx context.Context) string {
	if h, ok := ctx.Value(handlerCallsKey{}).(*handlerCalls); ok {
		return h.group
	}
	return ""
}

func (internals) IsTransient(err error) bool {
	return repeatable(err) && !errors.Is(err, errUnreadable)
}

func (internals) DescribeTopic(ctx context.Context, c Client, name string) (TopicInfo, bridge.TopicID, map[string]string, error) {
	d, err := c.inner().describeTopic(ctx, name)
	return d.TopicInfo, d.ID, d.Configs, err
}

func (internals) Offsets(ctx context.Context, c Client, topic string, partitions []int32, at Start) (map[int32]int64, error) {
	return c.inner().backend.admin().offsets(ctx, topic, partitions, at)
}

func (internals) CountPartitions(ctx context.Context, c Client, topic string) (int, error) {
	ctx, cancel := c.inner().cfg.withTimeout(ctx)
	defer cancel()
	d, err := c.inner().backend.admin().describe(ctx, topic)
	return len(d.Partitions), wrapError("describing topic "+topic, err)
}

func (internals) StableOffsets(ctx context.Context, c Client, group string, partitions []TopicPartition) (
	map[TopicPartition]committedOffset, error) {
	ctx, cancel := c.inner().cfg.withTimeout(ctx)
	defer cancel()
	offsets, err := c.inner().backend.admin().stableOffsets(ctx, group, partitions)
	return offsets, wrapError("looking up the offsets of group "+group, err)
}

func (internals) SetGroupOffsets(ctx context.Context, c Client, group string, next map[TopicPartition]committedOffset) error {
	return setGroupOffsets(ctx, c.inner(), group, next)
}

func (internals) ClientName(c Client) string { return c.inner().cfg.name }

func (internals) Join(ctx context.Context, c Client, group string, topics []string, opts []GroupOption) (any, error) {
	return c.inner().joinBare(ctx, group, topics, opts)
}

func (internals) NewPartitionReader(c Client) (any, error) { return c.inner().newPartitionReader() }
