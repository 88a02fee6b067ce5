package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/serve"
	"github.com/troupe/troupe/wal/objects"
	objectkeys "github.com/troupe/troupe/wal/remote"
)

// moveProgressInterval is the time between two lines of progress.
const moveProgressInterval = 10 * time.Second

// storeMove has the flags of storage move.
type storeMove struct {
	from, to, id     string
	copyOnly, cancel bool
}

func moveCommand(s cli.Shell) *cobra.Command {
	var m storeMove
	c := &cobra.Command{
		Use:   "move",
		Short: "Move a cluster's objects to another object store",
		Long: "move copies and verifies all objects while the cluster runs. It then closes the old store for uploads, copies the rest,\n" +
			"and opens the new store. Afterwards, do a rolling restart with the new --object-store. The old store keeps its objects.\n" +
			"If the command is interrupted, run it again. To go back, swap --from and --to.\n\n" +
			"If the new store needs another key, set TO_AWS_ACCESS_KEY_ID and TO_AWS_SECRET_ACCESS_KEY.",
		Example: "  troupe storage move --from /mnt/shared/troupe --to 's3://events/prod?region=eu-west-1'",
		Args:    cli.Arguments(cobra.NoArgs),
		RunE:    func(c *cobra.Command, _ []string) error { return m.run(c, s.Lookup) },
	}
	f := c.Flags()
	f.StringVar(&m.from, "from", "", "the cluster's `store`, as in --object-store")
	f.StringVar(&m.to, "to", "", "the new `store`")
	f.StringVar(&m.id, "storage-id", "", "`id` of the cluster's objects, if several clusters share the store")
	f.BoolVar(&m.copyOnly, "copy-only", false, "copy and verify, but leave the cluster on its store")
	f.BoolVar(&m.cancel, "cancel", false, "open the old store again, after a move was killed")
	return c
}

func (m *storeMove) run(c *cobra.Command, lookup func(string) (string, bool)) error {
	if m.from == "" || (m.to == "") != m.cancel || m.cancel && m.copyOnly {
		return cli.Misusef("give --from with --to, or --from with --cancel")
	}
	from, err := serve.OpenObjectStore(m.from, lookup)
	if err != nil {
		return cli.Misusef("--from: %v", err)
	}
	to, err := serve.OpenObjectStore(m.to, targetVariables(lookup))
	if err != nil {
		return cli.Misusef("--to: %v", err)
	}
	id, err := m.storageID(c.Context(), from)
	if err != nil {
		return err
	}
	if !m.cancel {
		return m.move(c, objects.Move{From: from, To: to, ID: id, Collected: isUploadKey, Progress: printMoveProgress(c)})
	}
	if err := objects.CancelMove(c.Context(), from, id); err != nil {
		return fmt.Errorf("cancelling the move: %w", err)
	}
	fmt.Fprintln(c.OutOrStdout(), "the cluster keeps its store, which is open for uploads")
	return nil
}

func (m *storeMove) move(c *cobra.Command, move objects.Move) error {
	if err := objects.Check(c.Context(), move.To, func(objects.Operation) {}); err != nil {
		return fmt.Errorf("checking the new store: %w", err)
	}
	run, next := move.Run, fmt.Sprintf("the store has moved: uploads resume when you restart each node with the object store %q", m.to)
	if m.copyOnly {
		run, next = move.Copy, "the cluster keeps its store until you run this command without --copy-only"
	}
	moved, err := run(c.Context())
	if err != nil {
		return fmt.Errorf("moving the object store: %w", err)
	}
	fmt.Fprintf(c.OutOrStdout(), "%s\n%s\n", describeMoved(moved), next)
	return nil
}

func (m *storeMove) storageID(ctx context.Context, store objects.Store) (string, error) {
	if m.id != "" {
		return m.id, nil
	}
	ids, err := objects.StorageIDs(ctx, store)
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", errors.New("no cluster has a marker in the store of --from: give the --object-store of the nodes")
	case len(ids) > 1:
		slices.Sort(ids)
		return "", cli.Misusef("the store has the storage ids %q: give --storage-id, which a node returns for GET /admin/storage", ids)
	}
	return ids[0], nil
}

// targetVariables replaces the access key as a whole, so that the source's session token is never sent with the target's key.
func targetVariables(lookup func(string) (string, bool)) func(string) (string, bool) {
	key := []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}
	replaced := slices.ContainsFunc(key, func(name string) bool {
		value, _ := lookup("TO_" + name)
		return strings.TrimSpace(value) != ""
	})
	return func(name string) (string, bool) {
		if replaced && slices.Contains(key, name) {
			name = "TO_" + name
		}
		return lookup(name)
	}
}

func isUploadKey(key string) bool {
	_, valid := objectkeys.ParseKey(key)
	return valid
}

func printMoveProgress(c *cobra.Command) func(objects.Moved) {
	printed := time.Now()
	return func(m objects.Moved) {
		if time.Since(printed) >= moveProgressInterval {
			printed = time.Now()
			fmt.Fprintln(c.ErrOrStderr(), describeMoved(m))
		}
	}
}

func describeMoved(m objects.Moved) string {
	return fmt.Sprintf("objects verified: %d (%d bytes), copied: %d", m.Objects, m.Bytes, m.Copied)
}
