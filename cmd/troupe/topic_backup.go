package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/importer"
)

// backingUp is a backup in progress.
type backingUp struct {
	remote
	dir    string
	client *kgo.Client
	admin  *kadm.Client
	topic  kadm.TopicDetail
	backup topicBackup
	says   io.Writer
	// deleteRetention is delete.retention.ms, or 0 if the client may not see it.
	deleteRetention time.Duration
}

// findsLeadersSoon makes a client look up a topic again after a failure, instead of using what it got seconds ago.
var findsLeadersSoon = kgo.MetadataMinAge(100 * time.Millisecond)

func (s shell) topicBackup() *cobra.Command {
	var b backingUp
	c := &cobra.Command{
		Use:   "backup TOPIC --to DIR",
		Short: "Copy the records and configs of a topic into a directory",
		Long: "The backup has all records that are committed when it begins, with their offsets and timestamps, and the offsets\n" +
			"that groups have committed. `troupe topic restore` makes a topic of it, in any cluster. Records of aborted\n" +
			"transactions are left out, and no transaction is split. If compaction runs meanwhile, the backup has the newer\n" +
			"records, too. If retention may delete records meanwhile, fork the topic first, and back up the fork.",
		Example: "  troupe topic backup orders --to /backup/orders",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeTopics(&b.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if b.dir == "" {
			return misusef("--to DIR is required: the directory for the backup")
		}
		b.says = c.ErrOrStderr()
		if err := b.run(c.Context(), args[0]); err != nil {
			return fmt.Errorf("backing up %s: %w", args[0], err)
		}
		if b.asJSON {
			return printJSON(c.OutOrStdout(), b.backup)
		}
		records := int64(0)
		for _, p := range b.backup.Partitions {
			records += p.Records
		}
		_, err := fmt.Fprintf(c.OutOrStdout(), "backed up %s: %s in %s, %d bytes in %s\n", args[0], counted(records, "record"),
			counted(int64(len(b.backup.Partitions)), "partition"), b.backup.bytes(), b.dir)
		return err
	}
	s.remoteFlags(c, &b.remote)
	c.Flags().StringVar(&b.dir, "to", "", "the `DIR` for the backup; it must be empty, or not exist")
	return c
}

func (b *backingUp) run(ctx context.Context, topic string) (err error) {
	if b.client, err = b.connect(ctx, findsLeadersSoon); err != nil {
		return err
	}
	defer b.client.Close()
	b.admin = kadm.NewClient(b.client)
	if b.topic, err = topicNamed(ctx, b.admin, topic); err != nil {
		return err
	}
	b.backup = topicBackup{Topic: topic, Created: time.Now().UTC(), Partitions: make([]partitionBackup, len(b.topic.Partitions))}
	if err := b.readConfigs(ctx); errors.Is(err, kerr.TopicAuthorizationFailed) {
		fmt.Fprintf(b.says, "the backup has no configs: to see those of %s, you need describe-configs on it\n", topic)
	} else if err != nil {
		return err
	}
	// Offsets that are committed later could be ahead of the records.
	if b.backup.Groups, err = groupsOf(ctx, b.admin, topic); err != nil {
		return err
	}
	starts, err := b.listOffsets(ctx, b.admin.ListStartOffsets)
	if err != nil {
		return err
	}
	for p, start := range starts {
		b.backup.Partitions[p] = partitionBackup{Partition: int32(p), Start: start, End: start, Files: []backedFile{}}
	}
	if err := makeEmptyDir(b.dir); err != nil {
		return err
	}
	if err := b.copyRecords(ctx); err != nil {
		return fmt.Errorf("%w; the backup in %s is incomplete, delete it", err, b.dir)
	}
	b.backup.limitGroups()
	return b.backup.write(b.dir)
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

// readConfigs adds the configs that were set for the topic, without those of an import.
func (b *backingUp) readConfigs(ctx context.Context) error {
	all, err := configsOfTopic(ctx, b.admin, b.backup.Topic)
	if err != nil {
		return err
	}
	b.backup.Configs = map[string]string{}
	for _, c := range all {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil && !slices.Contains(importer.OwnConfigs, c.Key) {
			b.backup.Configs[c.Key] = *c.Value
		}
	}
	retention := all["delete.retention.ms"]
	b.deleteRetention, _ = time.ParseDuration(retention.MaybeValue() + "ms") // 0 only makes the backup verify more
	return nil
}

// configsOfTopic returns all configs of a topic, by name.
func configsOfTopic(ctx context.Context, admin *kadm.Client, topic string) (map[string]kadm.Config, error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("requesting the configs: %w", err)
	}
	all := map[string]kadm.Config{}
	for _, r := range described {
		if r.Err != nil {
			return nil, fmt.Errorf("requesting the configs: %w", r.Err)
		}
		for _, c := range r.Configs {
			all[c.Key] = c
		}
	}
	return all, nil
}
