package record

import (
	"errors"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
)

func TestRecordsWithinReserveWhatTheyAllocate(t *testing.T) {
	const size = 8 << 20
	for name, r := range map[string]Record{
		"a large value":      {Value: make([]byte, size)},
		"a large header key": {Headers: []Header{{Key: strings.Repeat("k", size)}}},
		"many headers":       {Headers: make([]Header, size/40)},
	} {
		for _, c := range []Compression{None, Gzip, Snappy, Lz4, Zstd} {
			b, reserved := mustRecompress(t, Build([]Record{r}, testTime), c, 1), 0
			taken := allocated(func() {
				for _, err := range b.RecordsWithin(func(bytes int) error { reserved = max(reserved, bytes); return nil }) {
					if err != nil {
						t.Fatalf("%s, %s: %v", name, c, err)
					}
				}
			})
			if most := uint64(reserved + 5*unreservedMemory); taken > most || reserved > 2*size {
				t.Errorf("%s, %s: reserved %d and allocated %d; want at most %d and %d", name, c, reserved, taken, 2*size, most)
			}
		}
	}
}

func TestARawSnappyBlockIsDecompressedOnce(t *testing.T) {
	const size = 8 << 20
	plain := Build([]Record{{Value: make([]byte, size)}}, testTime)
	b := withPayload(plain, Snappy, snappy.Encode(nil, plain.payload()))
	if taken := allocated(func() { allRecords(t, b) }); taken > size*3/2 {
		t.Errorf("got %d bytes allocated, want about %d", taken, size)
	}
}

func TestRecordsWithinEndWithTheErrorOfReserve(t *testing.T) {
	gone := errors.New("the client is gone")
	b := mustRecompress(t, Build([]Record{{Value: []byte("small")}, {Value: make([]byte, 4<<20)}}, testTime), Gzip, 1)
	var got []error
	for _, err := range b.RecordsWithin(func(int) error { return gone }) {
		got = append(got, err)
	}
	if len(got) != 2 || got[0] != nil || got[1] != gone {
		t.Errorf("got the errors %v, want nil and %v", got, gone)
	}
}

func TestRewritingStopsAtThePackersLimit(t *testing.T) {
	b := mustRecompress(t, Build([]Record{{Value: make([]byte, 16<<20)}}, testTime), Gzip, 1)
	for _, c := range []Compression{None, Snappy, Lz4} {
		var err error
		taken := allocated(func() { _, err = (&Packer{Limit: 10_000}).Recompress(b, c, -1) })
		if !errors.Is(err, ErrPackerLimit) || taken > 2<<20 {
			t.Errorf("%s: got %v with %d bytes allocated, want ErrPackerLimit with at most 2 MiB", c, err, taken)
		}
	}
}
