package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/input"
)

// adoptNewStore replaces the cluster's store with that of the node, if they differ. It reports whether that ends the command.
func (o *operator) adoptNewStore(c *cobra.Command, yes bool) (done bool, _ error) {
	store, err := o.api().Store(c.Context())
	if err != nil || !store.MarkerMissing {
		return false, nil // the command's next request shows any error
	}
	was, err := o.api().Deletion(c.Context())
	if err != nil {
		return true, err
	}
	if !yes {
		fmt.Fprintf(c.ErrOrStderr(), "The object store of the node at %s is not the cluster's.\nIt will replace the cluster's store, "+
			"unless a topic or a restore point needs that.\nType adopt to continue: ", o.http)
		if input.ReadAnswer(c.InOrStdin()) != "adopt" {
			return true, errors.New(`the confirmation was not "adopt": nothing was changed`)
		}
	}
	store, err = o.api().ReplaceStore(c.Context())
	switch {
	case err != nil && was.Suspended != "": // deletion can resume whatever the store of this node
		fmt.Fprintln(c.ErrOrStderr(), "warning:", err)
		return false, nil
	case err != nil:
		return true, err
	case o.asJSON:
		return true, printJSON(c.OutOrStdout(), was)
	}
	fmt.Fprintf(c.OutOrStdout(), "the cluster now uses this node's object store, with the storage id %s; all nodes need the same store\n",
		store.ID)
	return true, nil
}
