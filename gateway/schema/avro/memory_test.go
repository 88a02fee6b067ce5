package avro

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/fuzzing"
)

// FuzzParse checks that each step allocates at most schema.GarbageFactor times what it has charged.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`{"type":"record","name":"a.R","fields":[{"name":"u","type":["null","a.R","U"],"default":null},{"name":"v","type":"U","default":{}}]}`,
		`{"type":"map","values":{"type":"enum","name":"E","aliases":["F"],"symbols":["A"]}}`,
		`{"type":"fixed","name":"F","size":8,"logicalType":"decimal","precision":9,"scale":2}`,
		`{"type":"record","namespace":"` + strings.Repeat("n", 900) + `","name":"R","fields":[` + repeat(50, `{"name":"f@","type":["R"]}`, ",") + `]}`,
		repeat(50, `{"type":"record","name":"R@","fields":[{"name":"f","type":`, "") + `"U"` + strings.Repeat("}]}", 50),
		repeat(200, `{"name":"R@","type":"record","fields":[`, "") + `{"name":"f","type":"U","doc":"` + strings.Repeat("d", 200_000) + `"}` +
			strings.Repeat("]}", 200), // fields that are their own types
		`/* old */ {"type":"record","name":"a-b","fields":[{"name":"a","type":"array","items":"U","default":null,"order":1}]}`,
	} {
		f.Add(text, `{"type":"record","name":"U","fields":[{"name":"s","type":"string","default":"text"}]}`)
	}
	f.Fuzz(func(t *testing.T, text, used string) {
		parsing := func(parse func(string, []schema.Dependency, *schema.Meter) (schema.Schema, error)) func(*schema.Meter) {
			return func(m *schema.Meter) {
				if s, _ := parse(text, []schema.Dependency{{Name: "used", Text: used}}, m); s != nil {
					_, _ = s.Codec()
					_, _ = s.Problems(s, m)
				}
			}
		}
		for _, step := range []func(*schema.Meter){
			func(m *schema.Meter) { _, _ = Language{}.Store(text, m) },
			func(m *schema.Meter) { _, _ = Language{}.Identity(text, true, m) },
			func(m *schema.Meter) {
				_, _ = Language{}.Meaning(text, []schema.Dependency{{Name: "used", Text: used}}, m)
			},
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

func TestChainOfReferencesTakesLinearMemory(t *testing.T) {
	all := []schema.Dependency{{Name: "T0", Text: `{"type":"fixed","name":"T0","size":1}`}}
	for i := 1; i <= 200; i++ {
		text := fmt.Sprintf(`{"type":"record","name":"T%d","fields":[{"name":"a","type":"T%d"}]}`, i, i-1)
		all = append(all, schema.Dependency{Name: fmt.Sprint("T", i), Text: text})
	}
	fuzzing.CheckMemory(t, 16<<20, func() { parse(t, `"T200"`, all...) })
}

func TestReferencesMayRepeatASchema(t *testing.T) {
	const text = `{"type":"fixed","name":"F","size":1}`
	twice := []schema.Dependency{{Name: "a", Text: text}, {Name: "b", Text: `{"name":"F","type":"fixed","size":1}`}}
	parse(t, `["F"]`, twice...)
	parse(t, text, twice...)
}

func TestNameWithALeadingDotIsCompared(t *testing.T) {
	const text = `{"type":"record","name":"R","fields":[{"name":"a","type":["null",".R"]}]}`
	if got := problems(t, parse(t, text), parse(t, text)); len(got) > 0 {
		t.Errorf("got %q, want no problem", got)
	}
}

func TestWhatExpandsIsChargedFirst(t *testing.T) {
	// All records have the same short name, so cycles of 50 and 51 of them make a path through 2550 pairs.
	cycle := func(n int) schema.Schema {
		return parse(t, repeat(n, `{"type":"record","name":"n@.R","fields":[{"name":"next","type":["null",`, "")+`"n0.R"`+strings.Repeat("]}]}", n))
	}
	long := `{"type":"record","name":"L","fields":[{"name":"s","type":"string","default":"` + strings.Repeat("d", 50_000) + `"}]}`
	encode := func(text, value string) func(*schema.Meter) (any, error) {
		return func(m *schema.Meter) (any, error) { return codecOf(t, text).Encode([]byte(value), m) }
	}
	for name, run := range map[string]func(*schema.Meter) (any, error){
		"two cycles": func(m *schema.Meter) (any, error) { return cycle(50).Problems(cycle(51), m) },
		"a long namespace": func(m *schema.Meter) (any, error) {
			return Language{}.Identity(`{"type":"record","namespace":"`+strings.Repeat("n", 1000)+`","name":"R","fields":[{"type":[`+
				repeat(10_000, `"R"`, ",")+`]}]}`, false, m)
		},
		"a long default in a schema": func(m *schema.Meter) (any, error) {
			return Language{}.Parse(`{"type":"record","name":"R","fields":[`+repeat(200, `{"name":"f@","type":"L","default":{}}`, ",")+`]}`,
				[]schema.Dependency{{Name: "L", Text: long}}, m)
		},
		"a long default in a value": encode(`{"type":"array","items":`+long+`}`, "["+repeat(200, "{}", ",")+"]"),
		"long decimals": encode(`{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":50000}}`,
			"["+repeat(2000, "1e4000", ",")+"]"),
		"a number for a huge fixed": encode(`{"type":"fixed","name":"F","size":200000000,"logicalType":"decimal","precision":1}`, "1"),
		"decimals with many zeros": func(m *schema.Meter) (any, error) {
			c := codecOf(t, `{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":1000,"scale":1000}}`)
			return c.(schema.Readable).Readable().Decode([]byte("\xa0\x9c\x01"+strings.Repeat("\x00", 10_001)), 64<<20, m)
		},
		"a billion nulls": func(m *schema.Meter) (any, error) {
			return codecOf(t, `{"type":"array","items":"null"}`).Decode([]byte("\x80\xa8\xd6\xb9\x07\x00"), 8<<20, m)
		},
	} {
		if _, err := run(nearlyFull()); !errors.Is(err, schema.ErrTooExpensive) {
			t.Errorf("%s: got %v, want %v", name, err, schema.ErrTooExpensive)
		}
	}
}

func TestLongStringEndsAtTheLimit(t *testing.T) {
	c, data := codecOf(t, `"string"`), append([]byte("\x80\x80\x80\x01"), make([]byte, 1<<20)...)
	fuzzing.CheckMemory(t, 16<<10, func() {
		if _, err := c.Decode(data, 1000, new(schema.Meter)); !errors.Is(err, schema.ErrTooLarge) {
			t.Errorf("got %v, want %v", err, schema.ErrTooLarge)
		}
	})
}

// Each default ends in a record that lacks a field, whose default comes next. So together they nest much deeper than any text can.
func TestChainOfDeepDefaultsDoesNotOverflowTheStack(t *testing.T) {
	const depth, records = 1000, 100
	defer debug.SetMaxStack(debug.SetMaxStack(32 << 20))
	var links []string
	for i := range records {
		links = append(links, fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"k%[1]d","type":"int"},`+
			`{"name":"next","type":"Deep","default":{"a":%s{"k%d":0}%s}}]}`, i, strings.Repeat("[", depth), i+1, strings.Repeat("]", depth)))
	}
	text := `{"type":"record","name":"Deep","fields":[{"name":"a","type":` + strings.Repeat(`{"type":"array","items":[`, depth) +
		strings.Join(links, ",") + strings.Repeat("]}", depth) + "}]}"
	if _, err := (Language{}).ParseStored(text, nil, new(schema.Meter)); !errors.Is(err, errDefaults) {
		t.Errorf("got %.200v, want %v", err, errDefaults)
	}
}
