package sim

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/sim"
)

func TestSamplesMustNotBeIndentedJSON(t *testing.T) {
	for text, want := range map[string]string{
		"[\n {\"n\": {{n}}}\n]\n": "one JSON array", "{\n \"id\": \"{{id}}\"\n}\n{}": "a JSON object",
		"\n[1]\n[2]\n": "<nil>", "[info] {{id}}\n": "<nil>",
	} {
		if got := fmt.Sprint(checkSampleLines(text)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func TestVerdictOfSimAppEndsWithItsWarnings(t *testing.T) {
	seeds := []sim.CommandResult{{Warnings: []string{"a", "b"}, Violated: []string{"no rewind"}}, {}}
	got := new(appSearch).describe(appSearchReport{Result: "passed", Seeds: seeds})
	if want := `2 warnings.*--strict=false.*no rewind\n$`; !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got %q, want %s", got, want)
	}
}
