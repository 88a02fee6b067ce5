//go:build e2e

package manual

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestExamplesAndAnchorsAreFound(t *testing.T) {
	text := "# A `b`, c\n\n1. step\n\n   ```sh\n   # no heading\n     x\n   ```\n\n## [A](x.md) b c\n```\ny\n```\nend\n"
	page, err := Parse("p.md", text)
	if err != nil {
		t.Fatal(err)
	}
	want := []Example{{"p.md", 5, "a-b-c", "sh", "# no heading\n  x\n"}, {"p.md", 11, "a-b-c-1", "", "y\n"}}
	if !reflect.DeepEqual(page.Examples, want) {
		t.Errorf("got examples %#v, want %#v", page.Examples, want)
	}
	if want := []string{"a-b-c", "a-b-c-1"}; !reflect.DeepEqual(page.Anchors, want) {
		t.Errorf("got anchors %q, want %q", page.Anchors, want)
	}
	if want := "# A `b`, c\n\n1. step\n\n\n\n\n\n\n## [A](x.md) b c\n\n\n\nend\n"; page.Prose != want {
		t.Errorf("got prose %q, want %q", page.Prose, want)
	}
	if _, err := Parse("p.md", "```sh\nx\n"); err == nil || !strings.Contains(err.Error(), "p.md:1") {
		t.Errorf("got %v for an open fence, want an error with its line", err)
	}
}

func TestLinesAreSplitAsByAShell(t *testing.T) {
	for text, want := range map[string][][]string{
		`troupe a 'b c' "d \" e" f\ g#h # note`:      {{"a", "b c", `d " e`, "f g#h"}},
		"echo 'x|\ny' | A=b ./troupe p \\\n  -k ''":  {{"p", "-k", ""}},
		"troupe a > out 2>&1 < in && troupe b &":     {{"a"}, {"b"}},
		"kubectl exec troupe-0 -- troupe c":          {{"c"}},
		"helm install troupe chart; journalctl -u x": nil,
	} {
		lines := Example{Text: "# comment\n\n" + text}.Lines()
		if len(lines) != 1 {
			t.Fatalf("%s: got %d lines, want 1", text, len(lines))
		}
		if got := lines[0].Calls("troupe"); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
		if typed, comment, _ := strings.Cut(text, " # "); lines[0].Text != typed || lines[0].Comment != comment {
			t.Errorf("got %q with the comment %q, want %q and %q", lines[0].Text, lines[0].Comment, typed, comment)
		}
	}
}

func TestStatedOutputMatchesOnlyWhatItDescribes(t *testing.T) {
	const stated = "a.b  PID2\nid …\n…\nend\n"
	for output, want := range map[string][]string{
		"a.b 17\nid x y\nend\n":        {"PID2", "17"},
		" a.b   17\nid x\n1\n2\nend\n": {"PID2", "17"},
		"axb 17\nid x\nend\n":          nil,
		"a.b none\nid x\nend\n":        nil,
		"a.b 17\nid x\nend\nmore\n":    nil,
		"warning\na.b 17\nid x\nend\n": nil,
	} {
		if got, ok := MatchOutput(output, stated); ok != (want != nil) || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %t, want %q", output, got, ok, want)
		}
	}
}
