package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/backup"
)

// findsLeadersSoon makes a client look up a topic again after a failure, instead of using what it got seconds ago.
var findsLeadersSoon = kgo.MetadataMinAge(100 * time.Millisecond)

func (s shell) topicBackup() *cobra.Command {
	var r remote
	var dir string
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
	c.ValidArgsFunction = completeTopics(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if dir == "" {
			return misusef("--to DIR is required: the directory for the backup")
		}
		b, err := r.backUp(c.Context(), args[0], dir, c.ErrOrStderr())
		if err != nil {
			return fmt.Errorf("backing up %s: %w", args[0], err)
		}
		if r.asJSON {
			return printJSON(c.OutOrStdout(), b)
		}
		records := int64(0)
		for _, p := range b.Partitions {
			records += p.Records
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "backed up %s: %s in %s, %d bytes in %s\n", args[0], counted(records, "record"),
			counted(int64(len(b.Partitions)), "partition"), b.Bytes(), dir)
		return err
	}
	s.remoteFlags(c, &r)
	c.Flags().StringVar(&dir, "to", "", "the `DIR` for the backup; it must be empty, or not exist")
	return c
}

// backUp connects, and makes a backup.
func (r *remote) backUp(ctx context.Context, topic, dir string, says io.Writer) (backup.Backup, error) {
	cl, err := r.connect(ctx, findsLeadersSoon)
	if err != nil {
		return backup.Backup{}, err
	}
	defer cl.Close()
	return backup.Create(ctx, topic, backup.Options{Client: cl, Dir: dir, Says: says, Quiet: r.asJSON})
}
