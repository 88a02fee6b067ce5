package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// With every codec, the same records pass or fail for the same reason as uncompressed ones.
func TestCheckMatchesValidate(t *testing.T) {
	nullKeyHeader := append(bytes.Clone(smallRecord), 16, 0, 0, 2, 1, 0, 2, 1, 0)
	var k Checker
	for name, b := range map[string]Batch{
		"good":                    sample(),
		"many":                    manyRecords(5000, 100),
		"large":                   manyRecords(3, 3*maxWindow),
		"around the window":       manyRecords(200, maxWindow/3),
		"too few":                 batchOf(2, smallRecord...),
		"too many":                batchOf(1, append(bytes.Clone(smallRecord), smallRecord...)...),
		"bytes behind":            batchOf(1, append(bytes.Clone(smallRecord), 1, 2)...),
		"a key beyond the record": batchOf(1, 12, 0, 0, 0, 8, 0, 0),
		"a null header key":       batchOf(2, nullKeyHeader...),
		"garbage":                 batchOf(1, bytes.Repeat([]byte{0xff}, 6)...),
		"nothing":                 batchOf(1),
	} {
		want := "<nil>"
		if _, err := Validate(bytes.Clone(b)); err != nil {
			want = fmt.Sprint(errors.Is(err, kerr.InvalidRecord))
		}
		for _, c := range codecs {
			got := "<nil>"
			if _, err := k.Check(compressPayload(t, b, c), nil); err != nil {
				got = fmt.Sprint(errors.Is(err, kerr.InvalidRecord))
			}
			if got != want {
				t.Errorf("%s in %s: INVALID_RECORD is %s, want %s", name, c, got, want)
			}
		}
	}
}

// compressPayload returns b with its payload compressed, even if the payload is invalid.
func compressPayload(t testing.TB, b Batch, c Compression) Batch {
	t.Helper()
	if c == None {
		return b
	}
	var packed bytes.Buffer
	w, err := newEncoder(c, encoderLevel(c, -1), &packed)
	if err == nil {
		_, err = w.Write(b.payload())
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return withPayload(b, c, packed.Bytes())
}

func TestCheckRejectsInvalidCompressedData(t *testing.T) {
	var k Checker
	for _, c := range codecs[1:] {
		good := mustRecompress(t, manyRecords(100, 100), c, -1).payload()
		for name, payload := range map[string][]byte{
			"nothing": nil, "text": []byte("neither compressed nor records"), "half": good[:len(good)/2],
			"0xff": bytes.Repeat([]byte{0xff}, 20),
		} {
			if _, err := k.Check(withPayload(manyRecords(100, 100), c, payload), nil); !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("%s of %s: got %v, want INVALID_RECORD", name, c, err)
			}
		}
		if _, err := k.Check(mustRecompress(t, manyRecords(100, 100), c, -1), nil); err != nil {
			t.Errorf("%s after garbage: %v", c, err)
		}
	}
}

func TestCheckReturnsContents(t *testing.T) {
	value := bytes.Repeat([]byte("v"), 2*maxWindow)
	header := []Header{{"h", nil}, {"", []byte("x")}}
	b := Build([]Record{
		{Timestamp: 50, Key: []byte("k"), Value: value, Headers: header},
		{Timestamp: 90, Value: value, Headers: header},
		{Timestamp: 20, Key: []byte{}, Value: []byte("small")},
	}, testTime)
	want := Contents{MinTimestamp: 20, MaxTimestamp: 90, Keyless: true, Size: len(b.payload())}
	var k Checker
	for _, c := range codecs {
		if got, err := k.Check(mustRecompress(t, b, c, -1), nil); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", c, got, err, want)
		}
	}
}

