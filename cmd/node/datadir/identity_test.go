package datadir

import (
	"crypto/rand"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/troupe/troupe/coordinator/bootstrap"
)

func TestIdentityIsStoredInDirectory(t *testing.T) {
	dir := t.TempDir()
	if _, known, err := ReadIdentity(dir, 7); known || err != nil {
		t.Fatalf("an empty directory has an identity: %v, error %v", known, err)
	}
	empty, err := bootstrap.NewIdentity(7, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []bootstrap.Identity{empty, empty.AsOnlyFounder()} {
		if err := WriteIdentity(dir, id); err != nil {
			t.Fatal(err)
		}
		read, known, err := ReadIdentity(dir, 7)
		if err != nil || !known || !reflect.DeepEqual(read, id) {
			t.Fatalf("read back %+v, %v, %v; written %+v", read, known, err, id)
		}
	}
	if _, known, err := ReadIdentity(dir, 8); known || err == nil {
		t.Errorf("node 8 got the identity of node 7: %v, error %v", known, err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*.new")); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
