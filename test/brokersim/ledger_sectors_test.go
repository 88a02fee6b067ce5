package brokersim

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sectorFile is a file of a ledger with four sectors, which are full of the letter o and durable at first.
type sectorFile struct {
	t *testing.T
	*ledger
	file *os.File
}

const sectorFileBytes = 4 * sector

func sectorsFullOf(letter byte) []byte { return bytes.Repeat([]byte{letter}, sectorFileBytes) }

func newSectorFile(t *testing.T, seed uint64) *sectorFile {
	l, err := newLedger(&disk{random: Stream(seed, 0)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.remove)
	f := &sectorFile{t: t, ledger: l}
	f.file, err = os.Create(filepath.Join(l.dir, "file"))
	f.must(err)
	t.Cleanup(func() { f.file.Close() })
	f.write('o')
	f.must(l.settle())
	return f
}

func (f *sectorFile) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *sectorFile) write(letter byte) {
	_, err := f.WriteAt(f.file, sectorsFullOf(letter), 0)
	f.must(err)
}

// letters returns the letter of each sector.
func (f *sectorFile) letters() (all string) {
	text, err := os.ReadFile(f.file.Name())
	f.must(err)
	for ; len(text) > 0; text = text[sector:] {
		if bytes.Count(text[:sector], text[:1]) != sector {
			f.t.Fatalf("got the sector %q, want one letter in it", text[:sector])
		}
		all += string(text[:1])
	}
	return all
}

func TestSectorsAreOldOrNewUnlessDurable(t *testing.T) {
	powerLoss := func(f *sectorFile) { f.must(f.crash(f.disk.random)) }
	uncache := func(f *sectorFile) { f.must(f.Uncache(f.file, 0)) }
	synced := func(f *sectorFile) { f.write('n'); f.must(f.Sync(f.file)) }
	lost := func(f *sectorFile) {
		f.write('n')
		f.must(f.loseWriteBacks(f.disk.random))
		f.must(f.Sync(f.file))
	}
	failed := func(f *sectorFile) {
		if f.disk.failing = true; f.WriteDirect(f.file, sectorsFullOf('n'), 0) == nil {
			f.t.Error("a direct write to a failing disk: got no error")
		}
	}
	for _, tt := range []struct {
		name        string
		write, then func(*sectorFile)
		wantMixed   bool
	}{
		{"unsynced write", func(f *sectorFile) { f.write('n') }, powerLoss, true},
		{"synced write", synced, powerLoss, false},
		{"direct write", func(f *sectorFile) { f.write('x'); f.must(f.WriteDirect(f.file, sectorsFullOf('n'), 0)) }, powerLoss, false},
		{"failed direct write", failed, powerLoss, true},
		{"lost write-back in the page cache", lost, func(*sectorFile) {}, false},
		{"lost write-back on the device", lost, uncache, true},
		{"lost write-back after a power loss", lost, powerLoss, true},
		{"lost write-back that is written again", func(f *sectorFile) { lost(f); synced(f) }, powerLoss, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			mixed := false
			for seed := range uint64(10) {
				f := newSectorFile(t, seed)
				tt.write(f)
				tt.then(f)
				got := f.letters()
				if len(got) != 4 || strings.Trim(got, "on") != "" || !tt.wantMixed && got != "nnnn" {
					t.Errorf("seed %d: got the sectors %q, want 4 new ones (old ones allowed: %v)", seed, got, tt.wantMixed)
				}
				mixed = mixed || got != "nnnn" && got != "oooo"
			}
			if mixed != tt.wantMixed {
				t.Errorf("a file with old and new sectors: got %v, want %v", mixed, tt.wantMixed)
			}
		})
	}
}
