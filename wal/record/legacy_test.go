package record

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/fuzzing"
)

// legacySamples returns messages that Kafka has written, by "magic codec timestamp-type".
func legacySamples(t testing.TB) map[string][]byte {
	t.Helper()
	text, err := os.ReadFile("testdata/legacy.txt")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]byte{}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); fields[0] != "#" {
			if all[strings.Join(fields[:3], " ")], err = hex.DecodeString(fields[3]); err != nil {
				t.Fatal(err)
			}
		}
	}
	return all
}

// convertAll converts a log, and describes its batches.
func convertAll(c *Converter, log []byte) (string, error) {
	var out strings.Builder
	for len(log) > 0 {
		b, rest, err := c.Next(log)
		if err == nil {
			err = b.CheckStored()
		}
		if err != nil {
			return out.String(), err
		}
		fmt.Fprintf(&out, "[%d-%d %s %v max %d:", b.BaseOffset(), b.LastOffset(), b.Compression(), b.LogAppendTime(), b.MaxTimestamp())
		for r, err := range b.Records() {
			if err != nil {
				return out.String(), err
			}
			fmt.Fprintf(&out, " %d@%d %q/%v=%q/%v", r.Offset, r.Timestamp, r.Key, r.Key == nil, r.Value, r.Value == nil)
		}
		out.WriteString("]")
		log = rest
	}
	return out.String(), nil
}

func TestOldMessagesKeepOffsetsTimestampsAndCodec(t *testing.T) {
	times := map[string][]any{
		"NoTimestampType": {false, -1, -1, -1, -1}, "CreateTime": {false, 3000, 2000, 3000, 1000},
		"LogAppendTime": {true, 9000, 9000, 9000, 9000},
	}
	var c Converter
	for name, log := range legacySamples(t) {
		fields := strings.Fields(strings.Replace(name, "none", None.String(), 1))
		want := fmt.Sprintf("[40-47 "+fields[1]+` %v max %d: 40@%d "ann"/false="1"/false 41@%d ""/true=""/false 47@%d "bob"/false=""/true]`,
			times[fields[2]]...)
		if got, err := convertAll(&c, log); got != want || err != nil {
			t.Errorf("%s:\ngot  %s, %v\nwant %s", name, got, err, want)
		}
	}
}

func TestLogsMayMixMessageFormats(t *testing.T) {
	old, current := legacySamples(t)["0 none NoTimestampType"], sample()
	var c Converter
	_, rest, err := c.Next(slices.Concat(old, current))
	if err != nil {
		t.Fatal(err)
	}
	if got, _, err := c.Next(rest); !bytes.Equal(got, current) || err != nil {
		t.Errorf("the batch after old messages is %x, %v, want %x", got, err, current)
	}
}

func TestCorruptOldMessagesGetNoValidChecksum(t *testing.T) {
	var c Converter
	for name, log := range legacySamples(t) {
		if first := lengthEnd + int(binary.BigEndian.Uint32(log[lengthAt:])); first < len(log) {
			log = log[:first] // offsets, like those of batches, have no checksum
		}
		for at := legacyCRCAt; at < len(log); at++ {
			corrupt := slices.Clone(log)
			corrupt[at] ^= 1
			if got, err := convertAll(&c, corrupt); err == nil {
				t.Errorf("%s with byte %d changed: got %s, want an error", name, at, got)
			}
		}
		for size := 1; size < len(log); size++ {
			if _, _, err := c.Next(log[:size]); !errors.Is(err, ErrIncomplete) {
				t.Errorf("the first %d bytes of %s: got %v, want ErrIncomplete", size, name, err)
			}
		}
	}
}

