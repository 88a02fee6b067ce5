package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestNoFlippedBitChangesTheIdentityOfAnUpgradedDirectory(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, IdentityFile)
	err := os.WriteFile(path, []byte(`{"version":1,"node_id":4,"directory_id":"d","cluster_id":"c"}`+"\n"), 0o600)
	err = errors.Join(err, ProtectIdentity(dir))
	want, _, readErr := ReadIdentity(dir, 4)
	whole, copyErr := os.ReadFile(path + copySuffix)
	if err := errors.Join(err, readErr, copyErr); err != nil {
		t.Fatal(err)
	}
	for at := range whole {
		text := bytes.Clone(whole)
		text[at] ^= 1
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, _, err := ReadIdentity(dir, 4); err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v or an error", text, got, want)
		}
	}
}
