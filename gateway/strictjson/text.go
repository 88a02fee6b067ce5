package strictjson

import (
	"bytes"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// ErrEmpty is the error for a text that has only white space.
var ErrEmpty = errors.New("it is empty")

// Text returns JSON without its byte order mark and the white space after it. It rejects what is not UTF-8, of which encoding/json would
// replace characters.
func Text(text []byte) ([]byte, error) {
	if !utf8.Valid(text) || bytes.IndexByte(text[:min(len(text), 2)], 0) >= 0 { // UTF-16 without a mark begins with such a zero
		return nil, errors.New("it is not UTF-8: send it uncompressed, and convert it if it is UTF-16 or Latin-1")
	}
	text = bytes.TrimRight(bytes.TrimPrefix(text, []byte("\ufeff")), " \t\r\n")
	if len(text) == 0 {
		return nil, ErrEmpty
	}
	return text, nil
}

// Unquote returns the contents of a string in a text that Decode has accepted, such as a json.RawMessage. ok is false if UTF-8 can't hold
// them.
func Unquote(quoted []byte) (text []byte, ok bool) {
	v := gjson.ParseBytes(quoted)
	return append([]byte{}, v.Str...), !hasLoneSurrogate(v)
}

// pairedSurrogates matches a valid JSON string in which each escaped surrogate is part of a pair.
var pairedSurrogates = lazyregexp.New(`(?i)^(?:[^\\]|(?-i:\\[^u])|\\u[^d]|\\ud[0-7]|\\ud[89ab]..\\ud[c-f])*$`)

// hasLoneSurrogate reports whether a string escapes half of a surrogate pair, which is decoded to U+FFFD.
func hasLoneSurrogate(v gjson.Result) bool {
	return strings.Contains(v.Str, "\ufffd") && !pairedSurrogates.MatchString(v.Raw)
}
