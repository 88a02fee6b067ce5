package configflag

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// SecondLook holds the flags of a command that can lose records or replicas.
type SecondLook struct{ AcceptLoss, DryRun bool }

func (l *SecondLook) AddFlags(c *cobra.Command, loss string) {
	c.Flags().BoolVar(&l.AcceptLoss, "accept-loss", false, loss)
	c.Flags().BoolVar(&l.DryRun, "dry-run", false, "only show what would change")
	c.MarkFlagsMutuallyExclusive("accept-loss", "dry-run")
}

// UnconfirmedLoss is the error of a command that needs --accept-loss.
func UnconfirmedLoss(what string) error {
	return fmt.Errorf("%s; nothing was changed: add --accept-loss to confirm", what)
}

// ChangeConfigs makes a change through a node, unless it is a dry run or the loss is not confirmed. It returns what the change deletes.
func (l SecondLook) ChangeConfigs(ctx context.Context, says io.Writer, cluster kafkaclient.Cluster, node kmsg.Requestor,
	change deletion.Change) (deletion.Loss, error) {
	loss := deletion.Estimate(ctx, cluster, change, time.Now())
	unconfirmed := !loss.IsNone() && !l.AcceptLoss && !l.DryRun
	ctx, cancel := context.WithTimeout(ctx, cluster.Timeout)
	defer cancel()
	message, err := change.Send(ctx, node, unconfirmed || l.DryRun) // an invalid change needs no confirmation
	switch {
	case err != nil && ctx.Err() != nil && !unconfirmed && !l.DryRun:
		return loss, fmt.Errorf("got no response within %s, and the change may still be made; `troupe cluster status` shows which nodes "+
			"respond, and whether one of them is the controller", cluster.Timeout)
	case err != nil:
		return loss, kafkaclient.SayWhy(err, message)
	}
	return loss, l.Confirm(says, loss)
}

// Confirm returns an error for a loss that is not accepted, and warns of one that is.
func (l SecondLook) Confirm(says io.Writer, loss deletion.Loss) error {
	if loss.IsNone() || l.DryRun {
		return nil
	}
	if !l.AcceptLoss {
		return UnconfirmedLoss("the change " + loss.String())
	}
	cli.PrintWarnings(says, []string{cli.Printable("the change "+loss.String(), "")})
	return nil
}

// PrintDryRun ends the output of a dry run of a change of configs.
func PrintDryRun(out io.Writer, loss deletion.Loss) error {
	_, err := fmt.Fprintf(out, "dry run: nothing was changed; the change %s\n", cli.Printable(loss.String(), ""))
	return err
}
