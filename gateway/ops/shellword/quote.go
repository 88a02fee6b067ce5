package shellword

import (
	"slices"
	"strings"
)

// Quote returns text as one word of a shell command, for commands that are suggested to the user. Group ids and
// transactional ids may hold any character.
func Quote(text string) string {
	safe := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("_-.,:/@+=%", r)
	}
	if text != "" && strings.TrimLeftFunc(text, safe) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Command returns a command that acts on a name, in backticks. A name that looks like a flag goes last, after "--".
func Command(command, name string, flags ...string) string {
	words := slices.Concat([]string{command, Quote(name)}, flags)
	if strings.HasPrefix(name, "-") {
		words = slices.Concat([]string{command}, flags, []string{"--", Quote(name)})
	}
	return "`" + strings.Join(words, " ") + "`"
}
