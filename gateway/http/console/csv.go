package console

import (
	"bytes"
	"encoding/base64"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/jsonstream"
	"github.com/troupe/troupe/wal/record"
)

// columnNames returns the first row. Programs count the columns, so those for the names of Protobuf messages are an option.
func columnNames(withMessages bool) string {
	const always = "partition,offset,time,key,value,headers"
	if withMessages {
		return always + ",key_message,value_message"
	}
	return always
}

// cells returns those of a row that follow the time.
func cells(h *search.Hit, key, value part, withMessages bool) []iter.Seq[part] {
	cell := func(p part) iter.Seq[part] { return slices.Values([]part{p}) }
	all := []iter.Seq[part]{cell(key), cell(value), headerParts(h.Headers)}
	if withMessages {
		all = append(all, cell(plainPart([]byte(key.message))), cell(plainPart([]byte(value.message))))
	}
	return all
}

// csvTable writes plain CSV.
type csvTable struct{ withMessages bool }

// writeRow writes a message as a row of CSV. encoding/csv would need copies of the cells, which can have 256 MiB.
func (t csvTable) writeRow(w *jsonstream.Writer, h *search.Hit, key, value part) {
	w.Int(int64(h.Partition))
	w.Raw(",")
	w.Int(h.Offset)
	w.Raw("," + timeOf(h))
	for _, cell := range cells(h, key, value, t.withMessages) {
		w.Raw(",")
		writeCell(w, cell)
	}
	w.Raw("\n")
}

// namePiece is how many bytes of a header's name are copied at a time.
const namePiece = 4 << 10

// headerParts returns a line for each header, with its name and its value.
func headerParts(headers []record.Header) iter.Seq[part] {
	newline, colon := plainPart([]byte("\n")), plainPart([]byte(": "))
	return func(yield func(part) bool) {
		for i, h := range headers {
			if i > 0 && !yield(newline) {
				return
			}
			for at := 0; at < len(h.Key); at += namePiece {
				if !yield(part{bytes: []byte(h.Key[at:min(at+namePiece, len(h.Key))]), text: true}) {
					return
				}
			}
			if !yield(colon) || !yield(plainPart(h.Value)) {
				return
			}
		}
	}
}

// writeCell writes a cell that a spreadsheet shows as it is, and never takes for a formula. Parts that are no text are in base64.
func writeCell(w *jsonstream.Writer, parts iter.Seq[part]) {
	var first []byte
	quote := ""
	for p := range parts {
		if len(first) == 0 {
			if first = p.bytes; !p.text {
				first = base64.StdEncoding.AppendEncode(nil, p.bytes[:1])
			}
		}
		if p.text && bytes.ContainsAny(p.bytes, "\",\r\n") {
			quote = `"`
			break
		}
	}
	begin, _ := utf8.DecodeRune(first)
	if unicode.IsSpace(begin) {
		quote = `"`
	}
	if w.Raw(quote); strings.ContainsRune("=+-@\t\r\n", begin) {
		w.Raw("'")
	}
	for p := range parts {
		if !p.text {
			w.RawBase64(p.bytes)
			continue
		}
		for piece := range bytes.SplitAfterSeq(p.bytes, []byte(`"`)) {
			if w.RawBytes(piece); bytes.HasSuffix(piece, []byte(`"`)) {
				w.Raw(`"`)
			}
		}
	}
	w.Raw(quote)
}
