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

// Resembles reports whether a name is probably a misspelling of a known one. Both are folded. The longer the known name is, the more edits
// may lie between them.
func Resembles(name, known string) bool {
	switch {
	case len(known) < 3:
		return name == known
	case len(known) < 8:
		return Within(name, known, 1)
	}
	return Within(name, known, 2)
}

// Within reports whether a few edits turn a into b. An edit adds, removes or replaces a character, or swaps two neighbours.
func Within(a, b string, edits int) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" || edits == 0 || max(len(a)-len(b), len(b)-len(a)) > edits {
		return max(len(a), len(b)) <= edits
	}
	edits--
	return Within(a[1:], b[1:], edits) || Within(a[1:], b, edits) || Within(a, b[1:], edits) ||
		len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0] && Within(a[2:], b[2:], edits)
}
