package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"reflect"
	"runtime"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/long"
)

// bomb returns a batch with one record that claims to consist of size zeros, and with more zeros than a batch may
// contain.
func bomb(t testing.TB, c Compression, size int) Batch {
	t.Helper()
	var packed bytes.Buffer
	w, err := newEncoder(c, encoderLevel(c, -1), &packed)
	if err != nil {
		t.Fatal(err)
	}
	head := append(binary.AppendVarint(nil, int64(size)), 0, 0, 0, 1)
	if _, err := w.Write(binary.AppendVarint(head, int64(size-10))); err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(struct{ io.Writer }{w}, zeros{}, MaxDecompressed+1); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return withPayload(batchOf(1), c, packed.Bytes())
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// A batch that would decompress to more than the limit is refused. Reading up to there takes only the memory of a
// window and of a decoder.
func TestDecompressionIsLimited(t *testing.T) {
	long.Test(t)
	for _, c := range []Compression{Gzip, Lz4, Zstd} {
		if _, err := bomb(t, c, MaxDecompressed+1).KeylessRecords(); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s, a record above the limit: %v, want INVALID_RECORD", c, err)
		}
		b := bomb(t, c, MaxDecompressed-lengthSize)
		for name, walk := range map[string]func() error{
			"KeylessRecords": func() error { _, err := b.KeylessRecords(); return err },
			"Check":          func() error { _, err := new(Checker).Check(b, nil); return err },
			"Recompress":     func() error { _, err := b.Recompress(otherThan(c), -1); return err },
		} {
			taken := allocated(func() {
				if err := walk(); !errors.Is(err, kerr.MessageTooLarge) {
					t.Errorf("%s, %s, records above the limit: %v, want MESSAGE_TOO_LARGE", c, name, err)
				}
			})
			if taken > 24<<20 {
				t.Errorf("%s, %s: walking %d packed bytes took %d bytes of memory", c, name, len(b), taken)
			}
		}
	}
}

// otherThan returns another codec that compresses zeros well.
func otherThan(c Compression) Compression {
	if c == Lz4 {
		return Zstd
	}
	return Lz4
}

// allocated returns the total number of bytes that f allocates.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Memory for a snappy block is allocated only if the block can really have the size that it claims.
func TestSnappyBlockSizeIsNotTrusted(t *testing.T) {
	claim := binary.AppendUvarint(nil, MaxDecompressed-1)
	raw := withPayload(sample(), Snappy, append(claim, 0, 'x'))
	framed := append(bytes.Clone(xerialHeader), 0, 0, 0, byte(len(claim)+2))
	xerial := withPayload(sample(), Snappy, append(append(framed, claim...), 0, 'x'))
	for name, b := range map[string]Batch{"raw": raw, "xerial": xerial} {
		taken := allocated(func() {
			if _, err := b.KeylessRecords(); !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("%s: %v, want INVALID_RECORD", name, err)
			}
		})
		if taken > 1<<20 {
			t.Errorf("%s: took %d bytes", name, taken)
		}
	}
}

// A block may have a plausible size and still exceed the limit of a batch.
func TestSnappyBlockAboveLimitIsRefused(t *testing.T) {
	block := make([]byte, MaxDecompressed/maxSnappyRatio+100)
	binary.PutUvarint(block, MaxDecompressed+1)
	if _, err := withPayload(sample(), Snappy, block).KeylessRecords(); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("%v, want MESSAGE_TOO_LARGE", err)
	}
}

// A stream must not end inside a block or its size field.
func TestTruncatedXerialStreamIsRefused(t *testing.T) {
	stream := mustRecompress(t, sample(), Snappy, -1).payload()
	for n := len(xerialHeader); n < len(stream); n++ {
		if _, err := withPayload(sample(), Snappy, stream[:n]).KeylessRecords(); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%d bytes of %d: %v, want INVALID_RECORD", n, len(stream), err)
		}
	}
}

