package jsonschema

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

// The compiler would keep a place as long as the name for each of the objects.
func TestLongNamesAreRefused(t *testing.T) {
	long := strings.Repeat("n", 100_000)
	all := `"allOf":[{}` + strings.Repeat(",{}", 1000) + "]"
	for _, text := range []string{`{"$id":"http://shop.example/` + long + `",` + all + "}", `{"properties":{"` + long + `":{` + all + "}}}"} {
		if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("got %.200v, want that the schema is too large", err)
		}
	}
}
