package protobuf

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

const (
	proto3      = `syntax = "proto3"; `
	countsEntry = ` message CountsEntry { option map_entry = true; string key = 1; int32 value = 2; } `
)

func decode(s schema.Schema, data string) (string, error) {
	c, err := s.Codec()
	if err != nil {
		return "", err
	}
	text, err := c.Decode([]byte(data), 1000, new(schema.Meter))
	return string(text), err
}

func TestFilesThatOnlyProtocRejectsAreAccepted(t *testing.T) {
	used := schema.Dependency{Name: "used", Text: proto3 + "message U { int32 u = 1; }"}
	for _, c := range []struct{ text, data, want string }{
		{`message M { int32 a = 1 [(confluent.field_meta) = { params: [{ key: "k", value: "v" }] }]; }`, "\x08\x01", `{"a":1}`},
		{`import "validate.proto"; option gone = 1; message M { int32 a = 1 [(validate.rules).int32.gt = 0]; }`, "\x08\x01", `{"a":1}`},
		{`message M { repeated CountsEntry counts = 1;` + countsEntry + `}`, "\n\x05\n\x01a\x10\x02", `{"counts":{"a":2}}`},
		{`message M { CountsEntry one = 1;` + countsEntry + `}`, "\n\x05\n\x01a\x10\x02", `{"one":{"key":"a","value":2}}`},
		{`message M { repeated E e = 1; message E { option map_entry = true; } }`, "\n\x00", `{"e":[{}]}`},
		{`message M { google.protobuf.Duration d = 1; }`, "\n\x02\x08\x01", `{"d":"1s"}`},
		{`import "used"; import "used"; message M { U u = 1; }`, "\n\x00", `{"u":{"u":0}}`},
		{`message M { int32 a_b = 1; int32 aB = 2; }`, "\x08\x01", `{"a_b":1,"aB":0}`},
		{`message M { A a = 1; B b = 2; } enum A { NONE = 0; } enum B { NONE = 0; NULL = 0; }`, "", `{"a":"NONE","b":"NONE"}`},
		{`import public "used";`, "\x08\x01", `{"u":1}`},
	} {
		s := parse(t, proto3+c.text, used)
		if got, err := decode(s, "\x00"+c.data); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.text, got, err, c.want)
		}
		if _, err := s.(schema.Serialized).Serialized(); err != nil {
			t.Errorf("compiling %s: got %v, want no error", c.text, err)
		}
	}
}

func TestStoredFileWithMistakesCanEvolve(t *testing.T) {
	corrected := parse(t, proto3+`import "google/protobuf/empty.proto"; message M { int32 a = 1; google.protobuf.Empty b = 2; }`)
	for body, mistake := range map[string]string{
		`int32 a = 1; Lost b = 2;`:   "line 1, column 45: field M.b: unknown type Lost",
		`int32 a = 1; int32 c = 1;`:  "same tag",
		`int32 a = 1; reserved 1;`:   "reserved",
		`int32 a = 1 [default = 5];`: "default",
	} {
		text := proto3 + "message M { " + body + " }"
		if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), mistake) {
			t.Errorf("%s as a new schema: got %v, want %q in it", body, err, mistake)
		}
		stored, err := Language{}.ParseStored(text, nil, new(schema.Meter))
		if err != nil {
			t.Fatalf("%s as a stored schema: got %v, want no error", body, err)
		}
		if got := problems(t, corrected, stored); len(got) > 0 {
			t.Errorf("correcting %s: got %q, want no problem", body, got)
		}
		if got, err := decode(stored, "\x00\x08\x07"); err != nil || !strings.Contains(got, `"a":7`) {
			t.Errorf("a value of %s: got %s, %v; want a to be 7", body, got, err)
		}
	}
}

func TestErrorsNameTheirPlace(t *testing.T) {
	all := []schema.Dependency{{Name: "a", Text: `import "b";`}, {Name: "b", Text: `import "a";`}}
	for text, want := range map[string]string{
		"message M {\n  optional int32 a = ;\n}":         "line 2, column 22: syntax error",
		`import "lost"; message M { optional L l = 1; }`: `the import "lost" is not among the references`,
		`import "a";`: "imports itself",
	} {
		if _, err := (Language{}).Parse(text, all, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q in it", text, err, want)
		}
	}
}
