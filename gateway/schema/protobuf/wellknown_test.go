package protobuf

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

// The library knows these types by name. It would write the first two without end, and panic at the others.
func TestWellKnownNamesWithOtherFieldsGetNoCodec(t *testing.T) {
	for _, text := range []string{
		`package google.protobuf; message Int32Value { Int32Value value = 1; }`,
		`package google; message protobuf { message BoolValue { BoolValue value = 1; } }`,
		`package google.protobuf; message Any {}`,
		`package google.protobuf; message Timestamp { string seconds = 1; int32 nanos = 2; }`,
		`package google.protobuf; message FieldMask { string paths = 1; }`,
		`package google.protobuf; message Struct { map<string, string> fields = 1; }`,
	} {
		used := schema.Dependency{Name: "a.proto", Text: `syntax = "proto3"; ` + text}
		for _, top := range []string{used.Text, `syntax = "proto3"; import "a.proto"; message M {}`} {
			s, err := Language{}.Parse(top, []schema.Dependency{used}, new(schema.Meter))
			if err != nil {
				t.Fatalf("parsing %s: %v", top, err)
			}
			if _, err := s.Codec(); err == nil || !strings.Contains(err.Error(), "well-known") {
				t.Errorf("%s with %s: got %v, want an error about the well-known type", top, text, err)
			}
		}
	}
}

func TestCopiesOfWellKnownTypesAreRead(t *testing.T) {
	copied := schema.Dependency{Name: "google/protobuf/struct.proto", Text: `syntax = "proto3"; package google.protobuf;
		message Struct { map<string, Value> fields = 1; } message ListValue { repeated Value values = 1; }
		enum NullValue { NULL_VALUE = 0; }
		message Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4;
		Struct struct_value = 5; ListValue list_value = 6; } } message Api {}`}
	c := codecOf(t, `syntax = "proto3"; import "google/protobuf/struct.proto"; message M { google.protobuf.Value v = 1; }`, copied)
	if got, err := c.Decode([]byte("\x00\n\x02\x20\x01"), 1000, new(schema.Meter)); string(got) != `{"v":true}` {
		t.Errorf(`got %s, %v; want {"v":true}`, got, err)
	}
}
