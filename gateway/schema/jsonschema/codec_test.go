package jsonschema

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func codecOf(t *testing.T, text string) schema.Codec {
	t.Helper()
	s, err := Language{}.Parse(text, nil, new(schema.Meter))
	if err != nil {
		t.Fatalf("parsing %.200s: %v", text, err)
	}
	c, err := s.Codec()
	if err != nil {
		t.Fatalf("the codec of %.200s: %v", text, err)
	}
	return c
}

func TestValuesMustFitTheirSchema(t *testing.T) {
	order := `{"type":"object","properties":{"n":{"type":"integer","minimum":1},"kind":{"enum":["a","b"]}},"required":["n"]}`
	for _, c := range []struct{ schema, value, want, problem string }{
		{order, `{ "n" : 1 }`, `{"n":1}`, ""},
		{order, `{"n":"x"}`, "", "'/n'"},
		{order, `{}`, "", "missing"},
		{order, `{"n":0}`, "", "minimum"},
		{order, `{"n":1e400000000}`, "", "digits"},
		{order, `{"n":1`, "", "not JSON"},
	} {
		got, err := codecOf(t, c.schema).Encode([]byte(c.value), new(schema.Meter))
		if string(got) != c.want || (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("encoding %s: got %s, %v; want %s, %q", c.value, got, err, c.want, c.problem)
		}
	}
}

// Each definition applies the next one twice, so the last one would be applied 2^60 times.
func TestSchemasThatExplodeAreNotApplied(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	definitions := `"d60":{"type":"string"}`
	for i := range 60 {
		definitions += fmt.Sprintf(`,"d%d":{"allOf":[{"$ref":"#/definitions/d%d"},{"$ref":"#/definitions/d%d"}]}`, i, i+1, i+1)
	}
	tree := `{"allOf":[{"properties":{"a":{"$ref":"#"}}},{"properties":{"a":{"$ref":"#"}}}]}`
	for text, value := range map[string]string{
		`{"$ref":"#/definitions/d0","definitions":{` + definitions + `}}`: `1`,
		tree: strings.Repeat(`{"a":`, 60) + "1" + strings.Repeat("}", 60),
	} {
		_, err := codecOf(t, text).Encode([]byte(value), new(schema.Meter))
		if err == nil || !strings.Contains(err.Error(), "too many ways") {
			t.Errorf("%.50s: got %v, want that there are too many ways", text, err)
		}
	}
	if got, err := codecOf(t, tree).Encode([]byte(`{"a":{"a":{"b":1}}}`), new(schema.Meter)); err != nil {
		t.Errorf("a small value of a schema that contains itself: got %s, %v", got, err)
	}
	runtime.ReadMemStats(&after)
	if got, want := (after.TotalAlloc-before.TotalAlloc)>>20, uint64(32); got > want {
		t.Errorf("%d MiB were allocated, want at most %d", got, want)
	}
}
