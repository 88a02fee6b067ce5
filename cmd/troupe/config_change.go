package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// asCluster returns a client that asks nodes at once, and waits for each at most --timeout.
func (r *remote) asCluster(cl *kgo.Client) kafkaclient.Cluster {
	return kafkaclient.Cluster{Client: cl, Timeout: r.timeout}
}

// secondLook holds the flags of a command that can lose records or replicas.
type secondLook struct{ acceptLoss, dryRun bool }

func (l *secondLook) addFlags(c *cobra.Command, loss string) {
	c.Flags().BoolVar(&l.acceptLoss, "accept-loss", false, loss)
	c.Flags().BoolVar(&l.dryRun, "dry-run", false, "only show what would change")
	c.MarkFlagsMutuallyExclusive("accept-loss", "dry-run")
}

// unconfirmedLoss is the error of a command that needs --accept-loss.
func unconfirmedLoss(what string) error {
	return fmt.Errorf("%s; nothing was changed: add --accept-loss to confirm", what)
}

// changeConfigs makes a change through a node, unless it is a dry run or the loss is not confirmed. It returns what the change deletes.
func (l secondLook) changeConfigs(ctx context.Context, says io.Writer, cluster kafkaclient.Cluster, node kmsg.Requestor,
	change deletion.Change) (deletion.Loss, error) {
	loss := deletion.Estimate(ctx, cluster, change, time.Now())
	unconfirmed := !loss.IsNone() && !l.acceptLoss && !l.dryRun
	ctx, cancel := context.WithTimeout(ctx, cluster.Timeout)
	defer cancel()
	message, err := change.Send(ctx, node, unconfirmed || l.dryRun) // an invalid change needs no confirmation
	switch {
	case err != nil && ctx.Err() != nil && !unconfirmed && !l.dryRun:
		return loss, fmt.Errorf("got no response within %s, and the change may still be made; `troupe cluster status` shows which nodes "+
			"respond, and whether one of them is the controller", cluster.Timeout)
	case err != nil:
		return loss, kafkaclient.SayWhy(err, message)
	}
	return loss, l.confirm(says, loss)
}

// confirm returns an error for a loss that is not accepted, and warns of one that is.
func (l secondLook) confirm(says io.Writer, loss deletion.Loss) error {
	if loss.IsNone() || l.dryRun {
		return nil
	}
	if !l.acceptLoss {
		return unconfirmedLoss("the change " + loss.String())
	}
	printWarnings(says, []string{printable("the change "+loss.String(), "")})
	return nil
}

// printDryRun ends the output of a dry run of a change of configs.
func printDryRun(out io.Writer, loss deletion.Loss) error {
	_, err := fmt.Fprintf(out, "dry run: nothing was changed; the change %s\n", printable(loss.String(), ""))
	return err
}
