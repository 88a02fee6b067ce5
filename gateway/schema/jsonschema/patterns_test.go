package jsonschema

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func withPattern(pattern string) string {
	return `{"properties":{"s":{"pattern":` + jsonOf(pattern) + `},"n":{"type":"integer"}}}`
}

func TestPatternsBeyondRE2AreEnforced(t *testing.T) {
	for _, c := range []struct{ pattern, valid, invalid string }{
		{`^(?!tmp)[a-z]+$`, "data", "tmpdata"},
		{`^(?=.*\d)(?=.*[A-Z]).{4,}$`, "ab1C", "ab1c"},
		{`(?<=\$\d+\.)\d\d$`, "$10.25", "10.25"},
		{`(?<!ä)b`, "ab", "äb"},
		{`^[\u0041-\u005a]+\uD83D\uDE00\u{e4}$`, "AZ😀ä", "az😀ä"},
		{`^.{1,2048}$`, strings.Repeat("ä", 2048), strings.Repeat("ä", 2049)},
		{`^([a-z]{1,63}\.){2,127}$`, "a.b.", "a."},
		{`^(["'])\w+\1$`, `"a"`, `"a'`},
		{`(?i)^(?<c>a)\k<c>$`, "aA", "ab"},
		{`^(?!.*(.).*\1).+$`, "abcdef", "abcdeb"},
		{`^a*+[ab]$`, "aab", "aa"},
		{`^(?>a|ab)c$`, "ac", "abc"},
		{`^(?=a)(a*)*$`, "aaa", "aab"},
		{`^[^]\cJ`, "\n\n", "\nJ"},
		{`^[\b]\h[+-\d]$`, "\b -", "\b ,"},
		{`^a\Z`, "a\n", "ab"},
		{`^\p{Script=Greek}\p{Alpha}\P{Digit}$`, "λa!", "λä!"},
	} {
		codec := codecOf(t, withPattern(c.pattern))
		for value, want := range map[string]string{
			`{"s":` + jsonOf(c.valid) + `}`: "", `{"s":` + jsonOf(c.invalid) + `}`: "does not match", `{"n":"many"}`: "want integer",
		} {
			_, err := codec.Encode([]byte(value), new(schema.Meter))
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s, %.40s: got %v, want %q", c.pattern, value, err, want)
			}
		}
	}
}

// Each pattern is two parts with quantifiers, and each text has up to three letters.
func TestBacktrackingAgreesWithRE2(t *testing.T) {
	var atoms []string
	for _, atom := range []string{"a", "[^a]", "(a|ab|)", `(?:\b.b?)`, "(?i:A|B)"} {
		for _, count := range []string{"", "*", "+?", "{2}", "{1,2}"} {
			atoms = append(atoms, atom+count)
		}
	}
	texts := []string{""}
	for i := 0; len(texts[i]) < 3; i++ {
		texts = append(texts, texts[i]+"a", texts[i]+"b", texts[i]+" ")
	}
	for i := range len(atoms) * len(atoms) {
		pattern := []string{"^", ""}[i%2] + atoms[i/len(atoms)] + atoms[i%len(atoms)] + "$"
		translated, err := translate(pattern)
		if err != nil {
			t.Fatalf("translating %s: %v", pattern, err)
		}
		tree, err := syntax.Parse(strings.Join(translated.pieces, ""), syntax.Perl)
		if err != nil {
			t.Fatalf("parsing %s: %v", pattern, err)
		}
		ours, twin := newProgram(tree, translated), regexp.MustCompile(pattern)
		for _, text := range texts {
			if got, err := ours.match(text); err != nil || got != twin.MatchString(text) {
				t.Fatalf("%s on %q: got %v, %v; want %v", pattern, text, got, err, twin.MatchString(text))
			}
		}
	}
}

func TestValueThatCannotBeCheckedIsRejected(t *testing.T) {
	for _, pattern := range []string{`^(?=a)(a+)+$`, `\p{InBasicLatin}`, `(?x) a`} {
		codec := codecOf(t, `{"not":`+withPattern(pattern)+`}`)
		_, err := codec.Encode([]byte(`{"s":"`+strings.Repeat("a", 60)+`!"}`), new(schema.Meter))
		if err == nil || !strings.Contains(err.Error(), "can't be checked") {
			t.Errorf("%s: got %v, want that the value can't be checked", pattern, err)
		}
		if _, err := codec.Encode([]byte(`{"n":"x"}`), new(schema.Meter)); err != nil {
			t.Errorf("%s, a value that it does not apply to: got %v, want no error", pattern, err)
		}
	}
}

func TestInvalidPatternIsRejectedUnlessStored(t *testing.T) {
	for _, pattern := range []string{`(a`, `a)`, `[a`, `*.txt`, `a**`, `a{3,2}`, `[z-a]`, `a\`, `(?=a`, `(?&a)`} {
		for _, text := range []string{withPattern(pattern), `{"patternProperties":{` + jsonOf(pattern) + `:{}}}`} {
			if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "regex") {
				t.Errorf("%s: got %v, want that the regex is invalid", text, err)
			}
		}
		if got := problems(t, parse(t, `{}`), parseStored(t, withPattern(pattern))); len(got) > 0 {
			t.Errorf("removing the stored pattern %s: got %q, want no problem", pattern, got)
		}
	}
}
