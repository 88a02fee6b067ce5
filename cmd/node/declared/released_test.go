//troupe:norace

package declared

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// The bytes are those of release 9957b8f6. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedLedgerIsRead(t *testing.T) {
	const hash = `{"user":"ann","mechanism":1,"iterations":4096,"salt":"AQ==","storedKey":"Ag==","serverKey":"Aw=="}`
	const released = `{"version":1,"declared":{"ann":` + hash + `},"stored":[` + hash + `]}`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "managed-users.json"), []byte(released), 0o600); err != nil {
		t.Fatal(err)
	}
	c := msg.ScramCredential{User: "ann", Mechanism: msg.ScramSHA256, Iterations: 4096,
		Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}}
	want := &Ledger{Version: 1, Declared: map[string]msg.ScramCredential{"ann": c}, Stored: []msg.ScramCredential{c}}
	if got, err := ReadLedger(dir); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
