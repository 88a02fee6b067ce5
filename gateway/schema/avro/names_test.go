package avro

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

// Each of the types would be known by a name as long as the namespace.
func TestLongNamesAreRefused(t *testing.T) {
	long := strings.Repeat("n", 100_000)
	for _, name := range []string{`"namespace":"` + long + `","name":"R"`, `"name":"` + long + `.R"`} {
		text := `{"type":"record",` + name + `,"fields":[{"name":"f","type":["null"` + strings.Repeat(`,"R"`, 1000) + `]}]}`
		if _, err := (Language{}).Identity(text, false, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "may have") {
			t.Errorf("got %.200v, want that the name is too long", err)
		}
	}
}
