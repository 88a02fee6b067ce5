package protobuf

import (
	"errors"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/fuzzing"
)

// FuzzParse checks that each step allocates at most schema.GarbageFactor times what it has charged.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`syntax = "proto3"; package p; import "used"; message M { map<string, U> a = 1; oneof o { M m = 2; } enum E { A = 0; } }`,
		`import "confluent/meta.proto"; message M { optional int32 a = 1 [(confluent.field_meta) = { tags: ["a" "b"] }]; } // end`,
		`message M { extensions ` + repeat(30, "1@", ",") + ` [` + repeat(30, "(a)=1", ",") + `]; } service S { rpc R(M) returns (M); }`,
		`syntax = "proto3"; message M { repeated CountsEntry counts = 1 [(confluent.field_meta).doc = "", (x) = 1]; ` + countsEntry + ` message N {} }`,
		"Cgp0aGUgc2NoZW1hIhEKAU0SDAoBYRgBIAEoBVIBYWIGcHJvdG8z",
	} {
		f.Add(text, `syntax = "proto3"; message U { repeated string s = 1; }`)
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
				_, _ = Language{}.Revise(text, []schema.Dependency{{Name: "used", Text: used}}, true, m)
			},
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

func TestWhatExpandsIsChargedFirst(t *testing.T) {
	cycle := func(n int) schema.Schema {
		return parse(t, `syntax = "proto3";`+repeat(n, "message M@ { M^ next = 1; }", ""))
	}
	list := codecOf(t, `syntax = "proto3"; import "google/protobuf/struct.proto";
		message M { repeated M all = 1; google.protobuf.Value any = 2; }`)
	for name, run := range map[string]func(*schema.Meter) (any, error){
		"options for many ranges of extensions": func(m *schema.Meter) (any, error) {
			return Language{}.Identity("message M { extensions "+repeat(200, "1@", ",")+" ["+repeat(200, "(a)=1", ",")+"]; }", false, m)
		},
		"two cycles": func(m *schema.Meter) (any, error) { return cycle(100).Problems(cycle(101), m) },
		"empty messages": func(m *schema.Meter) (any, error) {
			return list.Decode([]byte("\x00"+strings.Repeat("\n\x00", 50_000)), 8<<20, m)
		},
		"numbers that stand for messages": func(m *schema.Meter) (any, error) {
			c := withField(t, "repeated confluent.type.Decimal").(schema.Readable).Readable()
			return c.Encode([]byte(`{"v":[`+repeat(20_000, "0", ",")+`]}`), m)
		},
		"decimals with many zeros": func(m *schema.Meter) (any, error) {
			c := withField(t, "repeated confluent.type.Decimal").(schema.Readable).Readable()
			return c.Decode([]byte("\x00"+strings.Repeat("\n\x08\n\x01\x01\x10\x01\x18\xe8\x07", 2000)), 8<<20, m)
		},
		"JSON values": func(m *schema.Meter) (any, error) {
			return list.Encode([]byte(`{"any":[`+repeat(20_000, "0", ",")+`]}`), m)
		},
	} {
		if _, err := run(nearlyFull()); !errors.Is(err, schema.ErrTooExpensive) {
			t.Errorf("%s: got %.200v, want %v", name, err, schema.ErrTooExpensive)
		}
	}
}
