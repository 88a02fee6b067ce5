package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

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

// Make creates dir and its missing parents. Unless dir was used before, it syncs all parents in the same file system, also those that an
// operator has just created: a power failure would otherwise take the whole directory away.
func Make(dir string) error { return makeAndSync(dir, syncDirectory) }

func makeAndSync(dir string, sync func(string) error) error {
	if wal.IsDataDirectory(dir) {
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	for ; err == nil && !isMountPoint(dir); dir = filepath.Dir(dir) {
		err = sync(filepath.Dir(dir))
		if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS) { // a service may be confined to its directory
			err = nil
		}
	}
	return err
}

func isMountPoint(dir string) bool {
	var own, parent syscall.Stat_t
	return dir == filepath.Dir(dir) || syscall.Stat(dir, &own) != nil || syscall.Stat(filepath.Dir(dir), &parent) != nil ||
		own.Dev != parent.Dev
}

// WriteDurably writes a file atomically: after a crash the file is complete or unchanged.
func WriteDurably(path string, text []byte) error {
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
