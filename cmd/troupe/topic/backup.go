package topic

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/backup"
)

func backupCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var o backup.Options
	c := &cobra.Command{
		Use:   "backup TOPIC --to DIR",
		Short: "Copy the records and configs of a topic into a directory",
		Long: "The backup has all records that are committed when it begins, with their offsets and timestamps, and the offsets\n" +
			"that groups have committed. `troupe topic restore` makes a topic of it, in any cluster. Records of aborted\n" +
			"transactions are left out, and no transaction is split. If compaction runs meanwhile, the backup has the newer\n" +
			"records, too. If retention may delete records meanwhile, fork the topic first, and back up the fork.",
		Example: "  troupe topic backup orders --to /backup/orders",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.Dir == "" {
			return cli.Misusef("--to DIR is required: the directory for the backup")
		}
		o.Says, o.Quiet = c.ErrOrStderr(), r.AsJSON
		b, err := backUp(c.Context(), &r, args[0], o)
		if err != nil {
			return fmt.Errorf("backing up %s: %w", args[0], err)
		}
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), b)
		}
		records := int64(0)
		for _, p := range b.Partitions {
			records += p.Records
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "backed up %s: %s in %s, %d bytes in %s\n", args[0], wording.Counted(records, "record"),
			wording.Counted(len(b.Partitions), "partition"), b.Bytes(), o.Dir)
		return err
	}
	s.RemoteFlags(c, &r)
	c.Flags().StringVar(&o.Dir, "to", "", "the `DIR` for the backup; it must be empty, or not exist")
	c.Flags().BoolVar(&o.AcceptLoss, "accept-loss", false,
		"continue although the backup lacks configs, offsets or schemas, or may split a transaction; without it, the error names each case")
	return c
}

// backUp connects, and makes a backup.
func backUp(ctx context.Context, r *cli.Remote, topic string, o backup.Options) (backup.Backup, error) {
	cl, err := r.Connect(ctx, cli.FindsLeadersSoon)
	if err != nil {
		return backup.Backup{}, err
	}
	defer cl.Close()
	o.Client = cl
	return backup.Create(ctx, topic, o)
}
