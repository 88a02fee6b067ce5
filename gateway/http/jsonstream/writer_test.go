package jsonstream

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
)

func written(write func(*Writer)) string {
	var text strings.Builder
	w := New(&text)
	defer w.Release()
	write(w)
	_ = w.Flush() // a Builder has no errors
	return text.String()
}

func TestWriterAgreesWithEncodingJSON(t *testing.T) {
	marshal := func(v any) string {
		var text strings.Builder
		e := json.NewEncoder(&text)
		e.SetEscapeHTML(false)
		if err := e.Encode(v); err != nil {
			t.Fatal(err)
		}
		return strings.TrimSuffix(text.String(), "\n")
	}
	var all []byte
	for c := range 256 {
		all = append(all, byte(c))
	}
	for _, s := range []string{"", "a", `"\`, "å😀\u2028\u2029\ufffd", "\xf0\x9f", string(all), strings.Repeat("å\x00x", bufferBytes)} {
		document := []byte(" {\n\t\"a b\" : [ " + marshal(s) + " ,\r 1 ] } ")
		for name, c := range map[string]struct{ got, want string }{
			"String":  {written(func(w *Writer) { w.String(s) }), marshal(s)},
			"Text":    {written(func(w *Writer) { w.Text([]byte(s)) }), marshal(s)},
			"Base64":  {written(func(w *Writer) { w.Base64([]byte(s)) }), marshal([]byte(s))},
			"Compact": {written(func(w *Writer) { w.Compact(document) }), marshal(json.RawMessage(document))},
		} {
			if c.got != c.want {
				t.Errorf("%s of %.40q: got %.200s, want %.200s", name, s, c.got, c.want)
			}
		}
	}
}

func TestEscapesForHTMLAgreeWithMarshal(t *testing.T) {
	for _, s := range []string{"<a>&\\<", "\u2028å\u2029\u2027", "\xe2", "\xe2\x80"} {
		document := []byte(` [ "` + strings.ReplaceAll(s, `\`, `\\`) + `"]`)
		want, err := json.Marshal([]any{s, json.RawMessage(document)})
		got := written(func(w *Writer) {
			w.EscapeHTML = true
			w.Raw("[")
			w.String(s)
			w.Raw(",")
			w.Compact(document)
			w.Raw("]")
		})
		if err != nil || got != string(want) {
			t.Errorf("%q: got %s, want %s (error %v)", s, got, want, err)
		}
	}
}

//troupe:norace
func TestLargeValuesAreNotCopied(t *testing.T) {
	value := bytes.Repeat([]byte("\x00å"), 2*bufferBytes)
	w := New(io.Discard)
	defer w.Release()
	if got := testing.AllocsPerRun(50, func() { w.Text(value); w.Base64(value) }); got > 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}
