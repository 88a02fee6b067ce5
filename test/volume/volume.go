// Package volume gives tests small, real file systems of each supported type, on loop devices. It needs root. It serves this
// repository's tests and is not part of the public API.
package volume

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/troupe/troupe/test/long"
)

// FileSystem is a type of file system.
type FileSystem struct {
	Name string
	// Bytes is the size of a volume.
	Bytes int64

	// format and abort are commands that lack their last argument.
	format, abort []string
}

// Nothing is discarded or initialized later, so the blocks of an image change only by what the test does.
var supported = []FileSystem{
	{"ext4", 64 << 20, []string{"mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0,nodiscard"},
		[]string{"mount", "-o", "remount,abort"}},
	XFS,
}

// XFS has the smallest size that it can have.
var XFS = FileSystem{"XFS", 300 << 20, []string{"mkfs.xfs", "-q", "-K"}, []string{"xfs_io", "-x", "-c", "shutdown"}}

// Each runs a long test once for each supported file system.
func Each(t *testing.T, test func(*testing.T, FileSystem)) {
	t.Helper()
	long.Test(t)
	for _, fs := range supported {
		t.Run(fs.Name, func(t *testing.T) { test(t, fs) })
	}
}

// Format creates an image with an empty file system.
func (fs FileSystem) Format(t *testing.T, image string) {
	t.Helper()
	need(t, "truncate", "-s", fmt.Sprint(fs.Bytes), image)
	need(t, slices.Concat(fs.format, []string{image})...)
}

// Mount mounts a new volume until the test ends, and returns its directory.
func (fs FileSystem) Mount(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	fs.Format(t, imageOf(dir))
	need(t, "mount", "-o", "loop", imageOf(dir), dir)
	t.Cleanup(func() {
		err := run("umount", dir)
		if err != nil {
			t.Error(err)
		}
	})
	return dir
}

// Abort makes a mounted volume react as to an error of its device: ext4 becomes read-only, and XFS shuts down.
func (fs FileSystem) Abort(t *testing.T, dir string) {
	t.Helper()
	err := run(slices.Concat(fs.abort, []string{dir})...)
	if err != nil {
		t.Fatal(err)
	}
}

// Remount mounts a volume of Mount again. After Abort, it has then lost what was not synced, as after a power failure.
func Remount(t *testing.T, dir string) {
	t.Helper()
	need(t, "umount", dir)
	need(t, "mount", "-o", "loop", imageOf(dir), dir)
}

func imageOf(dir string) string { return dir + ".img" }

func need(t *testing.T, command ...string) {
	t.Helper()
	err := run(command...)
	if err != nil {
		long.Missing(t, fmt.Errorf("a small file system needs root, loop devices, e2fsprogs and xfsprogs: %w", err))
	}
}

func run(command ...string) error {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%v: %w: %s", command, err, out)
	}
	return nil
}
