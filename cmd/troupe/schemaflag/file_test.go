package schemaflag

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/troupe/troupe/gateway/schema"
)

func TestSchemaFilesAreReadAsPeopleSaveThem(t *testing.T) {
	const text = "{\"type\": \"enum\",\n\"doc\": \"Größe\"}\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	for _, saved := range []string{text, "\ufeff" + windows, utf16} {
		for _, name := range []string{"-", savedAs(t, "size.json", saved)} {
			got, err := new(File).Read(strings.NewReader(saved), []string{"s", name})
			if err != nil || got.Text != text || got.Type != schema.Avro {
				t.Errorf("%q in %s: got %+v, %v; want %q as Avro", saved, name, got, err, text)
			}
		}
	}
	if got, err := new(File).Read(strings.NewReader("\"Gr\xf6\xdfe\""), []string{"s", "-"}); err == nil {
		t.Errorf("got %+v for Latin-1, want an error", got)
	}
}

func TestReferencesMayContainColons(t *testing.T) {
	for text, want := range map[string]string{
		"shop.Money:money:1":                   "{shop.Money money 1} true",
		"https://a.test:1/m.json:money:latest": "{https://a.test:1/m.json money -1} true",
		"m.proto::.staging:money:2":            "{m.proto :.staging:money 2} true",
		"money:1":                              "{  0} false",
		"a:money:0":                            "{  0} false",
	} {
		if r, ok := parseReference(text); fmt.Sprint(r, ok) != want {
			t.Errorf("%s: got %v %t, want %s", text, r, ok, want)
		}
	}
}
