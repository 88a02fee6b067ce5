package avro

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func recordWith(fields string) string {
	return `{"type":"record","name":"R","fields":[` + fields + `]}`
}

func decimal(attributes string) string {
	return `{"type":"bytes","logicalType":"decimal",` + attributes + `}`
}

func TestValuesOfUnusualSchemasAreConverted(t *testing.T) {
	for _, c := range []struct {
		name, schema, value, data string
		onlyStored                bool
	}{
		{"a scale above the precision", decimal(`"precision":64,"scale":127`), `"a"`, "\x02a", false},
		{"a decimal without precision", decimal(`"scale":2`), `"a"`, "\x02a", false},
		{"a decimal as a number", decimal(`"precision":4,"scale":2`), `0.97`, "\x02a", false},
		{"a logical type beside the type", recordWith(`{"name":"a","type":"bytes","logicalType":"decimal","precision":4,"scale":2}`),
			`{"a":0.97}`, "\x02a", false},
		{"comments", "// one\n{\"doc\":\"//\", /* \" */ \"type\":\"int\"}", `1`, "\x02", false},
		{"aliases", recordWith(`{"name":"a","type":"int","aliases":["b","c"]},{"name":"b","type":"int"}`), `{"c":1,"b":2}`, "\x02\x04", false},
		{"a default that is no symbol", recordWith(`{"name":"a","type":{"type":"enum","name":"E","symbols":["X"]},"default":"Y"}`),
			`{"a":"X"}`, "\x00", false},
		{"a type that is defined later", recordWith(`{"name":"a","type":"F"},{"name":"b","type":{"type":"fixed","name":"F","size":1}}`),
			`{"a":"x","b":"y"}`, "xy", false},
		{"a type that is repeated", recordWith(repeat(2, `{"name":"f@","type":{"type":"fixed","name":"F","size":1}}`, ",")),
			`{"f0":"x","f1":"y"}`, "xy", false},
		{"a field that is its own type", recordWith(`{"name":"a","type":"array","items":"int"}`), `{"a":[1]}`, "\x02\x02\x00", false},
		{"an invalid default", recordWith(`{"name":"a","type":"string","default":null}`), `{"a":"x"}`, "\x02x", true},
		{"hyphens", `["null",{"type":"enum","name":"shop-eu.E","symbols":["a-b"]}]`, `{"shop-eu.E":"a-b"}`, "\x02\x00", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := (Language{}).Parse(c.schema, nil, new(schema.Meter)); (err != nil) != c.onlyStored {
				t.Errorf("as a new schema: got %v, want an error: %v", err, c.onlyStored)
			}
			s, err := Language{}.ParseStored(c.schema, nil, new(schema.Meter))
			if err != nil {
				t.Fatal(err)
			}
			codec, _ := s.Codec()
			if got, err := codec.Encode([]byte(c.value), new(schema.Meter)); string(got) != c.data {
				t.Errorf("encoding %s: got %q, %v; want %q", c.value, got, err, c.data)
			}
			if _, err := codec.Decode([]byte(c.data), 100, new(schema.Meter)); err != nil {
				t.Errorf("decoding %q: %v", c.data, err)
			}
		})
	}
}

func TestTypeOfAReferenceIsNotRedefined(t *testing.T) {
	used := []schema.Dependency{{Name: "F", Text: `{"type":"fixed","name":"F","size":1}`}}
	_, err := Language{}.ParseStored(`[{"type":"fixed","name":"F","size":2}]`, used, new(schema.Meter))
	if err == nil || !strings.Contains(err.Error(), "defined twice") {
		t.Errorf("got %v, want that F is defined twice", err)
	}
}

func TestVerdicts(t *testing.T) {
	narrow, wide, finer := decimal(`"precision":10,"scale":2`), decimal(`"precision":12,"scale":2`), decimal(`"precision":12,"scale":3`)
	for _, c := range []struct{ name, writer, reader, want string }{
		{"a nullable field without a default", recordWith(""), recordWith(`{"name":"n","type":["null","string"]}`), "n: the field was not"},
		{"a wider decimal", narrow, wide, ""},
		{"another scale", wide, finer, "written with 2, read with 3"},
		{"another scale beside a string", wide, `["string",` + finer + `]`, "written with 2, read with 3"},
		{"another scale of an invalid decimal", decimal(`"precision":64,"scale":127`), decimal(`"precision":64`), "read with 0"},
		{"a field in a union", `["null",` + recordWith("") + `]`, `["null",` + recordWith(`{"name":"n","type":"int"}`) + `]`, "n: "},
		{"an alias in another namespace", `{"type":"fixed","name":"a.F","size":1}`, `{"type":"fixed","name":"b.G","aliases":["F"],"size":1}`,
			"names don't match"},
	} {
		got := strings.Join(problems(t, parse(t, c.reader), parse(t, c.writer)), "")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q in it", c.name, got, c.want)
		}
	}
}
