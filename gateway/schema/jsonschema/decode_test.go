package jsonschema

import (
	"reflect"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

func TestValueIsDecodedAsByTheLibrary(t *testing.T) {
	for _, text := range []string{`null`, ` -1.50E+3 `, `""`, `[[],{},true , false]`, `{"a":1,"":{"a" :"\"\\"},"a":[null]}`,
		`{"\u00e4\ud83d":"ä\n:,"}`, "{\"\xe4\":[\"\xf6\xfc\"]}"} {
		if got, err := readValue(new(schema.Cursor(text)), 0); err != nil || !reflect.DeepEqual(got, decodeValue(t, text)) {
			t.Errorf("%s: got %#v and %v, want %#v", text, got, err, decodeValue(t, text))
		}
	}
}

func TestValueMayNestUpToTheLimit(t *testing.T) {
	for depth, want := range map[int]bool{maxValueDepth: true, maxValueDepth + 1: false} {
		text := strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth)
		if _, err := codecOf(t, "{}").Encode([]byte(text), new(schema.Meter)); (err == nil) != want {
			t.Errorf("%d levels: got %v, want accepted %v", depth, err, want)
		}
	}
}
