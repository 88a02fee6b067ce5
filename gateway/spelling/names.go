package spelling

import (
	"strings"
	"unicode"
)

// Fold returns a name in lower case and without separators, which conventions differ in.
func Fold(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("._- ", r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// Resembles reports whether a name is probably a misspelling of a known one. Both are folded. They may differ in one place: by a
// character, by two that are swapped or, if the known name is long, by any two.
func Resembles(name, known string) bool {
	a, b := name, known
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	switch differing := max(len(a), len(b)); {
	case len(known) < 3:
		return differing == 0
	case len(known) < 8:
		return differing <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	default:
		return differing <= 2
	}
}
