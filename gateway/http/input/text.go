package input

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrEmpty is the error for a body that has only white space.
var ErrEmpty = errors.New("it is empty")

// Text returns a JSON body without its byte order mark and the white space after it. The error names the encoding of a body that is
// not UTF-8, of which encoding/json would replace characters.
func Text(body []byte) ([]byte, error) {
	begins := func(prefix string) bool { return bytes.HasPrefix(body, []byte(prefix)) }
	switch {
	case begins("\x1f\x8b"):
		return nil, errors.New("it is compressed with gzip: send it uncompressed")
	case begins("\xff\xfe"), begins("\xfe\xff"), bytes.IndexByte(body[:min(len(body), 2)], 0) >= 0:
		return nil, errors.New("it is UTF-16, UTF-32 or binary: send it as UTF-8")
	case !utf8.Valid(body):
		at := validPrefix(body)
		return nil, fmt.Errorf("it is not UTF-8 at byte %d, perhaps Latin-1 or Windows-1252: send it as UTF-8", at+1)
	}
	text := bytes.TrimRight(bytes.TrimPrefix(body, []byte("\ufeff")), " \t\r\n")
	if len(text) == 0 {
		return nil, ErrEmpty
	}
	return text, nil
}

// validPrefix returns the length of the UTF-8 with which b begins.
func validPrefix(b []byte) (n int) {
	for {
		r, size := utf8.DecodeRune(b[n:])
		if r == utf8.RuneError && size <= 1 {
			return n
		}
		n += size
	}
}

// hasLoneSurrogate reports whether a valid JSON string escapes half of a surrogate pair, which UTF-8 can't hold.
func hasLoneSurrogate(quoted string) bool {
	escaped := func(at int) rune {
		if quoted[at] != '\\' || quoted[at+1] != 'u' {
			return 0
		}
		n, _ := strconv.ParseUint(quoted[at+2:at+6], 16, 16) // the JSON is valid
		return rune(n)
	}
	for i := 0; i < len(quoted); i++ {
		if quoted[i] != '\\' {
			continue
		}
		if r := escaped(i); utf16.IsSurrogate(r) {
			if i += len(`\ud800`); utf16.DecodeRune(r, escaped(i)) == utf8.RuneError {
				return true
			}
		}
		i++
	}
	return false
}
