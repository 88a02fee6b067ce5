package wal

import "testing"

// frameMemory grants or denies memory for large frames, and counts what it was asked for.
type frameMemory struct {
	grants bool
	asked  int
}

func (m *frameMemory) ReserveFrame(bytes int) bool {
	m.asked += bytes
	return m.grants
}

func TestALargeFrameIsReadOnlyWithItsMemory(t *testing.T) {
	l := openLog(t, openStore(t, t.TempDir()), "a-0")
	appendTo(t, l, recordsFrame(1, 0, 1, 1, make([]byte, 1000)))
	appendTo(t, l, recordsFrame(1, 1, 1, 1, make([]byte, largeFrame)))
	for _, c := range []struct {
		offset             int64
		grants, asks, gets bool
	}{{0, false, false, true}, {1, false, true, false}, {1, true, true, true}} {
		memory := &frameMemory{grants: c.grants}
		p, err := l.Reader().ReadPieces(c.offset, l.NextOffset(), 2000, true, ReadOptions{Memory: memory})
		if err != nil || memory.asked > largeFrame != c.asks || p.Bytes > 0 != c.gets || p.NoMemory == c.gets {
			t.Errorf("got %d bytes and %v after asking for %d, want %+v", p.Bytes, err, memory.asked, c)
		}
		p.Release()
	}
}
