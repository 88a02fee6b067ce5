package protobuf

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/troupe/troupe/gateway/schema"
)

func codecOf(t *testing.T, text string, all ...schema.Dependency) schema.Codec {
	t.Helper()
	s, err := Language{}.Parse(text, all, new(schema.Meter))
	if err != nil {
		t.Fatalf("parsing %.200s: %v", text, err)
	}
	c, err := s.Codec()
	if err != nil {
		t.Fatalf("the codec of %.200s: %v", text, err)
	}
	return c
}

func TestValuesAreProtobufsJSON(t *testing.T) {
	item := schema.Dependency{Name: "shop/item.proto", Text: `syntax = "proto3"; package shop; message Item { int64 number = 1; }`}
	for _, c := range []struct{ name, schema, given, data, want string }{
		{"a message", `syntax = "proto3"; message U { string name = 1; int32 n = 2; }`, `{"name":"abc"}`, "\x00\n\x03abc", `{"name":"abc","n":0}`},
		{"a field that may be missing", `syntax = "proto3"; message U { optional string a = 1; U u = 2; }`, `{"u":{}}`, "\x00\x12\x00", `{"u":{}}`},
		{"a message of another schema", `syntax = "proto3"; import "shop/item.proto"; message O { repeated shop.Item items = 1; }`,
			`{"items":[{"number":"7"}]}`, "\x00\n\x02\x08\x07", `{"items":[{"number":"7"}]}`},
		{"a time", `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message T { google.protobuf.Timestamp at = 1; }`,
			`{"at":"2026-01-31T12:00:00Z"}`, "\x00\n\x06\x08\xc0\xdd\xf7\xcb\x06", `{"at":"2026-01-31T12:00:00Z"}`},
		{"any message", `syntax = "proto3"; import "google/protobuf/any.proto"; message A { google.protobuf.Any v = 1; } message B { bool b = 1; }`,
			`{"v":{"@type":"x/B","b":true}}`, "\x00\n\x09\n\x03x/B\x12\x02\x08\x01", `{"v":{"@type":"x/B","b":true}}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			codec := codecOf(t, c.schema, item)
			if data, err := codec.Encode([]byte(c.given), new(schema.Meter)); err != nil || string(data) != c.data {
				t.Errorf("encoding %s: got %q, %v; want %q", c.given, data, err, c.data)
			}
			if got, err := codec.Decode([]byte(c.data), 1000, new(schema.Meter)); err != nil || string(got) != c.want {
				t.Errorf("decoding %q: got %s, %v; want %s", c.data, got, err, c.want)
			}
		})
	}
}

// The value {1, 0} in a nested message is written with the way to that: two indexes, 1 and 0.
func TestIndexesSelectTheMessage(t *testing.T) {
	codec := codecOf(t, `syntax = "proto3"; message A { int32 a = 1; } message B { message C { int32 c = 1; } }`)
	for data, want := range map[string]string{
		"\x00\x08\x01":         `{"a":1}`,
		"\x02\x00\x08\x01":     `{"a":1}`,
		"\x04\x02\x00\x08\x01": `{"c":1}`,
		"\x02\x04\x08\x01":     "",
		"\x04\x02\x02":         "",
		"\x01":                 "",
		"":                     "",
	} {
		if got, err := codec.Decode([]byte(data), 1000, new(schema.Meter)); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("decoding %q: got %s, %v; want %s", data, got, err, want)
		}
	}
}

func TestIndexesCountTheEntriesThatTheTextDeclares(t *testing.T) {
	for maps, want := range map[string]string{
		`map<string, int32> counts = 1;`:                 "\x04\x00\x00\x08\x01",
		`repeated CountsEntry counts = 1;` + countsEntry: "\x04\x00\x02\x08\x01",
	} {
		codec, err := codecOf(t, `syntax = "proto3"; message M { `+maps+` message N { int32 n = 1; } }`).(schema.Chooser).Choose("M.N")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := codec.Encode([]byte(`{"n":1}`), new(schema.Meter)); string(got) != want {
			t.Errorf("after %s: got %q, %v; want %q", maps, got, err, want)
		}
		if got, err := codec.Decode([]byte(want), 100, new(schema.Meter)); string(got) != `{"n":1}` {
			t.Errorf("after %s: decoded %s, %v; want the value", maps, got, err)
		}
	}
}

func TestValuesThatDoNotFitAreRefused(t *testing.T) {
	codec := codecOf(t, `syntax = "proto3"; message U { string name = 1; }`)
	for _, given := range []string{`{"name":5}`, `{"other":1}`, `[]`, `{`, ``} {
		if got, err := codec.Encode([]byte(given), new(schema.Meter)); err == nil {
			t.Errorf("encoding %s: got %q, want an error", given, got)
		}
	}
}

// Each byte is the number of a value with a long name, or an empty message with many fields.
func TestValuesThatExplodeAreRefusedAtOnce(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	long := strings.Repeat("N", 200)
	for text, data := range map[string]string{
		`syntax = "proto3"; enum E { ` + long + ` = 0; } message M { repeated E all = 1; }`:                      "\x00\n\x80\x80\x40" + strings.Repeat("\x00", 1<<20),
		`syntax = "proto3"; message M { repeated M all = 1; string ` + long + ` = 2; bytes b` + long + ` = 3; }`: "\x00" + strings.Repeat("\n\x00", 1<<19),
	} {
		if _, err := codecOf(t, text).Decode([]byte(data), 8<<20, new(schema.Meter)); !errors.Is(err, schema.ErrTooLarge) {
			t.Errorf("%.60s: got %v, want that the value is too large", text, err)
		}
	}
	runtime.ReadMemStats(&after)
	if got, want := (after.TotalAlloc-before.TotalAlloc)>>20, uint64(512); got > want {
		t.Errorf("%d MiB were allocated, want at most %d", got, want)
	}
}

func TestAnyThatIsTooDeepIsWrittenAsBytes(t *testing.T) {
	c := codecOf(t, `syntax = "proto3"; import "google/protobuf/any.proto"; message M { M m = 1; google.protobuf.Any any = 2; }`)
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	var inner []byte
	for range maxValueDepth + 1 {
		inner = field(1, inner)
	}
	data := append([]byte{0}, field(2, append(field(1, []byte("x/M")), field(2, inner)...))...)
	if got, err := c.Decode(data, 1<<20, new(schema.Meter)); !strings.HasPrefix(string(got), `{"any":{"typeUrl":"x/M","value":"`) {
		t.Errorf("got %.100s, %v; want the type and the bytes", got, err)
	}
}

func TestDefaultsOfEnumsAreChargedWithTheirNames(t *testing.T) {
	c := codecOf(t, `syntax = "proto3"; enum E { `+strings.Repeat("N", 250)+` = 0; } message M { repeated M m = 1; E a = 2; E b = 3;
		E c = 4; E d = 5; E e = 6; E f = 7; E g = 8; E h = 9; }`)
	meter := new(schema.Meter)
	got, err := c.Decode([]byte("\x00"+strings.Repeat("\n\x00", 100)), 1<<20, meter)
	if want := jsonBytes * len(got); err != nil || meter.Used() < want {
		t.Errorf("got a charge of %d bytes and %v, want at least %d", meter.Used(), err, want)
	}
}

// The key of the entry comes twice, the second time with another wire type.
func TestValueAtWhichTheLibraryPanicsIsAnError(t *testing.T) {
	c := codecOf(t, `syntax = "proto3"; message M { map<int32, int32> a = 1; }`)
	if got, err := c.Decode([]byte("\x00\n\x05\x08\x01\n\x01a"), 1000, new(schema.Meter)); err == nil {
		t.Errorf("got %s, want an error", got)
	}
}
