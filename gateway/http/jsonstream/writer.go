package jsonstream

import (
	"bufio"
	"encoding/base64"
	"io"
	"strconv"
	"sync"
	"unicode/utf8"
)

const bufferBytes = 64 << 10

// Writer is a buffered writer. After an error it writes nothing more, and Err and Flush return that error.
type Writer struct {
	*bufio.Writer
	// EscapeHTML makes String, Text and Compact escape what json.Marshal escapes for HTML.
	EscapeHTML bool
	to         destination
}

// destination records what has become of the writes.
type destination struct {
	io.Writer
	begun bool
	err   error
}

func (d *destination) Write(p []byte) (n int, err error) {
	d.begun = true
	n, d.err = d.Writer.Write(p)
	return n, d.err
}

var writers = sync.Pool{New: func() any { return &Writer{Writer: bufio.NewWriterSize(nil, bufferBytes)} }}

// New returns a Writer. Release it when nothing is left to write for now: idle streams need no buffer.
func New(to io.Writer) *Writer {
	w := writers.Get().(*Writer)
	w.to, w.EscapeHTML = destination{Writer: to}, false
	w.Reset(&w.to)
	return w
}

// Release discards what was not flushed. The Writer must not be used afterwards.
func (w *Writer) Release() {
	w.to = destination{}
	writers.Put(w)
}

// Begun reports whether anything has left the buffer.
func (w *Writer) Begun() bool { return w.to.begun }

// Err returns the error of an earlier write.
func (w *Writer) Err() error { return w.to.err }

// Raw writes text as it is.
func (w *Writer) Raw(text string) { _, _ = w.WriteString(text) } // Err has the error

// RawBytes writes bytes as they are.
func (w *Writer) RawBytes(b []byte) { _, _ = w.Write(b) } // Err has the error

// RawBase64 writes bytes in base64, without quotes.
func (w *Writer) RawBase64(b []byte) {
	for len(b) > 0 && w.Err() == nil {
		if w.Available() < 4 {
			_ = w.Flush() // Err has the error
			continue
		}
		n := min(len(b), w.Available()/4*3)
		w.RawBytes(base64.StdEncoding.AppendEncode(w.AvailableBuffer(), b[:n]))
		b = b[n:]
	}
}

// Int writes a number.
func (w *Writer) Int(n int64) { w.RawBytes(strconv.AppendInt(w.AvailableBuffer(), n, 10)) }

// Base64 writes bytes as a string in base64.
func (w *Writer) Base64(b []byte) {
	w.Raw(`"`)
	w.RawBase64(b)
	w.Raw(`"`)
}

// String writes a string as encoding/json does. Invalid UTF-8 becomes U+FFFD.
func (w *Writer) String(s string) { quote(w, s, w.Raw) }

// Text is String for bytes.
func (w *Writer) Text(b []byte) { quote(w, b, w.RawBytes) }

// escapes has the escape sequence of each ASCII character that needs one.
var escapes = func() (all [utf8.RuneSelf]string) {
	const hex = "0123456789abcdef"
	for c := range ' ' {
		all[c] = `\u00` + string(hex[c>>4]) + string(hex[c&15])
	}
	all['"'], all['\\'], all['\b'], all['\f'], all['\n'], all['\r'], all['\t'] = `\"`, `\\`, `\b`, `\f`, `\n`, `\r`, `\t`
	return all
}()

// htmlEscapes has the escape sequences for HTML.
var htmlEscapes = [256]string{'<': `\u003c`, '>': `\u003e`, '&': `\u0026`}

func quote[T string | []byte](w *Writer, s T, raw func(T)) {
	w.Raw(`"`)
	written := 0
	for i := 0; i < len(s); {
		escape, size := "", 1
		if c := s[i]; c < utf8.RuneSelf {
			if escape = escapes[c]; escape == "" && w.EscapeHTML {
				escape = htmlEscapes[c]
			}
		} else {
			var r rune
			switch r, size = utf8.DecodeRuneInString(string(s[i:min(i+utf8.UTFMax, len(s))])); {
			case size == 1:
				escape = `\ufffd`
			case r == '\u2028':
				escape = `\u2028`
			case r == '\u2029':
				escape = `\u2029`
			}
		}
		if escape != "" {
			raw(s[written:i])
			if w.Raw(escape); w.Err() != nil {
				return
			}
			written = i + size
		}
		i += size
	}
	raw(s[written:])
	w.Raw(`"`)
}

// Compact writes valid JSON without the white space between its tokens, and so in one line.
func (w *Writer) Compact(valid []byte) {
	written, quoted := 0, false
	for i := 0; i < len(valid); i++ {
		switch c := valid[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c <= ' ' && !quoted:
			w.RawBytes(valid[written:i])
			written = i + 1
		case !w.EscapeHTML:
		case htmlEscapes[c] != "":
			w.RawBytes(valid[written:i])
			w.Raw(htmlEscapes[c])
			written = i + 1
		case c == 0xe2 && valid[i+1] == 0x80 && valid[i+2]&^1 == 0xa8: // U+2028 and U+2029; a closing quote ends the comparison in time
			w.RawBytes(valid[written:i])
			w.Raw([]string{`\u2028`, `\u2029`}[valid[i+2]&1])
			written = i + 3
		}
	}
	w.RawBytes(valid[written:])
}
