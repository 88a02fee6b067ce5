//troupe:norace

package protobuf

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/timestamppb"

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

func identity(t *testing.T, text string, loose bool) string {
	t.Helper()
	same, err := Language{}.Identity(text, loose, new(schema.Meter))
	if err != nil {
		t.Fatalf("identifying %.200s: %v", text, err)
	}
	return same
}

func problems(t *testing.T, reader, writer schema.Schema) []string {
	t.Helper()
	found, err := reader.Problems(writer, new(schema.Meter))
	if err != nil {
		t.Fatalf("comparing: %v", err)
	}
	return found
}

func TestReaderFindsFieldsByNumber(t *testing.T) {
	message := func(body string) string { return `syntax = "proto3"; message M { ` + body + ` } enum E { X = 0; }` }
	for _, c := range []struct{ name, writer, reader, want string }{
		{"a field added", message(""), message("int32 a = 1;"), ""},
		{"a field removed", message("int32 a = 1;"), message(""), ""},
		{"a field renamed", message("int32 a = 1;"), message("int32 b = 1;"), ""},
		{"int32 to int64", message("int32 a = 1;"), message("int64 a = 1;"), ""},
		{"int32 to enum", message("int32 a = 1;"), message("E a = 1;"), ""},
		{"int32 to sint32", message("int32 a = 1;"), message("sint32 a = 1;"), "the type was int32 and is now sint32"},
		{"int32 to string", message("int32 a = 1;"), message("string a = 1;"), "M.a (field 1)"},
		{"string to bytes", message("string a = 1;"), message("bytes a = 1;"), ""},
		{"a number repeated", message("int32 a = 1;"), message("repeated int32 a = 1;"), "repeated"},
		{"a nested field changed", message("N n = 1; message N { int32 a = 1; }"), message("N n = 1; message N { string a = 1; }"),
			"M.N.a"},
		{"a map's values changed", message("map<string, int32> a = 1;"), message("map<string, string> a = 1;"), "value"},
		{"two fields moved into a oneof", message("int32 a = 1; int32 b = 2;"), message("oneof o { int32 a = 1; int32 b = 2; }"),
			"oneof o"},
		{"one field moved into a oneof", message("int32 a = 1;"), message("oneof o { int32 a = 1; int32 b = 2; }"), ""},
		{"a field removed from a oneof", message("oneof o { int32 a = 1; int32 b = 2; }"), message("oneof o { int32 a = 1; }"), "oneof o"},
		{"an optional field removed", message("optional int32 a = 1;"), message(""), ""},
		{"a message removed", message("") + "message Other {}", message(""), "Other was removed"},
		{"a oneof removed", message("oneof o { int32 a = 1; int32 b = 2; }"), message(""), ""},
		{"another package", "package a; message M {}", "package b; message M {}", `the package was "a" and is now "b"`},
		{"another, equal message", message("A a = 1; message A {} message B {}"), message("B a = 1; message A {} message B {}"),
			"the type was M.A and is now M.B"},
		{"a map renamed", message("map<string, int32> a = 1;"), message("map<string, int32> b = 1;"), ""},
		{"a map written out", message("map<string, int32> counts = 1;"), message("repeated CountsEntry counts = 1;" + countsEntry), ""},
		{"a map to a list", message("map<string, int32> a = 1;"), message("repeated AEntry a = 1; message AEntry {}"), "was a map"},
		{"a required field removed", `message M { required int32 a = 1; }`, `message M {}`, "M.a was removed"},
		{"a required number optional", `message M { required int32 a = 1; }`, `message M { optional int32 a = 1; }`, "now optional"},
		{"a required field added", `message M {}`, `message M { required int32 a = 1; }`, "M.a is required"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := strings.Join(problems(t, parse(t, c.reader), parse(t, c.writer)), "\n")
			if c.want == "" && got != "" || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q in it", got, c.want)
			}
		})
	}
}

func TestImportsAreReferencesOrKnown(t *testing.T) {
	const base = `syntax = "proto3"; package shop; message Base { int32 a = 1; }`
	order := func(path, field string) string {
		return fmt.Sprintf(`syntax = "proto3"; package shop; import "%s"; message Order { %s f = 1; }`, path, field)
	}
	parse(t, order("base.proto", "Base"), schema.Dependency{Name: "base.proto", Text: base})
	for path, field := range map[string]string{
		"google/protobuf/timestamp.proto": "google.protobuf.Timestamp", "google/type/money.proto": "google.type.Money",
		"confluent/type/decimal.proto": "confluent.type.Decimal", "confluent/types/decimal.proto": "confluent.type.Decimal",
	} {
		parse(t, order(path, field))
	}
	parse(t, `syntax = "proto3"; import "confluent/meta.proto"; message M { int32 a = 1 [(confluent.field_meta).doc = "x"]; }`)
	for _, path := range []string{"base.proto", "/etc/hostname", "raftpb/raft.proto"} {
		if _, err := (Language{}).Parse(order(path, "Base"), nil, new(schema.Meter)); err == nil {
			t.Errorf("a schema that imports %s was accepted without a reference", path)
		}
	}
}

