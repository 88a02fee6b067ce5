package disks

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// OutOfInodes reports whether no file can be created in a directory, as its file system has no inode left. It may hang with the disk.
func OutOfInodes(dir string) bool {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil || st.Files == 0 || st.Ffree != 0 { // btrfs has no limit, and reports a total of 0
		return false
	}
	f, err := os.CreateTemp(dir, ".inode") // network and FUSE file systems may make up their counts
	if err == nil {
		f.Close()
		os.Remove(f.Name())
	}
	return errors.Is(err, syscall.ENOSPC)
}
