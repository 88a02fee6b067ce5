package record

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/pierrec/lz4/v4"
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

func TestLz4MemoryIsThatOfTheLargestFrame(t *testing.T) {
	frame := func(options ...lz4.Option) []byte {
		var out bytes.Buffer
		w := lz4.NewWriter(&out)
		applied := w.Apply(options...)
		_, written := w.Write(slices.Concat(lz4LegacyMagic, bytes.Repeat([]byte("text"), 50_000)))
		closed := w.Close()
		if err := errors.Join(applied, written, closed); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	small, large := lz4.BlockSizeOption(lz4.Block64Kb), lz4.BlockSizeOption(lz4.Block4Mb)
	for name, c := range map[string]struct {
		src         []byte
		least, most int
	}{
		"one frame":           {frame(small, lz4.ChecksumOption(false)), 128 << 10, 128 << 10},
		"all optional fields": {frame(small, lz4.BlockChecksumOption(true), lz4.SizeOption(200_004)), 128 << 10, 128 << 10},
		"large blocks":        {frame(large), 8 << 20, 8 << 20},
		"a second frame":      {slices.Concat(frame(small), frame(large)), 8 << 20, 16 << 20},
		"a truncated second":  {slices.Concat(frame(small), frame(large)[:12]), 8 << 20, 16 << 20},
	} {
		if got := lz4Memory(c.src); got < c.least || got > c.most {
			t.Errorf("%s: got %d, want %d to %d", name, got, c.least, c.most)
		}
	}
}
