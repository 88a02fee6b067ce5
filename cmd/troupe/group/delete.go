package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/offsetsfile"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

func deleteCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var acceptLoss bool
	c := &cobra.Command{
		Use:   "delete GROUP…",
		Short: "Delete groups without members, and their committed offsets",
		Long: "If only some of the groups can be deleted, it prints the offsets that those had.\n" +
			"A group " + redrive.GroupPrefix + "GROUP remembers which dead letters were sent back, so deleting it needs --accept-loss.",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r)
	c.RunE = func(c *cobra.Command, names []string) error {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		admin, err := r.Admin(c.Context())
		if err != nil {
			return err
		}
		defer admin.Close()
		if err := checkRedrives(acceptLoss, names...); err != nil {
			return err
		}
		var before map[string]kadm.OffsetResponses
		if len(names) > 1 {
			before = positionsOfGroups(c.Context(), admin, names)
		}
		gone, failure := deleteGroups(c.Context(), admin, names)
		if r.AsJSON {
			err = cli.PrintJSON(c.OutOrStdout(), gone)
		}
		for _, g := range gone {
			if !r.AsJSON {
				fmt.Fprintf(c.OutOrStdout(), "deleted %s\n", cli.Printable(g, ""))
			}
			if failure != nil {
				NoteOldOffsets(c.ErrOrStderr(), g, before[g])
			}
		}
		return errors.Join(err, failure)
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, redriveLossHelp)
	return c
}

const redriveLossHelp = "also delete the offsets of a redrive, so that the next one sends all dead letters again"

// checkRedrives returns an error if a group has the progress of a redrive, unless its loss is accepted.
func checkRedrives(acceptLoss bool, groups ...string) error {
	for _, name := range groups {
		if of, isRedrive := strings.CutPrefix(name, redrive.GroupPrefix); isRedrive && !acceptLoss {
			return fmt.Errorf("the offsets of %s say which dead letters were sent back to %s, and without them the next redrive sends all "+
				"letters again; nothing was changed: to delete them nevertheless, add --accept-loss", name, of)
		}
	}
	return nil
}

// deleteGroups returns the groups that were deleted, and the errors of the others.
func deleteGroups(ctx context.Context, admin *kadm.Client, names []string) (gone []string, failure error) {
	gone = []string{}
	responses, unsent := admin.DeleteGroups(ctx, names...)
	for _, name := range names {
		r, responded := responses[name]
		err := r.Err
		if !responded {
			err = whyUnsent(name, unsent)
		}
		switch {
		case !responded && !cli.LacksRight(err):
			err = fmt.Errorf("group %s may still exist: %w", name, err)
		case err == nil:
			gone = append(gone, name)
		case errors.Is(err, kerr.NonEmptyGroup) && strings.HasPrefix(name, msg.DelayGroupPrefix):
			err = belongsToScheduler(name)
		case errors.Is(err, kerr.NonEmptyGroup):
			err = fmt.Errorf("group %s has members; stop them first: `troupe group describe %s` shows them", name, cli.ShellWord(name))
		case errors.Is(err, kerr.GroupIDNotFound):
			err = Missing(name)
		default:
			err = fmt.Errorf("group %s: %w", name, err)
		}
		failure = errors.Join(failure, err)
	}
	return gone, failure
}

// whyUnsent returns the part of an error of DeleteGroups that concerns one group.
func whyUnsent(group string, err error) error {
	if parts, ok := errors.AsType[*kadm.ShardErrors](err); ok {
		for _, part := range parts.Errs {
			if q, ok := part.Req.(*kmsg.DeleteGroupsRequest); ok && slices.Contains(q.Groups, group) {
				return part.Err
			}
		}
	}
	return cmp.Or(err, errors.New("the response does not have it"))
}

// positionsOfGroups is overview.Positions for several groups. It has no offsets for those that it fails for.
func positionsOfGroups(ctx context.Context, admin *kadm.Client, names []string) map[string]kadm.OffsetResponses {
	all := map[string]kadm.OffsetResponses{}
	var others []string
	for name, g := range admin.FetchManyOffsets(ctx, names...) {
		all[name] = g.Fetched
		if len(g.Fetched) == 0 && (g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound)) {
			others = append(others, name)
		}
	}
	for name, g := range overview.ShareOffsets(ctx, admin, others...) {
		all[name] = overview.AsCommitted(g.Offsets)
	}
	return all
}

// NoteOldOffsets prints what it takes to undo a change of offsets.
func NoteOldOffsets(w io.Writer, group string, had kadm.OffsetResponses) {
	var offsets []offsetsfile.Offset
	for _, o := range had.Sorted() {
		offsets = append(offsets, offsetsfile.Offset{Topic: o.Topic, Partition: o.Partition, At: o.At})
	}
	if len(offsets) > 0 {
		fmt.Fprintf(w, "group %s had these offsets, as TOPIC,PARTITION,OFFSET:\n%s", cli.Printable(group, ""),
			offsetsfile.Format(offsets))
	}
}
