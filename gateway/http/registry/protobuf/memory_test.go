package protobuf

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/http/registry/schema"
	"github.com/troupe/troupe/test/fuzzing"
)

// FuzzParse checks that each step allocates at most schema.GarbageFactor times what it has charged.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`syntax = "proto3"; package p; import "used"; message M { map<string, U> a = 1; oneof o { M m = 2; } enum E { A = 0; } }`,
		`import "confluent/meta.proto"; message M { optional int32 a = 1 [(confluent.field_meta) = { tags: ["a" "b"] }]; } // end`,
		`message M { extensions ` + repeat(30, "1@", ",") + ` [` + repeat(30, "(a)=1", ",") + `]; } service S { rpc R(M) returns (M); }`,
		"Cgp0aGUgc2NoZW1hIhEKAU0SDAoBYRgBIAEoBVIBYWIGcHJvdG8z",
	} {
		f.Add(text, `syntax = "proto3"; message U { repeated string s = 1; }`)
	}
	f.Fuzz(func(t *testing.T, text, used string) {
		var s schema.Schema
		for _, step := range []func(*schema.Meter){
			func(m *schema.Meter) { _, _ = Language{}.Store(text, m) },
			func(m *schema.Meter) { _, _ = Language{}.Identity(text, true, m) },
			func(m *schema.Meter) {
				if s, _ = (Language{}).Parse(text, []schema.Dependency{{Name: "used", Text: used}}, m); s != nil {
					_, _ = s.Codec()
					_, _ = s.Problems(s, m)
				}
			},
		} {
			var m schema.Meter
			step(&m)
			fuzzing.CheckMemory(t, schema.GarbageFactor*m.Peak()+16<<10, func() { step(new(schema.Meter)) })
		}
	})
}

// repeat joins n copies of a text, in which @ becomes the number of the copy and ^ that of the next one, which is 0 after the last.
func repeat(n int, text, separator string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.NewReplacer("@", fmt.Sprint(i), "^", fmt.Sprint((i+1)%n)).Replace(text)
	}
	return strings.Join(all, separator)
}

// nearlyFull returns a meter with room for 8 MiB, so that a test reaches the limit quickly.
func nearlyFull() *schema.Meter {
	m := new(schema.Meter)
	for m.Charge(1<<20) == nil {
	}
	m.Release(8 << 20)
	return m
}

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
		"JSON values": func(m *schema.Meter) (any, error) {
			return list.Encode([]byte(`{"any":[`+repeat(20_000, "0", ",")+`]}`), m)
		},
	} {
		if _, err := run(nearlyFull()); !errors.Is(err, schema.ErrTooExpensive) {
			t.Errorf("%s: got %.200v, want %v", name, err, schema.ErrTooExpensive)
		}
	}
}
