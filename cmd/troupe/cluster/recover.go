package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// clusterRecovery holds the flags of cluster recover.
type clusterRecovery struct {
	cli.Operator
	unsafe, yes bool
}

func recoverCommand(s cli.Shell) *cobra.Command {
	var o clusterRecovery
	c := &cobra.Command{
		Use:   "recover --unsafe --operator HOST:PORT",
		Short: "Continue with one node's copy of the metadata, after its quorum is permanently lost",
		Long: "Without a majority of its voters, the cluster's metadata log accepts no changes, and nodes can't start. If the lost\n" +
			"voters can be started anywhere, start them instead of using this command.\n" +
			"The node that --operator names becomes the only voter. Metadata changes that it has not received are lost, so choose\n" +
			"the node with the latest ones: the last leader of the log, if it remains. First stop all other nodes that still run:\n" +
			"together they could be a majority, and continue by themselves.\n" +
			"Where clients authenticate, start the node with --anonymous-recovery, and run this on its machine without credentials.\n" +
			"The other nodes may return, with their disks or without. Each exits once, logs the reason, and becomes a new voter when\n" +
			"it is started again. Then recover the partitions that have lost their majority, too: see troupe partition recover.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !o.unsafe {
			return cli.Misusef("--unsafe is required: metadata changes that only lost nodes have received will be lost")
		}
		o.Listener.Exact = true
		if err := o.ChooseListener(c.Context()); err != nil {
			return err
		}
		if err := o.confirm(c); err != nil {
			return err
		}
		done, err := o.API().RecoverMetadata(c.Context())
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), done)
		}
		fmt.Fprintf(c.OutOrStdout(),
			"the cluster continues with the metadata of the node at %s alone; the other nodes become voters again when they return\n",
			o.HTTP)
		return nil
	}
	s.OperatorFlags(c, &o.Operator)
	c.Flags().BoolVar(&o.unsafe, "unsafe", false, "accept that metadata changes may be lost")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not prompt for confirmation")
	return c
}

// confirm asks the operator for a confirmation, unless --yes is set.
func (o *clusterRecovery) confirm(c *cobra.Command) error {
	if o.yes {
		return nil
	}
	fmt.Fprintf(c.ErrOrStderr(),
		"The node at %s becomes the only voter of the cluster's metadata. Changes that it has not received are lost.\n"+
			"This can't be undone. Type the node's address to continue: ", o.HTTP)
	if input.ReadAnswer(c.InOrStdin()) != o.HTTP {
		return fmt.Errorf("the confirmation was not %q: nothing was changed", o.HTTP)
	}
	return nil
}
