//troupe:norace

package avro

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

func TestProblemsNameTheField(t *testing.T) {
	field := func(f string) string {
		return `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}` + f + `]}`
	}
	for _, c := range []struct{ name, writer, reader, want string }{
		{"a field with a default is added", field(""), field(`,{"name":"n","type":"int","default":0}`), ""},
		{"a field without a default is added", field(""), field(`,{"name":"n","type":"int"}`), "n: "},
		{"a field is removed", field(`,{"name":"n","type":"int"}`), field(""), ""},
		{"int becomes long", field(`,{"name":"n","type":"int"}`), field(`,{"name":"n","type":"long"}`), ""},
		{"long becomes int", field(`,{"name":"n","type":"long"}`), field(`,{"name":"n","type":"int"}`), "written as long, read as int"},
		{"an enum loses a symbol", `{"type":"enum","name":"E","symbols":["A","B"]}`, `{"type":"enum","name":"E","symbols":["A"]}`, `"B"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := problems(t, parse(t, c.reader), parse(t, c.writer))
			if c.want == "" && len(got) > 0 || c.want != "" && (len(got) == 0 || !strings.Contains(got[0], c.want)) {
				t.Errorf("got %q, want %q in it", got, c.want)
			}
		})
	}
}

func TestTypesComeFromReferences(t *testing.T) {
	item := schema.Dependency{Name: "shop.Item", Text: `{"type":"record","namespace":"shop","name":"Item","fields":[]}`}
	order := `{"type":"record","name":"Order","fields":[{"name":"item","type":"shop.Item"}]}`
	parse(t, order, item)
	if _, err := (Language{}).Parse(order, nil, new(schema.Meter)); err == nil {
		t.Error("a schema with an unknown type was accepted")
	}
}

func TestIdentityIgnoresOnlySpelling(t *testing.T) {
	base := `{"type":"record","name":"a.R","doc":"d","fields":[{"name":"f","type":"string"},{"name":"g","type":["null","a.R"]}]}`
	for text, want := range map[string]bool{
		`{ "name":"R", "namespace":"a", "type":"record", "doc":"d", "fields":[{"type":{"type":"string"},"name":"f"},
			{"name":"g","type":["null","R"]}]}`: true,
		strings.Replace(base, `"d"`, `"e"`, 1):                             false,
		strings.Replace(base, `a.R`, `b.R`, 2):                             false,
		strings.Replace(base, `"name":"f"`, `"name":"f","default":"x"`, 1): false,
		strings.Replace(base, `"name":"f"`, `"name":"f","own":1`, 1):       false,
	} {
		one, err := Language{}.Identity(base, false, new(schema.Meter))
		if err != nil {
			t.Fatal(err)
		}
		other, err := Language{}.Identity(text, false, new(schema.Meter))
		if err != nil {
			t.Fatal(err)
		}
		if got := one == other; got != want {
			t.Errorf("%s is the same schema: got %v, want %v", text, got, want)
		}
	}
}

// Each type has two fields of the type before it, so that there are 2^60 paths through the last one.
func TestSchemaWithManyPathsIsComparedAtOnce(t *testing.T) {
	var all []schema.Dependency
	last := "int"
	for i := range 60 {
		name := fmt.Sprintf("T%d", i)
		text := fmt.Sprintf(`{"type":"record","name":"%s","fields":[{"name":"a","type":"%s"},{"name":"b","type":"%[2]s"}]}`, name, last)
		all, last = append(all, schema.Dependency{Name: name, Text: text}), name
	}
	top := `{"type":"record","name":"Top","fields":[{"name":"x","type":"` + last + `"}]}`
	if got := problems(t, parse(t, top, all...), parse(t, top, all...)); len(got) > 0 {
		t.Errorf("got %q, want no problem", got)
	}
}

func TestDeepNestingIsRefused(t *testing.T) {
	const depth = 100_000
	text := strings.Repeat(`{"type":"array","items":`, depth) + `"int"` + strings.Repeat("}", depth)
	if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil {
		t.Error("a schema of 100,000 levels was accepted")
	}
}
