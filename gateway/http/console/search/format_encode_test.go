package search

import (
	"encoding/hex"
	"testing"
)

func TestFormatsEncodeWhatTheyShow(t *testing.T) {
	for _, c := range []struct {
		format      Format
		text, bytes string
	}{
		{"short", "-2", "fffe"}, {"integer", "258", "00000102"}, {"long", "9007199254740993", "0020000000000001"},
		{"float", "0.1", "3dcccccd"}, {"double", `"-Infinity"`, "fff0000000000000"}, {Hex, "00 Ff1a", "00ff1a"}, {Hex, "", ""},
		{"uuid", `"00112233-4455-6677-8899-aabbccddeeff"`, "00112233445566778899aabbccddeeff"}, {Text, ` "`, "2022"},
	} {
		got, err := c.format.Encode(c.text)
		if err != nil || got == nil || hex.EncodeToString(got) != c.bytes {
			t.Fatalf("%s %s: got %x and error %v, want %s", c.format, c.text, got, err, c.bytes)
		}
		if c.format.Size() > 0 && string(c.format.Fixed(got)) != c.text {
			t.Errorf("%s: got %s back, want %s", c.format, c.format.Fixed(got), c.text)
		}
	}
	for format, text := range map[Format]string{"short": "32768", "integer": "1.5", "long": "", "float": "1e39", "uuid": "00", Hex: "0"} {
		if got, err := format.Encode(text); err == nil {
			t.Errorf("%s %q: got %x, want an error", format, text, got)
		}
	}
}