// A broker may have compressed what was corrupt already, so the wrapper's checksum proves nothing about the messages in it.
func TestInvalidWrappedMessagesAreRejected(t *testing.T) {
	inner := legacySamples(t)["0 none NoTimestampType"]
	corrupt := slices.Clone(inner)
	corrupt[len(corrupt)-6] ^= 1
	for name, c := range map[string]struct {
		inner []byte
		valid bool
	}{
		"valid": {inner, true}, "corrupt": {corrupt, false}, "cut off": {inner[:len(inner)-1], false}, "empty": {nil, false},
		"offsets go back": {slices.Concat(inner, inner), false}, "nested": {legacySamples(t)["0 gzip NoTimestampType"], false},
	} {
		m := wrapped(c.inner)
		if _, _, err := new(Converter).Next(m); (err == nil) != c.valid || errors.Is(err, ErrIncomplete) {
			t.Errorf("%s: got %v, want valid: %v", name, err, c.valid)
		}
	}
}

// wrapped returns a message of magic 0 whose value is inner, compressed.
func wrapped(inner []byte) []byte {
	var value bytes.Buffer
	w, _ := newEncoder(Snappy, 0, &value)
	w.Write(inner)
	w.Close()
	m := append(make([]byte, legacyAttributesAt), byte(Snappy), 0xff, 0xff, 0xff, 0xff)
	return sealMessage(append(binary.BigEndian.AppendUint32(m, uint32(value.Len())), value.Bytes()...))
}

// sealMessage sets the length and the checksum of a message.
func sealMessage(m []byte) []byte {
	binary.BigEndian.PutUint32(m[lengthAt:], uint32(len(m)-lengthEnd))
	binary.BigEndian.PutUint32(m[legacyCRCAt:], crc32.ChecksumIEEE(m[magicAt:]))
	return m
}

// convertMemory returns what converting the first message of p may allocate: the decompressed messages, the batch, its compressed
// form, and the codec.
func convertMemory(p []byte) int {
	m, _, err := nextMessage(p)
	if err != nil || m.codec == None {
		return 8*len(p) + 2<<10
	}
	if m.codec == Lz4 && m.magic == 0 {
		m.Value = withLz4HeaderChecksum(m.Value)
	}
	var size int64
	if from, err := newUnpacker(m.codec, m.Value); err == nil {
		size, _ = io.CopyN(io.Discard, from, MaxDecompressed)
	}
	codec := 2*withPayload(batchOf(1), m.codec, m.Value).DecoderMemory() + 32<<20
	if m.codec == Snappy {
		codec = 2*decoderMemory(m.codec, m.Value) + 1<<20
	}
	return 2*len(p) + 8*int(size) + codec
}

// FuzzConvert checks that no message of magic 0 or 1 causes a panic, and that the result is a batch whose records can be read. The input
// may get a valid checksum, or be put into a wrapper.
func FuzzConvert(f *testing.F) {
	for _, log := range legacySamples(f) {
		f.Add(log, false, false)
		f.Add(log, true, false)
	}
	var tiny []byte // the most records for a size
	for offset := range uint64(20_000) {
		m := append(make([]byte, legacyBodyAt), bytes.Repeat([]byte{0xff}, 8)...)
		binary.BigEndian.PutUint64(m, offset)
		tiny = append(tiny, sealMessage(m)...)
	}
	f.Add(tiny, false, true)
	f.Fuzz(func(t *testing.T, p []byte, mend, wrap bool) {
		if mend && len(p) > magicAt {
			p = sealMessage(slices.Clone(p))
		}
		if wrap {
			p = wrapped(p)
		}
		if !isLegacy(p) {
			return
		}
		var b Batch
		var rest []byte
		var err error
		fuzzing.CheckMemory(t, convertMemory(p), func() { b, rest, err = new(Converter).Next(p) })
		if err != nil {
			return
		}
		if len(rest) >= len(p) || b.BaseOffset() < 0 || b.LastOffset()+1 <= b.BaseOffset() || b.CheckSum() != nil {
			t.Fatalf("got the offsets %d to %d, checksum %v, and %d of %d bytes left; want a valid batch", b.BaseOffset(), b.LastOffset(),
				b.CheckSum(), len(rest), len(p))
		}
		if records := allRecords(t, b); records[len(records)-1].Offset != b.LastOffset() {
			t.Fatalf("got the last offset %d, want %d", records[len(records)-1].Offset, b.LastOffset())
		}
	})
}
