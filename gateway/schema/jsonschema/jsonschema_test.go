//troupe:norace

package jsonschema

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func parse(t *testing.T, text string, all ...schema.Dependency) schema.Schema {
	t.Helper()
	s, err := Language{}.Parse(text, all, new(schema.Meter))
	if err != nil {
		t.Fatalf("parsing %.200s: %v", text, err)
	}
	return s
}

func problems(t *testing.T, reader, writer schema.Schema) []string {
	t.Helper()
	found, err := reader.Problems(writer, new(schema.Meter))
	if err != nil {
		t.Fatalf("comparing: %v", err)
	}
	return found
}

func modern(keywords string) string {
	return `{"$schema":"https://json-schema.org/draft/2020-12/schema",` + keywords + `}`
}

func TestReaderAcceptsWhatWriterAccepts(t *testing.T) {
	closed := func(properties, more string) string {
		return `{"type":"object","additionalProperties":false,"properties":{` + properties + `}` + more + `}`
	}
	rest := `"unevaluatedItems":{"type":"string"}`
	a, ab := `"a":{"type":"integer"}`, `"a":{"type":"integer"},"b":{"type":"string"}`
	for _, c := range []struct{ name, writer, reader, want string }{
		{"integer to number", `{"type":"integer"}`, `{"type":"number"}`, ""},
		{"number to integer", `{"type":"number"}`, `{"type":"integer"}`, "the type was number and is now integer"},
		{"a type added", `{"type":"string"}`, `{"type":["string","null"]}`, ""},
		{"a type removed", `{"type":["string","null"]}`, `{"type":"string"}`, "the type was"},
		{"types to alternatives", `{"type":["string","null"]}`, `{"anyOf":[{"type":"null"},{"type":"string"}]}`, ""},
		{"alternatives to types", `{"oneOf":[{"type":"null"},{"type":"string"}]}`, `{"type":["string","null"]}`, ""},
		{"an alternative removed", `{"anyOf":[{"type":"null"},{"type":"string"}]}`, `{"anyOf":[{"type":"null"}]}`, "alternatives"},
		{"a property added to a closed object", closed(a, ""), closed(ab, ""), ""},
		{"a property removed from a closed object", closed(ab, ""), closed(a, ""), `"b" was removed`},
		{"a property added to an open object", `{"properties":{` + a + `}}`, `{"properties":{` + ab + `}}`, `"b" is new`},
		{"a property required", closed(ab, ""), closed(ab, `,"required":["b"]`), `"b" is required`},
		{"a property with a default required", closed(a, ""), closed(a+`,"b":{"default":1}`, `,"required":["b"]`), ""},
		{"an object closed", `{"type":"object","properties":{` + a + `}}`, closed(a, ""), "does not list"},
		{"an enum with more values", `{"enum":["a"]}`, `{"enum":["a","b"]}`, ""},
		{"an enum with fewer values", `{"enum":["a","b"]}`, `{"enum":["a"]}`, `"b"`},
		{"a wider limit", `{"type":"string","maxLength":3}`, `{"type":"string","maxLength":4}`, ""},
		{"a narrower limit", `{"type":"integer","minimum":3}`, `{"type":"integer","minimum":4}`, "minimum"},
		{"an exclusive limit", `{"type":"integer","minimum":3}`, `{"type":"integer","exclusiveMinimum":3}`, "minimum"},
		{"items narrowed", `{"type":"array","items":{"type":"number"}}`, `{"type":"array","items":{"type":"integer"}}`, "#/items"},
		{"a definition moved", `{"$ref":"#/definitions/x","definitions":{"x":{"type":"string"}}}`, `{"type":"string"}`, ""},
		{"a definition narrowed", `{"type":"number"}`, `{"$ref":"#/definitions/x","definitions":{"x":{"type":"string"}}}`, "is now string"},
		{"included schemas", `{"allOf":[{"type":"string"},{"maxLength":3}]}`, `{"type":"string","maxLength":3}`, ""},
		{"a pattern that only JavaScript knows", `{"pattern":"^(?!x)"}`, `{"pattern":"^(?!x)"}`, ""},
		{"more items must match", modern(`"contains":{},"minContains":1`), modern(`"contains":{},"minContains":3`), "minContains 3"},
		{"fewer items must match", modern(`"contains":{},"minContains":3`), modern(`"contains":{}`), ""},
		{"an item must match", modern(`"contains":{},"minContains":0`), modern(`"contains":{}`), "minContains 1"},
		{"fewer items may match", modern(`"contains":{},"maxContains":3`), modern(`"contains":{},"maxContains":2`), "maxContains 2"},
		{"more items may match", modern(`"contains":{},"maxContains":2`), modern(`"contains":{},"maxContains":3`), ""},
		{"an item became unevaluated", modern(`"prefixItems":[{},{"type":"null"}],` + rest), modern(`"prefixItems":[{}],` + rest),
			"#/items/1"},
		{"an unevaluated item listed", modern(`"prefixItems":[{}],` + rest), modern(`"prefixItems":[{},{"type":"string"}],` + rest), ""},
		{"listed strings too long", `{"enum":["a","abc"]}`, `{"type":"string","maxLength":2}`, "maxLength"},
		{"listed strings that match", `{"enum":["a","abc"]}`, `{"type":"string","maxLength":3,"pattern":"^a"}`, ""},
		{"listed strings that don't match", `{"enum":["a","b"]}`, `{"pattern":"^(?!b)"}`, "pattern"},
		{"listed numbers too small", `{"enum":[1,5]}`, `{"minimum":2}`, "minimum"},
		{"listed numbers within limits", `{"enum":[0,4]}`, `{"minimum":0,"exclusiveMaximum":5,"multipleOf":2}`, ""},
		{"a minimum beside an exclusive one", `{"exclusiveMinimum":0}`, `{"exclusiveMinimum":0,"minimum":5}`, "minimum"},
		{"a pattern of properties removed", closed("", `,"patternProperties":{"^x":{}}`), closed("", ""), `"^x" was removed`},
		{"a pattern over a listed property", closed(a, ""), closed(a, `,"patternProperties":{"^a":{"type":"null"}}`), "properties/a"},
		{"anyOf to oneOf", `{"anyOf":[{"type":"number"},{"type":"integer"}]}`, `{"oneOf":[{"type":"number"},{"type":"integer"}]}`, "oneOf"},
		{"anyOf to oneOf of distinct types", `{"anyOf":[{"type":"null"},{"type":"array"}]}`, `{"oneOf":[{"type":"null"},{"type":"array"}]}`, ""},
		{"fewer dependencies", `{"dependencies":{"a":["b","c"]}}`, `{"dependencies":{"a":["c"]}}`, ""},
		{"more dependencies", `{"dependencies":{"a":["b"]}}`, modern(`"dependentRequired":{"a":["b","c"]}`), `"c" is required beside`},
		{"nothing to anything", `false`, `{"type":"string"}`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := problems(t, parse(t, c.reader), parse(t, c.writer))
			if c.want == "" && len(got) > 0 || c.want != "" && !strings.Contains(strings.Join(got, "\n"), c.want) {
				t.Errorf("got %q, want %q in it", got, c.want)
			}
		})
	}
}

