package record

import (
	"errors"
	"testing"
	"time"
)

var errBeyondLimit = errors.New("beyond the limit")

type limitedMemory struct{ held, limit int }

func (m *limitedMemory) Release() { m.held = 0 }

func (m *limitedMemory) Reserve(bytes int) error {
	if bytes > m.limit {
		return errBeyondLimit
	}
	m.held = max(m.held, bytes)
	return nil
}

func TestFilterReservesKeysAndOutputUntilItIsReleased(t *testing.T) {
	const size = 16 << 20
	plain := Build([]Record{{Key: make([]byte, size)}}, time.Unix(1, 0))
	for _, codec := range []Compression{None, Gzip, Snappy, Lz4, Zstd} {
		b, err := plain.Recompress(codec, -1)
		if err != nil {
			t.Fatal(err)
		}
		m := &limitedMemory{}
		f := Filter{Memory: m}
		for limit, want := range map[int]error{size: errBeyondLimit, 4 * size: nil} {
			m.limit = limit
			err := f.Select(b, func(Entry) bool { return true })
			if err == nil {
				_, err = f.AppendTo(nil, 0)
			}
			f.Release()
			if !errors.Is(err, want) || m.held != 0 {
				t.Errorf("%s within %d bytes: got %v, and %d held afterwards; want %v and 0", codec, limit, err, m.held, want)
			}
		}
	}
}
