package protobuf

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
)

// Each of the messages would have a full name as long as that of the one around them.
func TestLongNamesAreRefused(t *testing.T) {
	long := strings.Repeat("n", maxWordBytes)
	for _, text := range []string{
		"message " + long + "n { message M {} }",
		strings.Repeat("message "+long+" {", 5) + strings.Repeat("}", 5),
	} {
		if _, err := (Language{}).Identity(text, false, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), "more than") {
			t.Errorf("got %.200v, want that the name is too long", err)
		}
	}
}
