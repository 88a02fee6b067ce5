package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/troupe/troupe/wal"
)

// CheckNotOfKafka rejects a new data directory that is, or lies in, a log directory of Kafka. Kafka does not start with other
// directories in it, and this node would look as if it had lost all topics. dir is absolute.
func CheckNotOfKafka(dir string) error {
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

// Make creates dir and its missing parents, and syncs each.
func Make(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	parent := filepath.Dir(dir)
	if parent != dir {
		if err := Make(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o750); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return syncDirectory(parent)
}

// writeDurably writes a file atomically: after a crash the file is complete or unchanged.
func writeDurably(path string, text []byte) error {
	next := path + ".new"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600) // it may hold the cluster's secret
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return syncDirectory(filepath.Dir(path))
}

// syncDirectory syncs a directory, so that new and renamed files in it survive a crash.
func syncDirectory(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
