package search

import (
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// unitEscape is the length of an escape such as \u00e5.
const unitEscape = 6

// decodeEscape returns the character that JSON's escape at the start of b stands for, and the escape's length. A backslash that begins
// none stands for itself. JSON decoders can't do this for a part of a value, or for one that is not JSON as a whole.
func decodeEscape(b []byte) (r rune, size int) {
	r, ok := decodeUnit(b)
	switch {
	case ok && utf16.IsSurrogate(r):
		low, _ := decodeUnit(b[unitEscape:])
		if r = utf16.DecodeRune(r, low); r != utf8.RuneError {
			return r, 2 * unitEscape
		}
		return r, unitEscape
	case ok:
		return r, unitEscape
	case len(b) > 1:
		if i := strings.IndexByte(`"\/bfnrt`, b[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	return '\\', 1
}

func decodeUnit(b []byte) (unit rune, ok bool) {
	if len(b) < unitEscape || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	var two [2]byte
	if _, err := hex.Decode(two[:], b[2:unitEscape]); err != nil {
		return 0, false
	}
	return rune(two[0])<<8 | rune(two[1]), true
}

// unescape returns b with its escapes decoded.
func unescape(b []byte) string {
	var text strings.Builder
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if r == '\\' {
			r, size = decodeEscape(b)
		}
		text.WriteRune(r)
		b = b[size:]
	}
	return text.String()
}
