package search

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// text finds a text in any case, whether its accents are composed or not.
type text struct {
	// forms are the different ones among the text, its NFC and its NFD, folded. So records need no normalization.
	forms   [][]byte
	longest int
	// hasBackslash is set if the text may have been copied from JSON with its escapes.
	hasBackslash bool
}

func newText(s string) *text {
	t := &text{hasBackslash: strings.Contains(s, `\`)}
	for _, form := range slices.Compact([]string{norm.NFC.String(s), s, norm.NFD.String(s)}) {
		folded, _ := appendFolded(nil, []byte(form), len(form), false)
		t.forms, t.longest = append(t.forms, folded), max(t.longest, len(folded))
	}
	return t
}

// in reports whether b contains the text as it is written.
func (t *text) in(b []byte) bool { return t.search(b, false) }

// inUnescaped reports whether b contains the text once JSON's escapes are decoded. What is not JSON may have JSON in it, or
// backslashes of its own, so it is searched in both forms.
func (t *text) inUnescaped(b []byte) bool {
	return t.search(b, true) || bytes.IndexByte(b, '\\') >= 0 && t.in(b) && (t.hasBackslash || !json.Valid(b))
}

// foldedPiece is how many bytes are folded at a time, so that a large value needs no copy.
const foldedPiece = 4 << 10

var foldBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (t *text) search(b []byte, escapes bool) bool {
	buffer := foldBuffers.Get().(*[]byte)
	defer foldBuffers.Put(buffer)
	for folded := (*buffer)[:0]; ; {
		folded, b = appendFolded(folded, b, foldedPiece, escapes)
		*buffer = folded
		found := slices.ContainsFunc(t.forms, func(form []byte) bool { return bytes.Contains(folded, form) })
		if found || len(b) == 0 {
			return found
		}
		folded = append(folded[:0], folded[max(0, len(folded)-t.longest):]...) // a match may begin here
	}
}

// appendFolded appends the case folding of the characters that begin in the first n bytes of b. Bytes that are not UTF-8 stay.
func appendFolded(to, b []byte, n int, escapes bool) (folded, rest []byte) {
	table, at := foldings(), 0
	for n = min(n, len(b)); at < n; {
		if at+8 <= len(b) {
			if lower, ok := lowerASCII(binary.LittleEndian.Uint64(b[at:]), escapes); ok {
				to, at = binary.LittleEndian.AppendUint64(to, lower), at+8
				continue
			}
		}
		r, size := utf8.DecodeRune(b[at:])
		if r == '\\' && escapes {
			r, size = decodeEscape(b[at:])
		}
		switch {
		case int(r) < len(table.index) && table.index[r] > 0:
			to = append(to, table.folded[table.index[r]]...)
		case size == 1:
			to = append(to, b[at])
		default:
			to = utf8.AppendRune(to, r)
		}
		at += size
	}
	return to, b[at:]
}

// lowerASCII folds eight bytes at once, as most of a record is ASCII. It fails for other bytes and, with escapes, for a backslash.
func lowerASCII(word uint64, escapes bool) (lower uint64, ok bool) {
	const each, high = 0x0101010101010101, 0x8080808080808080
	// Adding 0x80-c to a byte below 0x80 sets its high bit if it is at least c.
	between := func(first, last uint64) uint64 { return (word + (0x80-first)*each) &^ (word + (0x7f-last)*each) & high }
	return word | between('A', 'Z')>>2, word&high == 0 && (!escapes || between('\\', '\\') == 0)
}

// foldTable has the characters that folding changes. For the others, index is 0 or too short.
type foldTable struct {
	index  []uint16
	folded []string
}

// foldings asks the library once for each character. Calling it for each record would take most of a search's time.
var foldings = sync.OnceValue(func() *foldTable {
	t, fold := &foldTable{index: make([]uint16, unicode.CaseRanges[len(unicode.CaseRanges)-1].Hi+1), folded: []string{""}}, cases.Fold()
	for r := range rune(len(t.index)) {
		folded := fold.String(string(r))
		if r == 'ı' || r == 'İ' { // Turkish pairs them with I and i, and the language of a record is not known
			folded = "i"
		}
		if folded != string(r) {
			t.index[r], t.folded = uint16(len(t.folded)), append(t.folded, folded)
		}
	}
	return t
})
