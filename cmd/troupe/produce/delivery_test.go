package produce

import (
	"strings"
	"testing"
)

func TestFailedLinesAreListedAsRanges(t *testing.T) {
	var scattered []inputLine
	for i := range listedRanges + 2 {
		scattered = append(scattered, inputLine{"a", 2*i + 1})
	}
	for want, all := range map[string][]inputLine{
		"a, line 3":                  {{"a", 3}},
		"a, lines 3-5, 9; b, line 1": {{"b", 1}, {"a", 9}, {"a", 4}, {"a", 3}, {"a", 5}},
		"cat.png; dog.png":           {{"cat.png", 0}, {"dog.png", 0}},
		"37, 39 and 2 more":          scattered,
	} {
		if got := listLines(all); !strings.HasSuffix(got, want) || strings.HasPrefix(got, ";") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