func TestReferencesComeWithTheSchema(t *testing.T) {
	item := schema.Dependency{Name: "item.json", Text: `{"type":"integer"}`}
	for _, order := range []string{
		`{"properties":{"item":{"$ref":"item.json"}}}`,
		`{"$id":"http://shop.example/order.json","properties":{"item":{"$ref":"item.json"}}}`,
	} {
		parse(t, order, item)
		if _, err := (Language{}).Parse(order, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "nothing is fetched") {
			t.Errorf("without the reference: got %v, want that nothing is fetched", err)
		}
	}
}

func TestSchemaThatContainsItselfIsCompared(t *testing.T) {
	tree := `{"type":"object","properties":{"left":{"$ref":"#"},"n":{"type":"%s"}},"additionalProperties":false}`
	if got := problems(t, parse(t, fmt.Sprintf(tree, "number")), parse(t, fmt.Sprintf(tree, "integer"))); len(got) > 0 {
		t.Errorf("integer to number: got %q, want no problem", got)
	}
	if got := problems(t, parse(t, fmt.Sprintf(tree, "integer")), parse(t, fmt.Sprintf(tree, "number"))); len(got) == 0 {
		t.Error("number to integer: got no problem")
	}
}

// While the first alternative is compared, "list" seems to fit because "node" is assumed to. The second alternative hides that it doesn't.
func TestChangeInCycleIsFoundBehindAlternatives(t *testing.T) {
	const text = `{"properties":{"a":{"anyOf":[{"$ref":"#/definitions/node"}%s]},"b":{"$ref":"#/definitions/list"}},"definitions":{
		"node":{"properties":{"list":{"$ref":"#/definitions/list"},"n":{"type":%q}}},"list":{"items":{"$ref":"#/definitions/node"}}}}`
	writer := parse(t, strings.Replace(fmt.Sprintf(text, "", "number"), `{"anyOf":[{"$ref":"#/definitions/node"}]}`,
		`{"$ref":"#/definitions/node"}`, 1))
	if got := problems(t, parse(t, fmt.Sprintf(text, ",{}", "integer")), writer); len(got) == 0 {
		t.Error("number to integer: got no problem, want one")
	}
}

