package schema

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestIsJSONAgreesWithEncodingJSON(t *testing.T) {
	for _, text := range []string{"", " ", `{"a":[1,-0.5e+3,true,null,"\u00e4\n"]} `, `{"a":1,}`, `[1,]`, `01`, `-`, `1.`, `"\x"`, `"\u12g4"`,
		"\"\t\"", "\"\xff\"", `1 2`, "nul", "1\x00", strings.Repeat("[", maxJSONDepth+1) + strings.Repeat("]", maxJSONDepth+1)} {
		if got, want := IsJSON([]byte(text)), json.Valid([]byte(text)); got != want {
			t.Errorf("%.100q: got %v, want %v", text, got, want)
		}
	}
}

func TestIsJSONAgreesOnAllShortTexts(t *testing.T) {
	var extend func(text []byte)
	extend = func(text []byte) {
		if got, want := IsJSON(text), json.Valid(text); got != want {
			t.Fatalf("%q: got %v, want %v", text, got, want)
		}
		if len(text) < 5 {
			for _, c := range []byte(`{}[]":,\ 01-.e`) {
				extend(append(text, c))
			}
		}
	}
	extend(nil)
}
