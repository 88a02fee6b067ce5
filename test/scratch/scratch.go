// Package scratch makes directories in memory, for tests that sync thousands of times and learn nothing from waiting for a disk. It serves
// this repository's tests and is not part of the public API.
package scratch

import (
	"os"
	"syscall"
	"testing"
)

const (
	inMemory = "/dev/shm"
	// leastRoom keeps the tests out of a container's /dev/shm, which has 64 MiB by default.
	leastRoom = 2 << 30
)

// Dir is t.TempDir, in memory if there is room.
func Dir(t testing.TB) string {
	t.Helper()
	var space syscall.Statfs_t
	if err := syscall.Statfs(inMemory, &space); err != nil || space.Bavail*uint64(space.Bsize) < leastRoom {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(inMemory, "troupe-test-*")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
