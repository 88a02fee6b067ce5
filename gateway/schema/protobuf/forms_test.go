package protobuf

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schematest"
	"github.com/troupe/troupe/test/long"
)

func TestJSONIsThatOfTheLibraryWhereItHasOne(t *testing.T) {
	printed, read := 0, 0
	for seed := range uint64(long.Size(60, 300)) {
		r := rand.New(rand.NewPCG(seed, 0))
		g := schematest.Protobuf(r, true)
		c := codecOf(t, g.Text).(*codec)
		for range 20 {
			data := g.Value()
			got, err := c.Decode(data, 1<<20, new(schema.Meter))
			if err != nil {
				t.Fatalf("seed %d: decoding %x: %v", seed, data, err)
			}
			if want := printWithLibrary(c, data[1:]); want != nil {
				printed++
				if !bytes.Equal(got, want) {
					t.Fatalf("seed %d:\ngot  %s\nwant %s", seed, got, want)
				}
			}
			text, want, own := schematest.Retype(r, got), dynamicpb.NewMessage(c.encoded), dynamicpb.NewMessage(c.encoded)
			err = c.Readable().(*codec).readAllForms(text, own, new(schema.Meter))
			if c.readWithLibrary(text, want) == nil {
				read++
				if err != nil || !proto.Equal(own, want) {
					t.Fatalf("seed %d: reading %s:\ngot  %v, %v\nwant %v", seed, text, own, err, want)
				}
				wantBytesOfLibrary(t, c, text)
			}
		}
	}
	if printed < 100 || read < 100 {
		t.Errorf("compared %d printed and %d read values, want at least 100 of each", printed, read)
	}
}

// wantBytesOfLibrary checks that a text gets the same bytes in both renderings as from the library alone, since it may be a key.
func wantBytesOfLibrary(t *testing.T, c *codec, text []byte) {
	t.Helper()
	m := dynamicpb.NewMessage(c.encoded)
	if err := (protojson.UnmarshalOptions{Resolver: c.resolver}).Unmarshal(text, m); err != nil {
		t.Fatalf("reading %s: %v", text, err)
	}
	want, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{0}, m)
	if err != nil {
		t.Fatalf("marshalling %s: %v", text, err)
	}
	for _, encoder := range []schema.Codec{c, c.Readable()} {
		if got, err := encoder.Encode(text, new(schema.Meter)); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("encoding %s:\ngot  %x, %v\nwant %x", text, got, err, want)
		}
	}
}

// printWithLibrary returns nil if the library rejects a value.
func printWithLibrary(c *codec, data []byte) []byte {
	m := dynamicpb.NewMessage(c.encoded)
	if c.mergeWithLibrary(data, m) != nil {
		return nil
	}
	var compact bytes.Buffer
	text, err := protojson.MarshalOptions{Resolver: c.resolver, EmitDefaultValues: true}.Marshal(m)
	if err != nil || json.Compact(&compact, text) != nil {
		return nil
	}
	return compact.Bytes()
}

// withField returns the codec of a message with a field v, and a field n that must stay visible.
func withField(t *testing.T, field string) schema.Codec {
	t.Helper()
	text := `syntax = "proto3"; import "confluent/type/decimal.proto";`
	for _, file := range []string{"protobuf/any", "protobuf/duration", "protobuf/field_mask", "protobuf/struct", "protobuf/timestamp",
		"type/date", "type/decimal", "type/money", "type/timeofday"} {
		text += `import "google/` + file + `.proto";`
	}
	return codecOf(t, text+`message M { `+field+` v = 1; optional int32 n = 2; }`)
}

// wantForm checks a value in both directions. The bytes may differ in the order of fields.
func wantForm(t *testing.T, c schema.Codec, data, want string) {
	t.Helper()
	if got, err := c.Decode([]byte("\x00"+data), 1000, new(schema.Meter)); string(got) != want {
		t.Errorf("decoding %q: got %s, %v; want %s", data, got, err, want)
	}
	again, err := c.Encode([]byte(want), new(schema.Meter))
	if got, _ := c.Decode(again, 1000, new(schema.Meter)); string(got) != want || len(again) != 1+len(data) {
		t.Errorf("encoding %s: got %q, %v; want %q", want, again, err, data)
	}
}

