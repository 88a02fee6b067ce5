package jsonschema

import (
	"errors"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/schema"
)

func decodeValue(t *testing.T, text string) any {
	t.Helper()
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatalf("decoding %.100s: %v", text, err)
	}
	return v
}

func TestQuickSurveyFindsWhatTheFullOneDoes(t *testing.T) {
	for _, text := range []string{
		`{"required":["a"],"properties":{"a":{"pattern":"^x+$"},"b":{"items":{"minimum":1.5}}},"additionalProperties":{"enum":[1,[2]]}}`,
		`{"allOf":[{"properties":{"c":{"$ref":"#"}}},{"properties":{"c":{"$ref":"#"}}}],"propertyNames":{"maxLength":3}}`,
		`{"if":{"const":"x"},"else":{"patternProperties":{"^b":{"uniqueItems":true,"contains":{"not":{"const":[1]}}}}}}`,
		modern(`"$dynamicAnchor":"x","prefixItems":[{"$dynamicRef":"#x"}],"unevaluatedProperties":{"oneOf":[{"$ref":"#"},true]}`),
	} {
		s := codecOf(t, text).(*codec).parsed
		for _, value := range []string{`"xx"`, `null`, `[[1],"a"]`, `{"a":"xxx","b":[1,2,[3]],"c":{"c":{"a":"y","d":null}}}`} {
			v := decodeValue(t, value)
			want, _ := surveyFully(s, v, new(schema.Meter))
			if got, err := surveyQuickly(s, v, len(value)); err != nil || got != want {
				t.Errorf("%s for %s: got %+v and %v, want %+v", text, value, got, err, want)
			}
		}
	}
}

func TestQuickSurveyGivesUpEarly(t *testing.T) {
	for name, c := range map[string]struct{ text, value string }{
		"visits": {`{"allOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}`, strings.Repeat("[", 10) + strings.Repeat("]", 10)},
		"levels": {`{"items":{"$ref":"#"}}`, strings.Repeat("[", quickLevels) + strings.Repeat("]", quickLevels)},
		"work":   {`{"patternProperties":{"x{1000}":true}}`, `{"` + strings.Repeat("y", quickWork/1000) + `":1}`},
	} {
		codec := codecOf(t, c.text).(*codec)
		if _, err := surveyQuickly(codec.parsed, decodeValue(t, c.value), len(c.value)); !errors.Is(err, errNotQuick) {
			t.Errorf("%s: got %v, want %v", name, err, errNotQuick)
		}
		if _, err := codec.Encode([]byte(c.value), new(schema.Meter)); err != nil {
			t.Errorf("%s: got %v, want the value accepted", name, err)
		}
	}
}

func TestSurveyOfOrdinaryValueDoesNotAllocate(t *testing.T) {
	const text = `{"id":1,"tags":["a","b"],"to":{"city":"Oslo"}}`
	s := codecOf(t, `{"properties":{"id":{"type":"integer"},"tags":{"items":{"type":"string"}},"to":{"$ref":"#"}}}`).(*codec).parsed
	v, m := decodeValue(t, text), new(schema.Meter)
	if got := testing.AllocsPerRun(10, func() { _ = chargeVisits(s, v, len(text), m) }); got > 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}
