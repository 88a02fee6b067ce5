package node

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/volume"
)

func TestDiskWithoutInodesIsFull(t *testing.T) {
	volume.Each(t, func(t *testing.T, fs volume.FileSystem) {
		if fs.Name != "ext4" {
			t.Skip("only ext4 has a fixed number of inodes")
		}
		root := fs.Mount(t)
		n, others := start(t, options(t, filepath.Join(root, "data"))), filepath.Join(root, "others")
		err := os.Mkdir(others, 0o700)
		for i := 0; err == nil; i++ {
			err = os.WriteFile(filepath.Join(others, fmt.Sprint(i)), nil, 0o600)
		}
		awaitFull := func(want bool) {
			poll.NoError(t, func() error {
				sick := n.health.Status().Sick
				return poll.Want(sick&msg.FullDisk != 0 == want, "got the sickness %q, want a full disk: %t", sick, want)
			})
		}
		if n.directories.Full() {
			t.Fatalf("after %v: got a disk without free bytes, want one that only lacks inodes", err)
		}
		awaitFull(true)
		if err := os.RemoveAll(others); err != nil {
			t.Fatal(err)
		}
		awaitFull(false)
	})
}
