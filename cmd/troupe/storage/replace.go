package storage

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// adoptNewStore replaces the cluster's store with that of the node, if they differ. It reports whether that ends the command.
func adoptNewStore(o *cli.Operator, c *cobra.Command, yes bool) (done bool, _ error) {
	store, err := o.API().Store(c.Context())
	if err != nil || !store.MarkerMissing {
		return false, nil // the command's next request shows any error
	}
	was, err := o.API().Deletion(c.Context())
	if err != nil {
		return true, err
	}
	if !yes {
		fmt.Fprintf(c.ErrOrStderr(), "The object store of the node at %s is not the cluster's.\nIt will replace the cluster's store, "+
			"unless a topic or a restore point needs that.\nType adopt to continue: ", o.HTTP)
		if input.ReadAnswer(c.InOrStdin()) != "adopt" {
			return true, errors.New(`the confirmation was not "adopt": nothing was changed`)
		}
	}
	store, err = o.API().ReplaceStore(c.Context())
	switch {
	case err != nil && was.Suspended != "": // deletion can resume whatever the store of this node
		fmt.Fprintln(c.ErrOrStderr(), "warning:", err)
		return false, nil
	case err != nil:
		return true, err
	case o.AsJSON:
		return true, cli.PrintJSON(c.OutOrStdout(), was)
	}
	fmt.Fprintf(c.OutOrStdout(), "the cluster now uses this node's object store, with the storage id %s; all nodes need the same store\n",
		store.ID)
	return true, nil
}
