package jsonschema

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/fuzzing"
)

// FuzzParse checks that each step allocates at most schema.GarbageFactor times what it has charged.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`{"type":"object","properties":{"a":{"$ref":"used"},"b":{"$ref":"#"}},"required":["a"],"additionalProperties":false}`,
		`{"$schema":"https://json-schema.org/draft/2020-12/schema","$id":"x","anyOf":[{"enum":[1,"a"]},{"prefixItems":[true]}]}`,
		`{"patternProperties":{"^[\\p{L}\\p{N} ]{1,255}$":{"multipleOf":0.1,"maximum":1e6000}}}`,
		`{"pattern":"^(?!a)(\\w|\\u00e4){1,2048}\\1$","examples":{},"required":["a","a"]}`,
		`{"not":{"pattern":"(?<!x)(?<n>.)(?>\\W*+|[^a-z]{2,}?)(?i:\\k<n>)(?=.*\\Z)"},"minLength":"1"}`,
		strings.Repeat(`{"not":`, 50) + `{"properties":{` + repeat(50, `"@":1`, ",") + `}}` + strings.Repeat("}", 50),
	} {
		f.Add(text, `{"items":{"type":"string","pattern":"x{100}"}}`)
	}
	f.Fuzz(func(t *testing.T, text, used string) {
		parsing := func(parse func(string, []schema.Dependency, *schema.Meter) (schema.Schema, error)) func(*schema.Meter) {
			return func(m *schema.Meter) {
				if s, _ := parse(text, []schema.Dependency{{Name: "used", Text: used}}, m); s != nil {
					if c, err := s.Codec(); err == nil { // which runs the patterns
						_, _ = c.Encode([]byte(strconv.Quote(used)), m)
					}
					_, _ = s.Problems(s, m)
				}
			}
		}
		for _, step := range []func(*schema.Meter){
			func(m *schema.Meter) { _, _ = Language{}.Store(text, m) },
			func(m *schema.Meter) { _, _ = Language{}.Identity(text, true, m) },
			parsing(Language{}.Parse),
			parsing(Language{}.ParseStored),
		} {
			var m schema.Meter
			step(&m)
			fuzzing.CheckMemory(t, schema.GarbageFactor*m.Peak()+16<<10, func() { step(new(schema.Meter)) })
		}
	})
}

var repeat, nearlyFull = schematest.Repeat, schematest.NearlyFull

func TestWhatExpandsIsChargedFirst(t *testing.T) {
	parsing := func(text string, all ...schema.Dependency) func(*schema.Meter) (any, error) {
		return func(m *schema.Meter) (any, error) { return Language{}.Parse(text, all, m) }
	}
	cycle := func(n int) schema.Schema {
		return parse(t, `{"$ref":"#/definitions/0","definitions":{`+repeat(n, `"@":{"type":"array","items":{"$ref":"#/definitions/^"}}`, ",")+`}}`)
	}
	for name, run := range map[string]func(*schema.Meter) (any, error){
		"a reference that loads itself under ever new addresses": parsing(`{"$ref":"again/used"}`,
			schema.Dependency{Name: "again/used", Text: `{"$ref":"again/used"}`}),
		"booleans below a long name": parsing(`{"properties":{"` + strings.Repeat("k", 20_000) + `":{"properties":{` +
			repeat(500, `"@":true`, ",") + `}}}}`),
		"patterns":   parsing(`{"pattern":"` + strings.Repeat("x{1000}", 100) + `"}`),
		"two cycles": func(m *schema.Meter) (any, error) { return cycle(100).Problems(cycle(101), m) },
		"many errors deep in a value": func(m *schema.Meter) (any, error) {
			value := strings.Repeat("[", 400) + repeat(5000, "0", ",") + strings.Repeat("]", 400)
			return codecOf(t, `{"type":"array","items":{"$ref":"#"}}`).Encode([]byte(value), m)
		},
	} {
		if _, err := run(nearlyFull()); !errors.Is(err, schema.ErrTooExpensive) {
			t.Errorf("%s: got %.200v, want %v", name, err, schema.ErrTooExpensive)
		}
	}
}

func TestManyBooleanSubschemasAreRejected(t *testing.T) {
	d := documents{meter: new(schema.Meter), subschemas: maxSubschemas - 10}
	_, err := d.decode(`{"properties":{` + repeat(10, `"@":true`, ",") + `}}`)
	if err == nil || !strings.Contains(err.Error(), "objects and booleans") {
		t.Errorf("got %v, want that there are too many objects and booleans", err)
	}
}

func TestSlowValidationsAreRejected(t *testing.T) {
	// The validator would follow each of the 14! ways through these definitions.
	all := repeat(14, `{"$ref":"#/definitions/@"}`, ",")
	cycles := `{"$ref":"#/definitions/0","definitions":{` + repeat(14, `"@":{"anyOf":[`+all+`]}`, ",") + `}}`
	for text, want := range map[string]error{cycles: schema.ErrTooExpensive, `{"pattern":"` + strings.Repeat("x{1000}", 30) + `"}`: errTooMuchWork} {
		if _, err := codecOf(t, text).Encode([]byte(`"`+strings.Repeat("x", 100_000)+`"`), nearlyFull()); !errors.Is(err, want) {
			t.Errorf("%.50s: got %v, want %v", text, err, want)
		}
	}
}
