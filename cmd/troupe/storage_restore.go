package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func (s shell) storageRestore() *cobra.Command {
	var o operator
	var q adminapi.Restore
	var name string
	c := &cobra.Command{
		Use:   "restore TOPIC",
		Short: "Bring a deleted or spoiled topic back from a restore point",
		Long: "The topic gets the records, offsets and configs that it had in the newest point that has it. It appears when it is\n" +
			"complete, and never replaces another one. The offsets of groups and the states of queues are not restored. If the command\n" +
			"is interrupted, the node gives up after a minute. If the points are not one history, as when the topic was created again,\n" +
			"it lists them, and needs --at. For the whole cluster, see serve --restore-from.",
		Example: "  troupe storage restore orders\n  troupe storage restore orders --at 3h --as orders-before",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := convertUnits(c.ErrOrStderr(), q.Configs); err != nil {
			return err
		}
		if at, err := parseStart(q.At, time.Now()); err == nil && at.time != nil {
			q.At = rfc3339(*at.time)
		}
		if err := restore.At(q.At).Check(); err != nil {
			return misusef("invalid --at: %v, or a duration ago such as 3h", err)
		}
		q.Source = args[0]
		done, err := o.restoreTopic(c, cmp.Or(name, q.Source), q)
		if err != nil {
			return err
		}
		for _, warning := range done.Warnings {
			fmt.Fprintln(c.ErrOrStderr(), "warning:", warning)
		}
		if o.asJSON {
			return printJSON(c.OutOrStdout(), done)
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "restored %s from point %s: %s\nthe offsets of groups and the states of queues are not "+
			"restored: see `troupe group reset`\n", done.Topic, done.Point, counted(int64(done.Partitions), "partition"))
		return err
	}
	s.operatorFlags(c, &o)
	c.Flags().StringVar(&name, "as", "", "the `NAME` of the new topic; by default that of the topic in the point")
	c.Flags().StringVar(&q.At, "at", "",
		"the id of a `POINT`, or the latest time for one: 2006-01-02T15:04:05Z, or a duration ago such as 3h")
	c.Flags().Var(assignments{&q.Configs}, "set", "a topic config that replaces that of the point, `KEY=VALUE`"+unitsHelp)
	c.Flags().BoolVar(&q.AllowGaps, "allow-gaps", false, "if objects are missing or corrupt, restore the other records, and name the gaps")
	return c
}

func (o *operator) restoreTopic(c *cobra.Command, name string, q adminapi.Restore) (now adminapi.Restoring, err error) {
	if now, err = o.api().Restore(c.Context(), name, q); err != nil {
		return now, err
	}
	out := c.ErrOrStderr()
	if o.asJSON {
		out = nil
	}
	err = progress(c.Context(), out, func(ctx context.Context) (_ step, err error) {
		now, err = o.api().Restoring(ctx, name)
		says := fmt.Sprintf("%s of %s downloaded", sized(now.Downloaded), sized(now.Bytes))
		if now.Point == "" {
			says = "checking the restore points"
		} else if now.Bytes == 0 {
			says = "nothing has to be downloaded"
		}
		if now.Retrying != "" {
			says += "; retrying: " + printable(now.Retrying, "")
		}
		return step{done: now.Downloaded, all: now.Bytes, says: says, finished: now.Done}, err
	})
	return now, err
}