func TestSyntaxErrorsHaveAPosition(t *testing.T) {
	for text, want := range map[string]string{"{\n \"ä\": 1,}": "line 2, column 9", `{"a":`: "line 1, column 5"} {
		if _, err := (Language{}).Store(text, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q in it", text, err, want)
		}
	}
}

// There are 2^60 paths through the first schema, and millions of pairs of alternatives in the second.
func TestSchemaThatExplodesIsComparedAtOnce(t *testing.T) {
	var paths strings.Builder
	for i := range 60 {
		fmt.Fprintf(&paths, `"d%d":{"allOf":[{"$ref":"#/definitions/d%[2]d"},{"$ref":"#/definitions/d%[2]d"}],"title":"%%[1]s"},`, i, i+1)
	}
	chain := `{"$ref":"#/definitions/d0","definitions":{` + paths.String() + `"d60":{"type":"%[1]s"}}}`
	if got := problems(t, parse(t, fmt.Sprintf(chain, "string")), parse(t, fmt.Sprintf(chain, "null"))); len(got) == 0 {
		t.Error("string to null: got no problem")
	}
	options := func(from, step int) string {
		var all []string
		for i := range 3000 {
			all = append(all, fmt.Sprintf(`{"const":%d}`, from+step*i))
		}
		return `{"anyOf":[` + strings.Join(all, ",") + `]}`
	}
	if got := problems(t, parse(t, options(0, 1)), parse(t, options(2999, -1))); len(got) != 1 || !strings.Contains(got[0], "too complex") {
		t.Errorf("got %q, want that it is too complex", got)
	}
}

func TestIdentityIgnoresOrderOfKeys(t *testing.T) {
	for _, c := range []struct {
		one, other string
		loose      bool
		want       bool
	}{
		{`{"a":1,"b":2}`, `{"b": 2, "a": 1}`, false, true},
		{`{"title":"x"}`, `{"title":"y"}`, true, false},
		{`{"required":["a","b"]}`, `{"required":["b","a"]}`, false, false},
		{`{"required":["a","b"]}`, `{"required":["b","a"]}`, true, true},
	} {
		one, err := Language{}.Identity(c.one, c.loose, new(schema.Meter))
		if err != nil {
			t.Fatal(err)
		}
		other, err := Language{}.Identity(c.other, c.loose, new(schema.Meter))
		if err != nil {
			t.Fatal(err)
		}
		if got := one == other; got != c.want {
			t.Errorf("%s is %s (loose: %v): got %v, want %v", c.one, c.other, c.loose, got, c.want)
		}
	}
}

func TestSchemasThatCompileForLongAreRefused(t *testing.T) {
	many := func(item string) string { return strings.TrimSuffix(strings.Repeat(item+",", 11_000), ",") }
	for name, text := range map[string]string{
		"a long list": `{"enum":[` + many("1") + `]}`, "many objects": `{"anyOf":[` + many("{}") + `]}`,
		"many levels": strings.Repeat(`{"not":`, 300) + "{}" + strings.Repeat("}", 300),
	} {
		if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("%s: got %v, want that it is too large", name, err)
		}
	}
}