// The test corrupts the numbers of a record that doesn't fit into the window. The result must be the same as that of
// checkRecord.
func TestLargeRecordsAreCheckedLikeSmallOnes(t *testing.T) {
	good := appendRecord(nil, Record{Key: []byte("key"), Value: make([]byte, maxWindow), Headers: []Header{{"h", []byte("v")}, {"n", nil}}},
		1, 0)
	length, at := varint(good, 0)
	var k Checker
	for _, spoilt := range []int{1, 2, 3, 4, 7, 8, 9, len(good) - at - 8, len(good) - at - 7, len(good) - at - 5, len(good) - at - 3,
		len(good) - at - 1} {
		for v := range 256 {
			p := bytes.Clone(good)
			p[at+spoilt] = byte(v)
			want, flaw := checkRecord(p[at : at+length])
			got, err := k.Check(batchOf(1, p...), nil)
			if (err == nil) != (flaw == "") || err == nil && (got.Keyless != want.keyless || got.Misnumbered != (want.offsetDelta != 0)) {
				t.Fatalf("byte %d is %d: got %+v, %v; want %+v, %q", spoilt, v, got, err, want, flaw)
			}
		}
	}
}

func TestHeadersAcrossWindowsAreCheckedLikeThoseInMemory(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	headers := make([]Header, 2*maxWindow/3)
	for i := range headers {
		headers[i] = Header{"key"[:r.Intn(4)], [][]byte{nil, {}, {2}, {2, 0}}[r.Intn(4)]}
	}
	good := appendRecord(nil, Record{Headers: headers}, 1, 0)
	length, at := varint(good, 0)
	var k Checker
	for round := range 30 {
		p, spoilt := bytes.Clone(good), at+r.Intn(length)
		if round > 0 {
			p[spoilt] = byte(r.Intn(6))
		}
		_, flaw := checkRecord(p[at:])
		if _, err := k.Check(compressPayload(t, batchOf(1, p...), Lz4), nil); (err == nil) != (flaw == "") {
			t.Errorf("byte %d is %d: got %v, want the flaw %q", spoilt, p[spoilt], err, flaw)
		}
	}
}

func TestRenumberKeepsCodecAndRecords(t *testing.T) {
	var k Checker
	for _, original := range []Batch{manyRecords(300, 100), manyRecords(3, 3*maxWindow)} {
		wrong := bytes.Clone(original[:HeaderSize])
		for i, r := range allRecords(t, original) {
			wrong = appendRecord(wrong, r, r.Timestamp-original.BaseTimestamp(), 1000*i)
		}
		Batch(wrong).putInt32(lengthAt, int32(len(wrong)-lengthEnd))
		for _, c := range codecs {
			b := compressPayload(t, wrong, c)
			if found, err := k.Check(b, nil); err != nil || !found.Misnumbered {
				t.Errorf("%s: misnumbered %v, %v; want true", c, found.Misnumbered, err)
			}
			got, err := new(Packer).Renumber(b)
			if err != nil || got.Compression() != c || !reflect.DeepEqual(allRecords(t, got), allRecords(t, original)) {
				t.Errorf("%s: %v, or other records, or codec %s", c, err, got.Compression())
			}
		}
	}
}

func TestCheckReservesOnlyLargeMemory(t *testing.T) {
	var reserved int
	var k Checker
	reserve := func(bytes int) error { reserved = bytes; return nil }
	for _, c := range codecs {
		if _, err := k.Check(mustRecompress(t, manyRecords(1000, 500), c, -1), reserve); err != nil || reserved > 0 {
			t.Errorf("%s: reserved %d, %v; want nothing", c, reserved, err)
		}
	}
	claim := binary.AppendUvarint(nil, 2<<20)
	lz4Block, zstdWindow := []byte{4, 0x22, 0x4d, 0x18, 0x40, 0x70, 0}, []byte{0x28, 0xb5, 0x2f, 0xfd, 0, 13 << 3, 7, 0, 0}
	second := func(c Compression, frame []byte) Batch {
		return withPayload(sample(), c, append(bytes.Clone(mustRecompress(t, sample(), c, -1).payload()), frame...))
	}
	for name, b := range map[string]Batch{
		"a raw snappy block":              withPayload(sample(), Snappy, append(claim, make([]byte, 2<<20/maxSnappyRatio+1)...)),
		"an lz4 block of 4 MiB":           withPayload(sample(), Lz4, lz4Block),
		"the same in the second frame":    second(Lz4, lz4Block),
		"a zstd window of 8 MiB":          withPayload(sample(), Zstd, zstdWindow),
		"that window in the second frame": second(Zstd, zstdWindow),
	} {
		reserved = 0
		if _, _ = k.Check(b, reserve); reserved < 2<<20 {
			t.Errorf("%s: reserved %d, want at least 2 MiB", name, reserved)
		}
	}
}
