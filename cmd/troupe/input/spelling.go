package input

import "github.com/troupe/troupe/gateway/spelling"

// Nearest returns the name that is closest to a misspelt one, within most edits, or "" if there is none.
func Nearest(misspelt string, names []string, most int) string {
	for edits := range most + 1 {
		for _, name := range names {
			if spelling.Within(misspelt, name, edits) {
				return name
			}
		}
	}
	return ""
}
