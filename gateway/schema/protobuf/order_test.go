package protobuf

import (
	"cmp"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func serialized(t *testing.T, text string, all ...schema.Dependency) string {
	t.Helper()
	compiled, err := parse(t, text, all...).(schema.Serialized).Serialized()
	if err != nil {
		t.Fatalf("compiling %s: %v", text, err)
	}
	return compiled
}

// storedAs returns the text that a new schema is stored as.
func storedAs(t *testing.T, sent string, normalize bool, all ...schema.Dependency) string {
	t.Helper()
	text, err := Language{}.Store(sent, new(schema.Meter))
	revised, failure := Language{}.Revise(sent, all, normalize, new(schema.Meter))
	if err := cmp.Or(err, failure); err != nil {
		t.Fatalf("storing %s: %v", sent, err)
	}
	return cmp.Or(revised, text)
}

func meaning(t *testing.T, text string, all ...schema.Dependency) string {
	t.Helper()
	m, err := Language{}.Meaning(text, all, new(schema.Meter))
	if err != nil {
		t.Fatalf("the meaning of %s: %v", text, err)
	}
	return m
}

func TestOrderOfMessagesCountsAndThatOfMapsDoesNot(t *testing.T) {
	const a, b, x, y = "message A {}", "message B {}", "map<int32, int32> x = 1;", "map<int32, int32> y = 2;"
	in := func(body string) string { return "message M {" + body + "}" }
	for _, c := range []struct {
		one, other string
		want       bool
	}{{a + b, b + a, false}, {in(a + b), in(b + a), false}, {in(x + a + y), in(a + x + y), true}} {
		if got := identity(t, c.one, true) == identity(t, c.other, true); got != c.want {
			t.Errorf("%s is %s when normalized: got %v, want %v", c.one, c.other, got, c.want)
		}
		if got := meaning(t, c.one) == meaning(t, c.other); got != c.want {
			t.Errorf("%s means %s: got %v, want %v", c.one, c.other, got, c.want)
		}
	}
}

func TestCompiledFileIsStoredWholeAndMeansItsSource(t *testing.T) {
	used := schema.Dependency{Name: "used", Text: proto3 + `package shop; import "google/protobuf/descriptor.proto"; message U {}
		enum E { X = 0; } extend google.protobuf.FieldOptions { repeated string label = 5000; }`}
	for _, text := range []string{
		proto3 + `message M { message A {} map<int32, A> x = 1; int32 n = 2; message B {} message C {} map<int32, A> y = 3; message D {} }`,
		`message M { message A {} optional group G = 1 {} message B {} optional E e = 2 [default = Y]; enum E { X = 0; Y = 1; } }`,
		proto3 + `package shop; option java_package = "x"; option java_multiple_files = true; import "used";
			message M { U u = 1 [json_name = "v", deprecated = true]; E e = 2; } service S { rpc Get(M) returns (U) {} }`,
		proto3 + `package shop; import "used"; import "confluent/meta.proto";
			message M { string s = 1 [(confluent.field_meta).tags = "PII", (label) = "a", (label) = "b"]; }`,
	} {
		compiled := serialized(t, text, used)
		stored := storedAs(t, compiled, false, used)
		if !strings.Contains(text, "rpc") && serialized(t, stored, used) != compiled {
			t.Errorf("%s: got another file, stored as\n%s", text, stored)
		}
		if meaning(t, stored, used) != meaning(t, text, used) {
			t.Errorf("%s: got another meaning, stored as\n%s", text, stored)
		}
		if other := strings.NewReplacer(`"PII"`, `"X"`, "message M {", "message M { reserved 9;").Replace(text); meaning(t, other, used) ==
			meaning(t, text, used) {
			t.Errorf("%s: got the meaning of %s, want another", other, text)
		}
	}
}

// Java writes a map as its entry, and counts that in indexes unless it normalizes.
func TestMapEntriesOfJavaMeanAMapWhereIndexesAgree(t *testing.T) {
	source := meaning(t, proto3+`message M { oneof o { int32 a = 2; } map<string, int32> counts = 1; message A {} }`)
	sent := proto3 + `message M { repeated CountsEntry counts = 1; oneof o { int32 a = 2; }` + countsEntry + `message A {} }`
	for _, normalize := range []bool{false, true} {
		stored := storedAs(t, sent, normalize)
		if got := strings.Index(stored, "message A") < strings.Index(stored, "message CountsEntry"); got != normalize {
			t.Errorf("normalize=%v: got %s, want the entry last only if normalized", normalize, stored)
		}
		if got := meaning(t, stored) == source; got != normalize {
			t.Errorf("normalize=%v: the same meaning as the source: got %v, want %v", normalize, got, normalize)
		}
	}
}

func TestIndexesBesideMapsFindTheMessageOrFail(t *testing.T) {
	const tags = "map<string, string> tags = 1;"
	const a, b, c = "message A { int32 a = 1; }", "message B { string b = 1; }", "message C { int32 c = 1; }"
	const number, text = "\x08\x07", "\n\x01x"
	for _, c := range []struct {
		body        string
		index       byte
		value, want string
	}{
		{tags + a, 0, number, `{"a":7}`},
		{tags + a, 1, number, `{"a":7}`},
		{tags + a, 2, number, "does not have"},
		{tags + a + b, 1, number, `{"a":7}`},
		{tags + a + b, 1, text, `{"b":"x"}`},
		{tags + a + c, 1, number, "can be a M.A or a M.C"},
		{a + c + tags, 1, number, `{"c":7}`},
	} {
		got, err := decode(parse(t, proto3+"message M {"+c.body+"}"), "\x04\x00"+string(rune(2*c.index))+c.value)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, index %d: got %s, want %s", c.body, c.index, got, c.want)
		}
	}
}
