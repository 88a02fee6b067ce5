package jsonschema

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func parseStored(t *testing.T, text string, all ...schema.Dependency) schema.Schema {
	t.Helper()
	s, err := Language{}.ParseStored(text, all, new(schema.Meter))
	if err != nil {
		t.Fatalf("parsing %.200s as stored: %v", text, err)
	}
	return s
}

// checkValues checks that a schema accepts one value and rejects another.
func checkValues(t *testing.T, name string, s schema.Schema, valid, invalid string) {
	t.Helper()
	codec, err := s.Codec()
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]bool{valid: true, invalid: false} {
		if _, err := codec.Encode([]byte(value), new(schema.Meter)); (err == nil) != want {
			t.Errorf("%s, the value %s: got %v, want accepted %v", name, value, err, want)
		}
	}
}

func TestReferenceLeadsToTheSchemaOfItsName(t *testing.T) {
	all := []schema.Dependency{{Name: "lib/outer.json", Text: `{"$ref":"inner.json"}`}}
	names := []string{"a.json", "billing/a.json", "../a.json", "/a.json", "https://shop.example/v2/a.json", "schema.json", "inner.json"}
	for _, name := range names {
		all = append(all, schema.Dependency{Name: name, Text: `{"const":"` + name + `"}`})
	}
	for _, id := range []string{``, `"$id":"https://shop.example/v1/orders/order.json",`, `"$id":"urn:shop:order",`,
		`"id":"https://shop.example/no/effect.json",`} {
		refs := map[string]string{"./a.json#": "a.json", "lib/outer.json": "inner.json"}
		for _, name := range names {
			refs[name] = name
		}
		for ref, want := range refs {
			text := `{` + id + `"items":{"$id":"https://shop.example/no/effect","$ref":"` + ref + `"}}`
			checkValues(t, text, parse(t, text, all...), `["`+want+`"]`, `[[]]`)
		}
	}
}

func TestAmbiguousEndOfAnAddressNamesAReferenceOnlyIfStored(t *testing.T) {
	const text = `{"$ref":"v2/billing/a.json"}`
	all := []schema.Dependency{{Name: "a.json", Text: `{"const":1}`}, {Name: "billing/a.json", Text: `{"const":2}`}}
	if _, err := (Language{}).Parse(text, all, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "to v2/billing/a.json") {
		t.Errorf("got %v, want that the reference is missing", err)
	}
	checkValues(t, text, parseStored(t, text, all...), "2", "1")
}

func TestEndOfAnAddressNamesAReferenceThatNothingElseCanMean(t *testing.T) {
	all := []schema.Dependency{{Name: "a.json", Text: `{"const":1}`}, {Name: "b.json", Text: `{"const":2}`}}
	const text = `{"allOf":[{"$ref":"https://shop.example/v2/a.json"},{"$ref":"https://shop.example/v2/a.json#"}]}`
	checkValues(t, text, parse(t, text, all...), "1", "2")
	for _, refs := range [][2]string{{"a.json", "v2/a.json"}, {"v2/a.json", "a.json"}, {"v1/a.json", "v2/a.json"}} {
		both := `{"anyOf":[{"$ref":"` + refs[0] + `"},{"$ref":"` + refs[1] + `"}]}`
		if _, err := (Language{}).Parse(both, all, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "$ref leads to v") {
			t.Errorf("%s: got %v, want that a reference is missing", both, err)
		}
	}
}

func TestHarmlessViolationsOfTheMetaschemaAreAccepted(t *testing.T) {
	for _, text := range []string{
		`{"items":{"type":"integer","description":null,"examples":7}}`,
		`{"items":{"type":["integer","integer"],"required":["a","a"],"enum":[1,1]}}`,
		`{"$schema":"http://json-schema.org/draft-04/schema#","items":{"type":"integer"},"required":[]}`,
		modern(`"items":{"$id":"#/items","type":"integer"},"contains":{"$id":"#/items"}`),
		`{"items":{"$ref":"#/$defs/n"},"definitions":{"n":{"type":"integer"}}}`,
	} {
		checkValues(t, text, parse(t, text), "[1]", `["a"]`)
	}
}

func TestInvalidKeywordsAreLeftOutOnlyIfStored(t *testing.T) {
	used := schema.Dependency{Name: "used", Text: `{"minimum":1,"required":true}`}
	for _, text := range []string{
		`{"items":{"minimum":0,"exclusiveMinimum":true}}`,
		`{"items":[{"minimum":1,"type":"any"}],"required":true}`,
		`{"items":{"$ref":"used"},"maxItems":"3"}`,
	} {
		if _, err := (Language{}).Parse(text, []schema.Dependency{used}, new(schema.Meter)); err == nil {
			t.Errorf("%s: got no error, want that it is invalid", text)
		}
		checkValues(t, text, parseStored(t, text, used), "[1]", "[0]")
	}
}
