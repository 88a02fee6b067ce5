package record

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"
)

// legacySamples returns messages that Kafka has written, by "magic codec timestamp-type".
func legacySamples(t *testing.T) map[string][]byte {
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
		var value bytes.Buffer
		w, _ := newEncoder(Snappy, 0, &value)
		w.Write(c.inner)
		w.Close()
		m := append(make([]byte, legacyAttributesAt), byte(Snappy), 0xff, 0xff, 0xff, 0xff)
		m = append(binary.BigEndian.AppendUint32(m, uint32(value.Len())), value.Bytes()...)
		binary.BigEndian.PutUint32(m[lengthAt:], uint32(len(m)-lengthEnd))
		binary.BigEndian.PutUint32(m[legacyCRCAt:], crc32.ChecksumIEEE(m[magicAt:]))
		if _, _, err := new(Converter).Next(m); (err == nil) != c.valid || errors.Is(err, ErrIncomplete) {
			t.Errorf("%s: got %v, want valid: %v", name, err, c.valid)
		}
	}
}
