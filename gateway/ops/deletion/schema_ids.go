package deletion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/wal/record"
)

const (
	// skippedIDs leaves room for the schemas that are registered while the topic is being read.
	skippedIDs = 100_000
	// assumedLastID stands for the last id of a registry that can't be read.
	assumedLastID = 100_000_000
)

// schemaIDs changes the lowest id that the registry gives to a new schema.
type schemaIDs struct {
	cl    *kgo.Client
	admin *kadm.Client

	// first is the lowest id that is safe after the deletion, or 0 if the config can't be read.
	first int
	// last is the last id of the registry, which may be assumed.
	last int
	undo []kadm.AlterConfig
}

// raise sets the config to first, unless the registry has no id that a new schema could get.
func (s *schemaIDs) raise(ctx context.Context) error {
	last, unread := s.lastID(ctx)
	if unread != nil {
		last = assumedLastID
	}
	s.last = last
	before, err := s.describe(ctx)
	if err != nil {
		return fmt.Errorf("reading the config: %w", err)
	}
	lowest, _ := strconv.Atoi(before.MaybeValue()) // the node has validated it
	if unread == nil && last < lowest {
		s.first = lowest
		return nil
	}
	s.first = max(last, lowest) + skippedIDs
	if err := s.alter(ctx, []kadm.AlterConfig{{Name: before.Key, Value: new(strconv.Itoa(s.first))}}); err != nil {
		return fmt.Errorf("changing the config: %w", err)
	}
	s.undo = []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: before.Key}}
	if before.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig {
		s.undo = []kadm.AlterConfig{{Name: before.Key, Value: before.Value}}
	}
	return nil
}

// remedy says how to do what raise could not. It has a command only if that is known not to lower the config.
func (s *schemaIDs) remedy() string {
	if s.first == 0 {
		return fmt.Sprintf("use `troupe cluster config` to raise %s to %d above both its present value and %d", configs.MinSchemaID,
			skippedIDs, s.last)
	}
	return fmt.Sprintf("run `troupe cluster config --set %s=%d`", configs.MinSchemaID, s.first)
}

// revert undoes raise, for a topic that stays.
func (s *schemaIDs) revert(ctx context.Context) {
	if s.undo != nil {
		_ = s.alter(ctx, s.undo) // a failure only leaves some ids unused
	}
}

// describe returns the config of one node, since the cluster's defaults would lack a static value.
func (s *schemaIDs) describe(ctx context.Context) (kadm.Config, error) {
	cluster, err := s.admin.BrokerMetadata(ctx)
	if err != nil {
		return kadm.Config{}, err
	}
	described, err := s.admin.DescribeBrokerConfigs(ctx, cluster.Controller)
	if err != nil {
		return kadm.Config{}, err
	}
	for _, node := range described {
		if node.Err != nil {
			return kadm.Config{}, kafkaclient.SayWhy(node.Err, node.ErrMessage)
		}
		if i := slices.IndexFunc(node.Configs, func(c kadm.Config) bool { return c.Key == configs.MinSchemaID }); i >= 0 {
			return node.Configs[i], nil
		}
	}
	return kadm.Config{}, errors.New("the cluster does not have it")
}

func (s *schemaIDs) alter(ctx context.Context, changes []kadm.AlterConfig) error {
	responses, err := s.admin.AlterBrokerConfigs(ctx, changes)
	for _, r := range responses {
		err = errors.Join(err, kafkaclient.SayWhy(r.Err, r.ErrMessage))
	}
	return err
}

// lastID returns the highest id in the topic, or 0 if there is no topic. It reads all partitions, since an unusable topic may have several.
func (s *schemaIDs) lastID(ctx context.Context) (last int, _ error) {
	topics, err := s.admin.ListTopics(ctx, msg.SchemasTopic)
	if err != nil {
		return 0, err
	}
	topic := topics[msg.SchemasTopic]
	if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
		return 0, nil
	}
	starts, err := kafkaclient.CompleteOffsets(s.admin.ListStartOffsets(ctx, msg.SchemasTopic))
	if err != nil {
		return 0, err
	}
	for _, p := range topic.Partitions {
		id, err := s.lastIDIn(ctx, topic, p, starts[msg.SchemasTopic][p.Partition].Offset)
		if err != nil {
			return 0, err
		}
		last = max(last, id)
	}
	return last, topic.Err
}

func (s *schemaIDs) lastIDIn(ctx context.Context, topic kadm.TopicDetail, p kadm.PartitionDetail, next int64) (last int, _ error) {
	visit := func(b record.Batch, visible bool) error {
		next = max(next, b.LastOffset()+1)
		if !visible {
			return nil
		}
		for r, err := range b.Records() {
			if err != nil {
				return err
			}
			one := catalog.New() // so that memory does not grow with the registry
			_ = one.Apply(r)     // the registry skips what it can't read, too
			last = max(last, one.LastID())
		}
		return nil
	}
	for {
		from := next
		q := kafkaclient.NewFetch(topic, p.Partition, from, 256<<10)
		q.MinBytes = 0
		response, err := q.RequestWith(ctx, s.cl.Broker(int(p.Leader)))
		if err != nil {
			return 0, err
		}
		fetched, err := kafkaclient.Fetched(response)
		if err != nil {
			return 0, err
		}
		if err := kafkaclient.EachBatch(fetched, visit); err != nil || next >= fetched.HighWatermark {
			return last, err
		}
		if next == from {
			return 0, errors.New("the leader does not return the records that it has announced")
		}
	}
}
