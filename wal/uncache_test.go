package wal

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// forgetfulDisk is a device that has none of a segment's unsynced data, as after a failed sync: without the page cache, it reads as zeros.
type forgetfulDisk struct{ Disk }

func (d forgetfulDisk) Uncache(f *os.File, from int64) error {
	info, err := f.Stat()
	if err != nil || filepath.Base(f.Name()) != segmentName(1) {
		return err
	}
	_, err = f.WriteAt(make([]byte, info.Size()-from), from)
	return err
}

func TestCachedLogIsIncompleteIfTheDeviceLacksItsEnd(t *testing.T) {
	s := openStore(t, t.TempDir())
	l, w, rng := openLog(t, s, "a-0"), newModel(), rand.New(rand.NewPCG(1, 17))
	l.SetOwner(Owner{Replica: 1, Cached: true})
	appendTo(t, l, w.add(rng, 1000))
	syncLog(t, l, &HardState{Term: 1})
	appendTo(t, l, w.add(rng, 1000))

	l = openLog(t, openStore(t, copyAsKilled(t, s), withDisk(forgetfulDisk{RealDisk()})), "a-0")
	if got := l.LastIndex(); got != 1 {
		t.Errorf("the log ends with entry %d, want 1", got)
	}
	if got, want := l.Owner(), (Owner{Replica: 1, Cached: true, Forgot: true}); got != want {
		t.Errorf("owner after the start: got %+v, want %+v", got, want)
	}
}
