package datadir

import (
	"errors"
	"fmt"
	"io"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/wal"
)

// IdentityFile is the file in the data directory that holds its bootstrap.Identity.
const IdentityFile = "node.json"

// ReadIdentity reads a directory's identity and checks that it belongs to this node. ok is false if there is none.
func ReadIdentity(dir string, node msg.NodeID) (id bootstrap.Identity, ok bool, err error) {
	text, path, err := readIdentityFile(dir)
	if text == nil || err != nil {
		return id, false, err
	}
	id, err = bootstrap.ParseIdentity(text, path, node)
	return id, err == nil, err
}

// WriteIdentity stores the identity in a directory. The caller must hold the directory's lock.
func WriteIdentity(dir string, id bootstrap.Identity) error {
	if err := writeIdentityFile(dir, id); err != nil {
		return fmt.Errorf("writing the identity of data directory %s: %w", dir, err)
	}
	return nil
}

// Identify creates an identity for the first directory, unless another process did before this one got the lock by opening store.
func Identify(store *wal.Store, dir string, node msg.NodeID, random io.Reader) (bootstrap.Identity, error) {
	if id, known, err := ReadIdentity(dir, node); known || err != nil {
		return id, err
	}
	logs, err := store.Logs()
	if err != nil {
		return bootstrap.Identity{}, fmt.Errorf("looking for logs in %s: %w", dir, err)
	}
	if len(logs) > 0 {
		return bootstrap.Identity{}, noIdentityError(dir, len(logs))
	}
	id, err := bootstrap.NewIdentity(node, random)
	if err != nil {
		return bootstrap.Identity{}, err
	}
	return id, WriteIdentity(dir, id)
}

func noIdentityError(dir string, logs int) error {
	return fmt.Errorf("%s holds %d logs but no %s, which names their node; %s", dir, logs, IdentityFile, restoreAdvice(dir))
}

// ReadOther creates the directory if necessary, and reads whose it is. known is false if it is new. Errors of the
// file system are *fs.PathErrors.
func ReadOther(dir string, first bootstrap.Identity) (id bootstrap.OtherDirectory, known bool, err error) {
	if err := Make(dir); err != nil {
		return id, false, fmt.Errorf("creating a data directory: %w", err)
	}
	text, path, err := readIdentityFile(dir)
	if text == nil || err != nil {
		return id, false, err
	}
	id, err = bootstrap.ParseOtherDirectory(text, path, first)
	return id, err == nil, err
}

// IdentifyOther records whose directory it is, in a directory that has no logs yet. If that fails, it closes the store.
func IdentifyOther(store *wal.Store, dir string, id bootstrap.OtherDirectory) error {
	logs, err := store.Logs()
	if err == nil && len(logs) > 0 {
		err = noIdentityError(dir, len(logs))
	}
	if err == nil {
		err = writeIdentityFile(dir, id)
	}
	if err != nil {
		return errors.Join(err, store.Close())
	}
	return nil
}
