package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// backupAttempts is how many attempts may fail before the command does. They outlast an election.
const backupAttempts = 5

func backupCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "backup",
		Short: "Take a restore point of the whole cluster now",
		Long: "Writes a restore point to the cluster's object store, and waits until it is complete. It has all records that were\n" +
			"committed before the command began, and uploads only what the last point lacks. For regular points, set the broker\n" +
			"config restore.points.enable=true.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		b := &awaitedPoint{api: o.API(), timeout: o.Timeout, heardAt: time.Now()}
		if !o.AsJSON {
			return cli.Progress(c.Context(), c.OutOrStdout(), b.look)
		}
		if err := cli.Progress(c.Context(), nil, b.look); err != nil {
			return err
		}
		return cli.PrintJSON(c.OutOrStdout(), b.last.Point)
	}
	s.OperatorFlags(c, &o)
	return c
}

// awaitedPoint follows a request for a restore point.
type awaitedPoint struct {
	api     adminapi.Client
	timeout time.Duration
	// last is the controller's latest response, which came at heardAt.
	last     adminapi.BackupProgress
	heardAt  time.Time
	failures int
}

func (b *awaitedPoint) look(ctx context.Context) (cli.Step, error) {
	now, err := b.api.Backup(ctx, b.last.Since)
	switch {
	case err != nil:
		return cli.Step{}, err
	case now.Unavailable != "" && time.Since(b.heardAt) >= b.timeout:
		return cli.Step{}, fmt.Errorf("waiting for a restore point: %s; see `troupe cluster status`", now.Unavailable)
	case now.Unavailable != "":
		return cli.Step{Says: "waiting for the controller"}, nil
	case b.last.Since != 0 && now.Failures > b.last.Failures:
		b.failures++
	}
	b.last, b.heardAt = now, time.Now()
	switch p := now.Point; {
	case p != nil:
		says := fmt.Sprintf("took restore point %s@%s: %s, %s, %s; commits paused for %.1f ms", p.StorageID, p.ID,
			wording.Counted(p.Topics, "topic"), wording.Counted(p.Partitions, "partition"), cli.Sized(p.Bytes), p.CommitPauseMs)
		return cli.Step{Finished: true, Says: says}, nil
	case b.failures >= backupAttempts:
		return cli.Step{}, fmt.Errorf("no restore point was taken in %d attempts: %s", b.failures, now.Failure)
	case now.Partitions > 0:
		done, all := int64(now.Uploaded), int64(now.Partitions)
		return cli.Step{Done: done, All: all, Says: fmt.Sprintf("uploaded %d of %s", done, wording.Counted(all, "partition"))}, nil
	case b.failures > 0:
		return cli.Step{Says: "trying again: " + now.Failure}, nil
	}
	return cli.Step{Says: "taking a restore point"}, nil
}
