package main

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const inMemoryWarning = "the data directory is in memory (tmpfs or ramfs): all records are lost when the machine restarts; give a " +
	"directory on a disk with --data"

// volumeWarnings has the file systems that don't keep their files. An overlay is what a container writes to if it has no volume.
var volumeWarnings = map[uint32]string{
	unix.OVERLAYFS_SUPER_MAGIC: "the data directory is on an overlay file system: in a container, all records are lost with it; mount a " +
		"volume there",
	unix.TMPFS_MAGIC: inMemoryWarning,
	unix.RAMFS_MAGIC: inMemoryWarning,
}

// volumeWarning returns the warning about the file system on which a directory is, or would be created, or "".
func volumeWarning(dir string) string {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}
	for {
		var st unix.Statfs_t
		err := unix.Statfs(dir, &st)
		if err == nil {
			return volumeWarnings[uint32(st.Type)]
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
}
