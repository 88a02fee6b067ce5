package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/wal"
)

// openDirectory creates the first data directory if necessary, checks that it belongs to this node, locks it, and opens the
// store. Then it opens the other directories.
func (n *Node) openDirectory(context.Context) error {
	if err := makeDirectory(n.o.Dir); err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	// The identity is checked first, so that another node's directory is not modified.
	id, known, err := readIdentity(n.o.Dir, n.o.ID)
	if err != nil {
		return err
	}
	if n.store, err = n.openStore(n.o.Dir, n.fatal); err != nil {
		return err
	}
	if !known {
		if id, err = n.identifyLocked(); err != nil {
			return err
		}
	}
	n.member.identity.Store(&id)
	if n.member.incarnation, err = bootstrap.NewID(n.o.Random); err != nil {
		return err
	}
	return n.openOtherDirectories()
}

// identifyLocked creates an identity for the directory, unless another process did before this one got the lock.
func (n *Node) identifyLocked() (bootstrap.Identity, error) {
	if id, known, err := readIdentity(n.o.Dir, n.o.ID); known || err != nil {
		return id, err
	}
	logs, err := n.store.Logs()
	if err != nil {
		return bootstrap.Identity{}, fmt.Errorf("looking for logs in %s: %w", n.o.Dir, err)
	}
	if len(logs) > 0 {
		return bootstrap.Identity{},
			fmt.Errorf("%s holds %d logs but no %s, which says to which node they belong; restore that file, or give this node an empty "+
				"directory with --data", n.o.Dir, len(logs), identityFile)
	}
	id, err := bootstrap.NewIdentity(n.o.ID, n.o.Random)
	if err != nil {
		return bootstrap.Identity{}, err
	}
	return id, writeIdentity(n.o.Dir, id)
}

// checkNotOfKafka rejects a new data directory that is, or lies in, a log directory of Kafka. Kafka does not start with other
// directories in it, and this node would look as if it had lost all topics. dir is absolute.
func checkNotOfKafka(dir string) error {
	if wal.IsDataDirectory(dir) {
		return nil
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "meta.properties")); err == nil {
			return fmt.Errorf("data directory %s: %s belongs to Kafka (it has meta.properties), whose files Troupe neither reads nor "+
				"changes; give another directory with --data, and copy the topics with `troupe import`", dir, at)
		}
	}
	return nil
}

// makeDirectory creates dir and its missing parents, and syncs each.
func makeDirectory(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := makeDirectory(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o750); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return syncDirectory(parent)
}

// openError adds the directory to an error from opening it. wal.ErrInUse already names it.
func openError(dir string, err error) error {
	if errors.Is(err, wal.ErrInUse) {
		return err
	}
	return fmt.Errorf("opening data directory %s: %w", dir, err)
}
