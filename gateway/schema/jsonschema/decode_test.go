package jsonschema

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/schema"
)

func FuzzValueIsDecodedAsByTheLibrary(f *testing.F) {
	for _, text := range []string{`null`, ` -1.50E+3 `, `""`, `[[],{},true , false]`, `{"a":1,"":{"a" :"\"\\"},"a":[null]}`,
		`{"\u00e4\ud83d":"ä\n:,"}`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !json.Valid([]byte(text)) || !utf8.ValidString(text) {
			return
		}
		if got, err := readValue(new(schema.Cursor(text)), 0); err == nil && !reflect.DeepEqual(got, decodeValue(t, text)) {
			t.Errorf("got %#v, want %#v", got, decodeValue(t, text))
		}
	})
}

func TestValueMayNestUpToTheLimit(t *testing.T) {
	for depth, want := range map[int]bool{maxValueDepth: true, maxValueDepth + 1: false} {
		text := strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth)
		if _, err := codecOf(t, "{}").Encode([]byte(text), new(schema.Meter)); (err == nil) != want {
			t.Errorf("%d levels: got %v, want accepted %v", depth, err, want)
		}
	}
}