// A frame may specify a window of up to 128 MiB, which takes no memory until it is used. A larger one is refused.
func TestZstdWindowIsLimited(t *testing.T) {
	frame := func(windowLog int) Batch {
		header := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, byte(windowLog-10) << 3, byte(len(smallRecord)<<3 | 1), 0, 0}
		return withPayload(batchOf(1), Zstd, append(header, smallRecord...))
	}
	taken := allocated(func() {
		if keyless, err := frame(27).KeylessRecords(); err != nil || len(keyless) != 1 {
			t.Errorf("128 MiB: %v", err)
		}
	})
	if taken > 2<<20 {
		t.Errorf("128 MiB: took %d bytes", taken)
	}
	if _, err := frame(28).KeylessRecords(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("256 MiB: %v, want INVALID_RECORD", err)
	}
}

// maxSnappyRatio must be above the ratio that snappy achieves on its best input.
func TestMaxSnappyRatioIsNotExceeded(t *testing.T) {
	b := manyRecords(1, 1<<20)
	clear(b.payload()[100:])
	packed := snappy.Encode(nil, b.payload())
	if got := len(b.payload()) / len(packed); got > maxSnappyRatio || got < maxSnappyRatio-4 {
		t.Errorf("snappy packs zeros %d to 1, the bound is %d", got, maxSnappyRatio)
	}
	var r bytes.Buffer
	if _, err := io.Copy(&r, newSnappyReader(packed)); err != nil || !bytes.Equal(r.Bytes(), b.payload()) {
		t.Errorf("unpacking the best case: %v", err)
	}
}

// A record that claims to be large takes memory only as its data is decompressed.
func TestRecordLengthIsNotTrusted(t *testing.T) {
	b := mustRecompress(t, batchOf(1, append(binary.AppendVarint(nil, MaxDecompressed-100), 0, 0, 0)...), Gzip, -1)
	taken := allocated(func() {
		for _, err := range b.Records() {
			if !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("%v, want INVALID_RECORD", err)
			}
		}
	})
	if taken > 1<<20 {
		t.Errorf("took %d bytes", taken)
	}
}

// Records that were returned are not overwritten while the iteration continues.
func TestReturnedRecordsStayValid(t *testing.T) {
	original := manyRecords(5000, 300)
	forAllCodecs(t, original, func(t *testing.T, b Batch) {
		if !reflect.DeepEqual(allRecords(t, b), allRecords(t, original)) {
			t.Error("records changed after they were handed out")
		}
	})
}

func TestRecordsIterationCanStopEarly(t *testing.T) {
	forAllCodecs(t, manyRecords(1000, 100), func(t *testing.T, b Batch) {
		for r, err := range b.Records() {
			if err != nil || r.Offset != 0 {
				t.Fatalf("offset %d, %v", r.Offset, err)
			}
			break
		}
	})
}

func TestAllReadersRejectInvalidRecords(t *testing.T) {
	for name, b := range map[string]Batch{
		"too few":           batchOf(2, smallRecord...),
		"too many":          batchOf(1, append(bytes.Clone(smallRecord), smallRecord...)...),
		"length beyond":     batchOf(1, 14, 0, 0, 0, 1, 0, 0),
		"key length of -2":  batchOf(1, 12, 0, 0, 0, 3, 0, 0),
		"no offset delta":   batchOf(1, 4, 0, 0),
		"nothing":           batchOf(1),
		"negative length":   batchOf(1, 11, 0, 0, 0, 1, 0, 0),
		"length cut":        batchOf(1, 0x80),
		"timestamp endless": batchOf(1, 24, 0, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 0),
	} {
		if _, err := b.KeylessRecords(); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s: KeylessRecords says %v", name, err)
		}
		var last error
		for _, err := range b.Records() {
			last = err
		}
		if !errors.Is(last, kerr.InvalidRecord) {
			t.Errorf("%s: Records says %v", name, last)
		}
	}
}
