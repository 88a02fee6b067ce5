package jsonstream

import (
	"unicode/utf8"

	"github.com/troupe/troupe/wal/record"
)

// keyPiece is how many bytes of a header's key are copied at a time. It is a multiple of 3, so that base64 needs no padding.
const keyPiece = 3 << 10

// Headers writes the headers of a record without loss: an array of objects with a key, and a value in base64 or null. A key that is not
// UTF-8 is in base64 too, which key_encoding says.
func (w *Writer) Headers(all []record.Header) {
	w.Raw("[")
	for i, h := range all {
		if i > 0 {
			w.Raw(",")
		}
		if w.Raw(`{"key":`); utf8.ValidString(h.Key) {
			w.String(h.Key)
		} else {
			w.Raw(`"`)
			for at := 0; at < len(h.Key); at += keyPiece {
				w.RawBase64([]byte(h.Key[at:min(at+keyPiece, len(h.Key))]))
			}
			w.Raw(`","key_encoding":"base64"`)
		}
		if w.Raw(`,"value":`); h.Value == nil {
			w.Raw("null")
		} else {
			w.Base64(h.Value)
		}
		w.Raw("}")
	}
	w.Raw("]")
}