func TestValueWithoutJSONDoesNotHideItsRecord(t *testing.T) {
	for _, c := range []struct{ field, value, want string }{
		{"google.protobuf.Any", "\n\x03x/L\x12\x02\x08\x01", `"v":{"typeUrl":"x/L","value":"CAE="}`},
		{"google.protobuf.Any", "\n\x03x/M\x12\x01\xff", `"v":{"typeUrl":"x/M","value":"/w=="}`},
		{"google.protobuf.Timestamp", "\x08\x80\xa0\xd5\xed\xee\x66", `"v":{"seconds":"3534451200000","nanos":0}`},
		{"google.protobuf.Duration", "\x10\x80\x94\xeb\xdc\x03", `"v":{"seconds":"0","nanos":1000000000}`},
		{"google.protobuf.FieldMask", "\n\x01*", `"v":{"paths":["*"]}`},
		{"google.protobuf.Value", "", `"v@fields":{}`},
		{"google.protobuf.ListValue", "\n\x09\x11\x00\x00\x00\x00\x00\x00\xf0\x7f", `"v@fields":{"values":[{"numberValue":"Infinity"}]}`},
		{"string", "\xff", `"v":{"@bytes":"/w=="}`},
		{"map<string, int32>", "\n\x01\xff\x10\x05", `"v":[{"key":{"@bytes":"/w=="},"value":5}]`},
		{"map<sint32, string>", "\x08\x01\x12\x01\xff", `"v":{"-1":{"@bytes":"/w=="}}`},
	} {
		standard := withField(t, c.field)
		for _, codec := range []schema.Codec{standard, standard.(schema.Readable).Readable()} {
			wantForm(t, codec, "\n"+string(rune(len(c.value)))+c.value+"\x10\x07", "{"+c.want+`,"n":7}`)
		}
	}
}

func TestProto2HasGroupsExtensionsAndOneofs(t *testing.T) {
	c := codecOf(t, `message M { required string s = 1; optional group G = 2 { optional int32 i = 3; } oneof o { int32 a = 4; int32 b = 5; }
		extensions 10 to 11; } extend M { optional int32 z = 10; repeated string y = 11; }`)
	wantForm(t, c, "\n\x01\xff\x13\x18\x01\x14\x28\x00\x50\x01\x5a\x01a", `{"s":{"@bytes":"/w=="},"g":{"i":1},"b":0,"[y]":["a"],"[z]":1}`)
	for text, want := range map[string]string{`{}`: "required field", `{"s":"","a":1,"b":1}`: "already set", `{"s":"","s":""}`: "duplicate"} {
		if _, err := c.Encode([]byte(text), new(schema.Meter)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("encoding %s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestCommonTypesAreReadable(t *testing.T) {
	for _, c := range []struct{ field, value, want string }{
		{"google.type.Date", "\x08\xea\x0f\x10\x01\x18\x1f", `"2026-01-31"`},
		{"google.type.Date", "\x10\x01\x18\x1f", `{"year":0,"month":1,"day":31}`},
		{"google.type.TimeOfDay", "\x08\x0c", `"12:00:00"`},
		{"google.type.TimeOfDay", "\x20\xe8\x07", `"00:00:00.000001"`},
		{"google.type.Decimal", "\n\x0512.30", `12.30`},
		{"google.type.Decimal", "\n\x02.5", `{"value":".5"}`},
		{"google.type.Money", "\n\x03EUR\x10\x0a\x18\x80\xca\xb5\xee\x01", `{"currencyCode":"EUR","amount":10.5}`},
		{"confluent.type.Decimal", "\n\x0266\x10\x05\x18\x02", `138.78`},
		{"confluent.type.Decimal", "\n\x0266\x18\x02", `138.78,"v@precision":0`},
		{"repeated confluent.type.Decimal", "\n\x0266\x10\x05\x18\x02", `[138.78]`},
		{"M", "\x18\x01", `{"@unknown":"GAE="}`},
	} {
		wantForm(t, withField(t, c.field).(schema.Readable).Readable(), "\n"+string(rune(len(c.value)))+c.value, `{"v":`+c.want+"}")
	}
}

func TestInvalidReadableInputIsRejected(t *testing.T) {
	for _, c := range []struct{ field, text, want string }{
		{"google.type.Date", `{"v":"2026-02-30"}`, `field v: got "2026-02-30", want a date`},
		{"google.type.Money", `{"v":{"amount":1,"units":2}}`, "want money like"},
		{"google.type.Money", `{"v":{"amount":1e-10}}`, "more than 9 digits"},
		{"confluent.type.Decimal", `{"v@precision":3}`, `unknown field "v@precision"`},
		{"google.protobuf.Any", `{"v":{"@type":"x/L","a":1}}`, `does not import the type "x/L"`},
		{"int32", `{"@unknown":"EAA="}`, "write it by its name"},
		{"int32", `{"@unknown":"/w=="}`, "field @unknown"},
	} {
		_, err := withField(t, c.field).(schema.Readable).Readable().Encode([]byte(c.text), new(schema.Meter))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s as %s: got %v, want an error with %q", c.text, c.field, err, c.want)
		}
	}
}