func TestIdentityIgnoresCommentsAndQualifiedNames(t *testing.T) {
	const base = `syntax = "proto3"; package shop; message Order { Item i = 1; int32 n = 2; message Item {} }`
	for text, want := range map[string][2]bool{
		"// An order.\n" + strings.ReplaceAll(base, ";", ";\n"):                                       {true, true},
		strings.Replace(base, "Item i", ".shop.Order.Item i", 1):                                      {true, true},
		strings.Replace(base, "Item i", "Order.Item i", 1):                                            {true, true},
		`syntax = "proto3"; package shop; message Order { message Item {} int32 n = 2; Item i = 1; }`: {false, true},
		strings.Replace(base, "int32 n", "int32 m", 1):                                                {false, false},
	} {
		for i, loose := range []bool{false, true} {
			if got := identity(t, text, loose) == identity(t, base, loose); got != want[i] {
				t.Errorf("%s is the same (loose: %v): got %v, want %v", text, loose, got, want[i])
			}
		}
	}
}

func TestCompiledFileIsStoredAsText(t *testing.T) {
	const text = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; import "item.proto";
		message Order { google.protobuf.Timestamp at = 1; repeated Item items = 2; optional int32 n = 3; map<string, int64> totals = 4;
		  State state = 5 [deprecated = true]; reserved 7, 9 to 11; enum State { UNKNOWN = 0; PAID = 1; } }`
	item := schema.Dependency{Name: "item.proto", Text: `syntax = "proto3"; package shop; message Item {}`}
	compiled, err := parse(t, text, item).(schema.Serialized).Serialized()
	if err != nil {
		t.Fatal(err)
	}
	stored, err := Language{}.Store(compiled, new(schema.Meter))
	if err != nil {
		t.Fatal(err)
	}
	again, err := parse(t, stored, item).(schema.Serialized).Serialized()
	if err != nil {
		t.Fatal(err)
	}
	if again != compiled {
		t.Errorf("stored as\n%s\nwhich is not the same file", stored)
	}
}

func TestFilesWithDeepNestingAreRefused(t *testing.T) {
	deep := strings.Repeat("message M {", 50_000) + strings.Repeat("}", 50_000)
	if _, err := (Language{}).Parse(deep, nil, new(schema.Meter)); err == nil {
		t.Error("text with 50,000 levels was accepted")
	}
	const tree = `syntax = "proto3"; import "google/protobuf/descriptor.proto"; message M { M a = 1; string s = 2; }
		extend google.protobuf.FileOptions { M tree = 50000; } option (tree) = { %s };`
	value := strings.Repeat("a <", 2000) + strings.Repeat(">", 2000)
	if _, err := (Language{}).Parse(fmt.Sprintf(tree, value), nil, new(schema.Meter)); err == nil {
		t.Error("an option with 2000 levels was accepted")
	}
	quoted := strings.Repeat("<{", 2000)
	parse(t, fmt.Sprintf(tree, `s: "\"`+quoted+`" /*`+quoted+"*/ //"+quoted+"\n"))
	file := protodesc.ToFileDescriptorProto(timestamppb.File_google_protobuf_timestamp_proto)
	for range maxDepth + 1 {
		file.MessageType = []*descriptorpb.DescriptorProto{{Name: proto.String("M"), NestedType: file.MessageType}}
	}
	raw, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (Language{}).Store(base64.StdEncoding.EncodeToString(raw), new(schema.Meter)); err == nil {
		t.Errorf("a compiled file with %d levels was accepted", maxDepth+2)
	}
}

// There are as many ways through the imports as a Fibonacci number says.
func TestFilesThatImportEachOtherInManyWaysAreRefused(t *testing.T) {
	var all []schema.Dependency
	for i := range 40 {
		text := fmt.Sprintf(`syntax = "proto3"; message M%d {}`, i)
		for used := max(0, i-2); used < i; used++ {
			text += fmt.Sprintf(`import public "%d.proto";`, used)
		}
		all = append(all, schema.Dependency{Name: fmt.Sprintf("%d.proto", i), Text: text})
	}
	const text = `syntax = "proto3"; import "%d.proto"; message M { M0 a = 1; }`
	parse(t, fmt.Sprintf(text, 9), all[:10]...)
	_, err := (Language{}).Parse(fmt.Sprintf(text, 39), all, new(schema.Meter))
	if err == nil || !strings.Contains(err.Error(), "too many ways") {
		t.Errorf("got %v, want that there are too many ways", err)
	}
}

func TestMessagesWithTooManyOneofsAreRefused(t *testing.T) {
	text := "message M {"
	for i := range maxOneofs + 1 {
		text += fmt.Sprintf("oneof o%d { int32 f%[1]d = %d; }", i, i+1)
	}
	if _, err := (Language{}).Parse(text+"}", nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "oneofs") {
		t.Errorf("got %v, want that there are too many oneofs", err)
	}
}
