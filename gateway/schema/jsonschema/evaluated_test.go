package jsonschema

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func TestUnevaluatedKeywordsLeaveWhatOtherPartsDeclare(t *testing.T) {
	const (
		object   = `"unevaluatedProperties":false,"allOf":[{"properties":{%s}}]`
		choice   = `"unevaluatedProperties":false,"oneOf":[{"properties":{%s}},{"type":"null"}]`
		patterns = `"unevaluatedProperties":false,"$ref":"#/$defs/x","$defs":{"x":{"patternProperties":{%s}}}`
		open     = `"unevaluatedProperties":false,"allOf":[{"additionalProperties":%s}]`
		tuple    = `"unevaluatedItems":false,"allOf":[{"prefixItems":[%s]}]`
		list     = `"unevaluatedItems":false,"allOf":[{"items":%s}]`

		integer, number = `{"type":"integer"}`, `{"type":"number"}`
		a, wider, b     = `"a":` + integer, `"a":` + number, `,"b":` + integer
	)
	for _, c := range []struct{ form, narrow, wide string }{
		{object, a, wider}, {object, a, a + b}, {choice, a, wider}, {patterns, a, wider}, {open, integer, number},
		{tuple, integer, number}, {tuple, integer, integer + "," + integer}, {list, integer, number},
	} {
		narrow, wide := modern(fmt.Sprintf(c.form, c.narrow)), modern(fmt.Sprintf(c.form, c.wide))
		if got := problems(t, parse(t, wide), parse(t, narrow)); len(got) > 0 {
			t.Errorf("%s to %s: got %q, want it compatible", narrow, wide, got)
		}
		if got := problems(t, parse(t, narrow), parse(t, wide)); len(got) == 0 {
			t.Errorf("%s to %s: got no problem, want one", wide, narrow)
		}
	}
}

func TestOverridingDynamicAnchorsAreCompared(t *testing.T) {
	listOf := func(kind string) schema.Schema {
		return parse(t, modern(`"$ref":"list","$defs":{"item":{"$dynamicAnchor":"T","type":"`+kind+`"},"list":{"$id":"list",`+
			`"items":{"$dynamicRef":"#T"},"$defs":{"any":{"$dynamicAnchor":"T"}}}}`))
	}
	wider, narrower := problems(t, listOf("number"), listOf("integer")), problems(t, listOf("integer"), listOf("number"))
	if len(wider) > 0 || len(narrower) == 0 {
		t.Errorf("got %q for wider items and %q for narrower ones, want a problem only for the latter", wider, narrower)
	}
}
