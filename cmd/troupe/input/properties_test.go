//troupe:norace

package input

import (
	"maps"
	"testing"
)

// Except for UTF-8, these are the results of java.util.Properties.
func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"a=gr\xfc\xdf":                                    {"a": "grüß"},
		"a=grüß":                                          {"a": "grüß"},
		`a=\u00fc\uD83D\uDE00\\uD83D\\uDE00`:              {"a": `ü😀\uD83D\uDE00`},
		"a 1\n  ! x\nb\nc:${a}\\\n  2\na=3":               {"a": "3", "b": "", "c": "${a}2"},
		"\\\na\\\n  b \\\n = 1\\\n# c\nd=2\\\n\ne=\\\\\n": {"ab": "1# c", "d": "2", "e": `\`},
		"# x \\\na=1\\":                                   {"a": "1"},
	} {
		if got, err := ParseProperties(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestHalfOfASurrogatePairIsAnErrorOutsideComments(t *testing.T) {
	for text, valid := range map[string]bool{`a=\uD83D`: false, `a=\uDE00\uD83D`: false, `# \uD83D`: true, "a=\\uD83D\\\n \\uDE00": true} {
		if got, err := ParseProperties(text); (err == nil) != valid {
			t.Errorf("%q: got %q, %v, want it valid: %t", text, got, err, valid)
		}
	}
}
