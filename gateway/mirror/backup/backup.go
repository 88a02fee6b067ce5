package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Options are what a backup and a restore need.
type Options struct {
	Client *kgo.Client
	// Dir is the backup's directory.
	Dir string
	// Says gets warnings and, unless Quiet is set, a line of progress for each partition.
	Says  io.Writer
	Quiet bool
	// AcceptLoss lets a backup lack what it should have, and lets a restore create records that may decode with other schemas.
	AcceptLoss bool
}

// backingUp is a backup in progress.
type backingUp struct {
	Options
	admin  *kadm.Client
	topic  kadm.TopicDetail
	backup Backup
	// deleteRetention is delete.retention.ms, or 0 if the client may not see it.
	deleteRetention time.Duration
	// losses are what the backup would lack, with the remedies, since the last checkLosses.
	losses []string
}

// Create backs up a topic. The directory must be empty, or not exist.
func Create(ctx context.Context, topic string, o Options) (Backup, error) {
	b := &backingUp{Options: o, admin: kadm.NewClient(o.Client)}
	err := b.run(ctx, topic)
	return b.backup, err
}

func (b *backingUp) run(ctx context.Context, topic string) (err error) {
	if b.topic, err = kafkaclient.TopicNamed(ctx, b.admin, topic); err != nil {
		return err
	}
	b.backup = Backup{Topic: topic, Created: time.Now().UTC(), Partitions: make([]Partition, len(b.topic.Partitions))}
	if b.backup.Cluster, err = clusterID(ctx, b.admin); err != nil {
		return err
	}
	if err := b.readConfigs(ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		b.lacks("the backup has no configs: to see those of %s, you need describe-configs on it", topic)
	} else if err != nil {
		return err
	}
	// Offsets that are committed later could be ahead of the records.
	if err := b.readGroups(ctx); err != nil {
		return err
	}
	if err := b.checkLosses(); err != nil {
		return fmt.Errorf("%w; nothing was written", err)
	}
	starts, err := b.listOffsets(ctx, b.admin.ListStartOffsets)
	if err != nil {
		return err
	}
	for p, start := range starts {
		b.backup.Partitions[p] = Partition{Partition: int32(p), Start: start, End: start, Files: []File{}}
	}
	if err := makeEmptyDir(b.Dir); err != nil {
		return err
	}
	if err = b.copyRecords(ctx); err == nil {
		err = cmp.Or(b.readSchemas(ctx), b.checkLosses())
	}
	if err != nil {
		return fmt.Errorf("%w; the backup in %s is incomplete, delete it", err, b.Dir)
	}
	b.backup.limitGroups()
	b.sayOmitted()
	return b.backup.write(b.Dir)
}

func clusterID(ctx context.Context, admin *kadm.Client) (string, error) {
	described, err := admin.BrokerMetadata(ctx)
	if err != nil {
		return "", fmt.Errorf("requesting the cluster's id: %w", err)
	}
	return described.Cluster, nil
}

func makeEmptyDir(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	files, err := os.ReadDir(dir)
	if err == nil && len(files) > 0 {
		return fmt.Errorf("%s is not empty: choose another directory", dir)
	}
	return err
}

// readConfigs adds the configs that are in effect for the topic, without those of an import and of delayed delivery.
func (b *backingUp) readConfigs(ctx context.Context) error {
	all, err := kafkaclient.ConfigsOfTopic(ctx, b.admin, b.backup.Topic)
	if err != nil {
		return err
	}
	b.backup.Configs, b.backup.Inherited = map[string]string{}, map[string]string{}
	values := map[string]string{}
	for _, c := range all {
		values[c.Key] = c.MaybeValue()
		switch kind := kinds.OfConfig(c.Key); {
		case c.Value == nil:
		case c.Source != kmsg.ConfigSourceDynamicTopicConfig:
			if kind == kinds.TopicConfigs {
				b.backup.Inherited[c.Key] = *c.Value
			}
		case kind.CarriedBy(kinds.Backup), kind == kinds.Placement: // the restore leaves those out
			b.backup.Configs[c.Key] = *c.Value
		case kind != kinds.Cluster:
			fmt.Fprintf(b.Says, "the backup is without %s=%q: %s\n", c.Key, *c.Value, kind.In(kinds.Backup).Note)
		}
	}
	if values[msg.DelayTargetConfig] != "" {
		maps.Copy(b.backup.Inherited, kinds.KeepsPending)
	}
	if kinds.IsUnfinishedCopy(values) {
		b.lacks("%s: back up the original", kinds.DescribeUnfinishedCopy(b.backup.Topic, "backup"))
	}
	b.deleteRetention, _ = time.ParseDuration(values["delete.retention.ms"] + "ms") // 0 only makes the backup verify more
	return nil
}
