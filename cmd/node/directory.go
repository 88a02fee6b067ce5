package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/wal"
)

// openDirectory creates the first data directory if necessary, checks that it belongs to this node, locks it, and opens the
// store. Then it opens the other directories.
func (n *Node) openDirectory(context.Context) error {
	if err := datadir.Make(n.o.Dir); err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	// The identity is checked first, so that another node's directory is not modified.
	id, known, err := datadir.ReadIdentity(n.o.Dir, n.o.ID)
	if err != nil {
		return err
	}
	if n.store, err = n.openStore(n.o.Dir, n.fatal); err != nil {
		return err
	}
	if !known {
		if id, err = datadir.Identify(n.store, n.o.Dir, n.o.ID, n.o.Random); err != nil {
			return err
		}
	}
	n.member.identity.Store(&id)
	if n.member.incarnation, err = bootstrap.NewID(n.o.Random); err != nil {
		return err
	}
	return n.openOtherDirectories()
}

// openError adds the directory to an error from opening it. wal.ErrInUse already names it.
func openError(dir string, err error) error {
	if errors.Is(err, wal.ErrInUse) {
		return err
	}
	return fmt.Errorf("opening data directory %s: %w", dir, err)
}
