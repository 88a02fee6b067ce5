//troupe:norace

package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParentsOfANewDirectoryAreSyncedWhoeverMadeIt(t *testing.T) {
	for _, exists := range []string{"", "a", "a/data"} {
		root, err := filepath.EvalSymlinks(t.TempDir())
		if err == nil {
			err = os.MkdirAll(filepath.Join(root, exists), 0o750)
		}
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		err = makeAndSync(filepath.Join(root, "a", "data"), func(dir string) error {
			got = append(got, dir)
			return syncDirectory(dir)
		})
		if want := []string{filepath.Join(root, "a"), root}; err != nil || len(got) < 2 || !slices.Equal(got[:2], want) {
			t.Errorf("%q exists: got syncs of %v, %v, want %v first", exists, got, err, want)
		}
	}
}
