package console

import (
	"encoding/base64"
	"fmt"
	"iter"
	"strings"
	"unicode"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/jsonstream"
)

// excel writes CSV that Excel opens with a double click. Its value is the separator: Excel expects a semicolon where the decimal mark
// is a comma. Unlike plain CSV, it changes values where Excel would otherwise change them unnoticed.
type excel string

// maxExcelCell is how many bytes of a key, a value or the headers are written. Excel continues a cell of more than 32,767 characters in
// the next row, where the rest could be a formula.
const maxExcelCell = 32_000

// exceedsExcelCell reports whether a cell is cut.
func exceedsExcelCell(parts iter.Seq[part]) bool {
	size := 0
	for p := range parts {
		if p.text {
			size += len(p.bytes)
		} else {
			size += base64.StdEncoding.EncodedLen(len(p.bytes))
		}
	}
	return size > maxExcelCell
}

// excelTable writes the rows.
type excelTable struct {
	separator    excel
	withMessages bool
}

// header begins with a byte order mark, without which Excel does not read UTF-8.
func (t excelTable) header() string {
	return "\ufeff" + strings.ReplaceAll(columnNames(t.withMessages), ",", string(t.separator)) + "\r\n"
}

func (t excelTable) writeRow(w *jsonstream.Writer, h *search.Hit, key, value part) {
	w.Int(int64(h.Partition))
	w.Raw(string(t.separator))
	w.Int(h.Offset)
	w.Raw(string(t.separator) + timeOf(h))
	for _, cell := range cells(h, key, value, t.withMessages) {
		w.Raw(string(t.separator))
		if text := t.separator.text(cell); text != "" {
			w.Raw(`"` + strings.ReplaceAll(text, `"`, `""`) + `"`)
		}
	}
	w.Raw("\r\n")
}

var (
	// numeric matches what Excel may convert to a number or a date, and plainNumber the numbers without redundant zeros.
	numeric     = lazyregexp.New(`^[(.,$]?\d[\d .,:/%)eE+-]*$`)
	plainNumber = lazyregexp.New(`^(0|-?[1-9]\d*|-?(0|[1-9]\d*)\.\d*[1-9])$`)
)

// maxExcelNumber is how many characters of a number, without its sign, Excel shows unchanged.
const maxExcelNumber = 11

// keepsNumber reports whether text is a number that Excel shows unchanged. Where the decimal mark is a comma, it takes 1.5 for a date,
// and the point in -1.234 for a thousands separator.
func (separator excel) keepsNumber(text string) bool {
	digits, negative := strings.CutPrefix(text, "-")
	if len(digits) > maxExcelNumber || !plainNumber.MatchString(text) {
		return false
	}
	_, fraction, _ := strings.Cut(digits, ".")
	return separator == "," || fraction == "" || negative && len(fraction) < 3
}

// text returns the text of a cell. An apostrophe precedes what Excel would evaluate or convert.
func (separator excel) text(parts iter.Seq[part]) string {
	var cell []byte
	for p := range parts {
		fits := p.bytes[:min(len(p.bytes), maxExcelCell+1)]
		if p.text {
			cell = append(cell, fits...)
		} else {
			cell = base64.StdEncoding.AppendEncode(cell, fits)
		}
		if len(cell) > maxExcelCell {
			cell = fmt.Appendf(cutText(cell, maxExcelCell), "… [cut after %d bytes]", maxExcelCell)
			break
		}
	}
	text := strings.ToValidUTF8(string(cell), "\ufffd")
	if separator.keepsNumber(text) {
		return text
	}
	visible := strings.TrimLeftFunc(text, unicode.IsSpace)
	if strings.IndexAny(visible, "=+-@＝＋－＠") == 0 || numeric.MatchString(visible) {
		return "'" + text
	}
	return text
}
