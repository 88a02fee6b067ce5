package jsonschema

import (
	"strings"
	"testing"
)

func TestRejectedAlternativeNamesItsProperty(t *testing.T) {
	object := func(kind, required string) string {
		return `{"type":"object","properties":{"kind":{"const":"` + kind + `"},"a":{},"b":{}},"required":[` + required + `]}`
	}
	for _, text := range []string{
		`{"anyOf":[{"type":"null"},DOG]}`,
		`{"oneOf":[` + object("cat", "") + `,DOG]}`,
		`{"oneOf":[{"$ref":"#/definitions/cat"},{"$ref":"#/definitions/dog"}],"definitions":{"dog":DOG,"cat":` + object("cat", "") + `}}`,
		`{"$ref":"#/definitions/pet","definitions":{"pet":{"anyOf":[{"type":"null"},{"anyOf":[{"type":"string"},DOG]}]}}}`,
		`{"anyOf":[{"type":"null"},{"type":"array","items":{"anyOf":[DOG,{"type":"null"}]}}]}`,
	} {
		with := func(required string) string { return strings.Replace(text, "DOG", object("dog", required), 1) }
		got := strings.Join(problems(t, parse(t, with(`"a","b"`)), parse(t, with(""))), "\n")
		if !strings.Contains(got, `"b" is required`) || strings.Contains(got, `"dog"`) || strings.Contains(got, "the type was") {
			t.Errorf("%s: got %s, want only that properties are required", text, got)
		}
	}
}
