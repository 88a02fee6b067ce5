package avro

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func codecOf(t *testing.T, text string, all ...schema.Dependency) schema.Codec {
	t.Helper()
	c, err := parse(t, text, all...).Codec()
	if err != nil {
		t.Fatalf("the codec of %.200s: %v", text, err)
	}
	return c
}

func TestValuesAreAvrosJSON(t *testing.T) {
	item := schema.Dependency{Name: "shop.Item", Text: `{"type":"record","namespace":"shop","name":"Item","fields":[{"name":"n","type":"int"}]}`}
	for _, c := range []struct{ name, schema, given, data, want string }{
		{"a union names its type", `["null","string"]`, `{"string":"x"}`, "\x02\x02x", `{"string":"x"}`},
		{"or does not", `["null","string"]`, `"x"`, "\x02\x02x", `{"string":"x"}`},
		{"null in a union", `["null","string"]`, `null`, "\x00", `null`},
		{"a record", `{"type":"record","name":"R","fields":[{"name":"b","type":"boolean"},{"name":"f","type":"float"},{"name":"d","type":"double"}]}`,
			`{"b":true,"f":1.5,"d":1000000}`, "\x01\x00\x00\xc0\x3f\x00\x00\x00\x00\x80\x84\x2e\x41", `{"b":true,"f":1.5,"d":1000000}`},
		{"a default", `{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":3}]}`, `{}`, "\x06", `{"a":3}`},
		{"bytes and a fixed", `{"type":"record","name":"R","fields":[{"name":"b","type":"bytes"},{"name":"f","type":{"type":"fixed","name":"F","size":2}}]}`,
			`{"b":"\u0001\u00ff","f":"\"a"}`, "\x04\x01\xff\"a", `{"b":"\u0001ÿ","f":"\"a"}`},
		{"an enum", `{"type":"enum","name":"E","symbols":["A","B"]}`, `"B"`, "\x02", `"B"`},
		{"lists and maps", `{"type":"array","items":{"type":"map","values":"long"}}`, `[{"a":-1},{}]`, "\x04\x02\x02a\x01\x00\x00\x00", `[{"a":-1},{}]`},
		{"a timestamp is a number", `{"type":"long","logicalType":"timestamp-millis"}`, `1767225600000`, "\x80\xa0\xd5\xed\xee\x66", `1767225600000`},
		{"a decimal is its bytes", `{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`, `"\u0001\u00ff"`, "\x04\x01\xff", `"\u0001ÿ"`},
		{"a type that contains itself", `{"type":"record","namespace":"a","name":"L","fields":[{"name":"next","type":["null","L"]}]}`,
			`{"next":{"a.L":{"next":null}}}`, "\x02\x00", `{"next":{"a.L":{"next":null}}}`},
		{"a type of another schema", `{"type":"record","namespace":"shop","name":"O","fields":[{"name":"i","type":["null","Item"]}]}`,
			`{"i":{"shop.Item":{"n":1}}}`, "\x02\x02", `{"i":{"shop.Item":{"n":1}}}`},
		{"text", `"string"`, `"ü\n\u2028<"`, "\x0eü\n\u2028<", "\"ü\\u000a\u2028<\""},
		{"no number", `"double"`, `"NaN"`, "\x01\x00\x00\x00\x00\x00\xf8\x7f", `"NaN"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			codec := codecOf(t, c.schema, item)
			data, err := codec.Encode([]byte(c.given), new(schema.Meter))
			if err != nil || string(data) != c.data {
				t.Errorf("encoding %s: got %q, %v; want %q", c.given, data, err, c.data)
			}
			if got, err := codec.Decode([]byte(c.data), 1000, new(schema.Meter)); err != nil || string(got) != c.want {
				t.Errorf("decoding %q: got %s, %v; want %s", c.data, got, err, c.want)
			}
		})
	}
}

func TestValuesThatDoNotFitAreRefused(t *testing.T) {
	record := codecOf(t, `{"type":"record","name":"R","fields":[{"name":"n","type":"string"}]}`)
	for _, given := range []string{`{"n":5}`, `{}`, `{"n":"a","other":1}`, `{`, ``, `[]`} {
		if got, err := record.Encode([]byte(given), new(schema.Meter)); err == nil {
			t.Errorf("encoding %s: got %q, want an error", given, got)
		}
	}
	for _, data := range []string{"", "\x04a", "\x02ab", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", "\x01"} {
		if got, err := record.Decode([]byte(data), 1000, new(schema.Meter)); err == nil {
			t.Errorf("decoding %q: got %s, want an error", data, got)
		}
	}
}

// A few bytes can stand for very much JSON, and a few words of JSON for many defaults.
func TestValuesThatExplodeAreRefusedAtOnce(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	many := "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01" // an array of 2^63-1 items
	nested := `"null"`
	for range 40 {
		nested = `{"type":"record","name":"R` + strings.Repeat("x", strings.Count(nested, "record")) + `","fields":[{"name":"a","type":` + nested + `}]}`
	}
	for schemaText, data := range map[string]string{`{"type":"array","items":"null"}`: many, `{"type":"array","items":` + nested + `}`: many} {
		if _, err := codecOf(t, schemaText).Decode([]byte(data), 1<<20, new(schema.Meter)); !errors.Is(err, schema.ErrTooLarge) {
			t.Errorf("%.50s: got %v, want that the value is too large", schemaText, err)
		}
	}
	runtime.ReadMemStats(&after)
	if got, want := (after.TotalAlloc-before.TotalAlloc)>>20, uint64(32); got > want {
		t.Errorf("%d MiB were allocated, want at most %d", got, want)
	}
}

// Each record has two of the one before it, and all may be missing: the last one would have 2^30 numbers.
func TestDefaultsThatExplodeAreRefusedAtOnce(t *testing.T) {
	nested := func(levels int) string {
		text, name, value := `"int"`, `"int"`, "0"
		for i := range levels {
			text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s,"default":%s},{"name":"b","type":%s,"default":%s}]}`,
				i, text, value, name, value)
			name, value = fmt.Sprintf(`"R%d"`, i), "{}"
		}
		return text
	}
	if _, err := (Language{}).Parse(nested(30), nil, new(schema.Meter)); !errors.Is(err, errDefaults) {
		t.Errorf("got %v, want that the defaults stand for too much", err)
	}
	list := `{"type":"array","items":` + nested(10) + `}`
	if _, err := codecOf(t, list).Encode([]byte("[{}"+strings.Repeat(",{}", 100_000)+"]"), new(schema.Meter)); err == nil {
		t.Error("a value that leaves out very much was encoded")
	}
	for _, text := range []string{
		`{"type":"record","name":"T","fields":[{"name":"all","type":[{"type":"map","values":"T"},"T"],"default":{}}]}`,
		`{"type":"record","name":"T","fields":[{"name":"next","type":["null","T"],"default":null},{"name":"s","type":"string","default":"x"}]}`,
	} {
		if got, err := codecOf(t, text).Encode([]byte(`{}`), new(schema.Meter)); err != nil {
			t.Errorf("encoding {} as %s: got %q, %v", text, got, err)
		}
	}
}
