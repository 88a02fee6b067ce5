package brokersim

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe/troupe/wal"
)

// TestThePowerFailsOnFiles holds what a ledger promises: what was synced is there after a crash, names and bytes, and what was not can be
// missing, cut, torn into sectors, or back.
func TestThePowerFailsOnFiles(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(60) {
		l, err := newLedger(&disk{})
		if err != nil {
			t.Fatal(err)
		}
		path := func(name string) string { return filepath.Join(l.dir, name) }
		write := func(name, text string, sync bool) {
			f, err := os.OpenFile(path(name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if _, err := f.WriteString(text); err != nil {
				t.Fatal(err)
			}
			if sync {
				if err := l.Sync(f); err != nil {
					t.Fatal(err)
				}
			}
		}
		text := string(make([]byte, 100)) + "safe"
		long := "what was not synced, "
		for len(long) < 5*sector {
			long += long
		}
		write("kept", text, true)
		write("removed", text, true)
		dir, err := os.Open(l.dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Sync(dir); err != nil {
			t.Fatal(err)
		}
		dir.Close()
		write("kept", long, false)
		write("new", text, true)
		if err := os.Remove(path("removed")); err != nil {
			t.Fatal(err)
		}
		if err := l.crash(rand.New(rand.NewPCG(seed, 0))); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path("kept"))
		if err != nil || len(got) < len(text) || string(got[:len(text)]) != text {
			t.Fatalf("seed %d: of what was synced %q is left: %v", seed, got[:min(len(got), len(text))], err)
		}
		switch rest := string(got[len(text):]); {
		case rest == long:
			seen["whole"] = true
		case rest == "":
			seen["nothing"] = true
		case len(rest) < len(long):
			seen["cut"] = true
		default:
			seen["torn"] = true
		}
		for _, name := range []string{"new", "removed"} {
			if _, err := os.Stat(path(name)); err == nil {
				seen[name] = true
			} else {
				seen["no "+name] = true
			}
		}
		l.remove()
	}
	if len(seen) != 8 {
		t.Errorf("crashes have left %v", seen)
	}
}

// The ledger's disk fails as configured.
func TestLedgerDiskFailsAsConfigured(t *testing.T) {
	d := &disk{}
	l, err := newLedger(d)
	if err != nil {
		t.Fatal(err)
	}
	defer l.remove()
	var _ wal.Disk = l
	f, err := os.Create(filepath.Join(l.dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	d.failing, d.treacherous, d.full = true, true, true
	if n, err := l.WriteAt(f, []byte("abcd"), 0); err == nil || n != 2 {
		t.Errorf("a write that fails wrote %d bytes: %v", n, err)
	}
	if l.Sync(f) == nil {
		t.Error("a sync did not fail")
	}
	if free, _, _ := l.Space(""); free != 0 {
		t.Errorf("%d bytes are free on a full disk", free)
	}
}
