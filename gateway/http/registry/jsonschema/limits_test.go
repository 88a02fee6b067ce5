package jsonschema

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// withProperties returns a schema of n properties. Each has the keywords of format, with its number as the argument.
func withProperties(n int, format string) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(`"p%d":{%s}`, i, fmt.Sprintf(format, i)))
	}
	return `{"properties":{` + strings.Join(all, ",") + `}}`
}

func TestOrdinaryPatternsTakeLittleMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	c := codecOf(t, withProperties(500, `"pattern":"^[\\p{L}\\p{N} ]{1,255}(%d)?$"`))
	runtime.GC()
	runtime.ReadMemStats(&after)
	if got := (int64(after.HeapAlloc) - int64(before.HeapAlloc)) >> 20; got > 32 {
		t.Errorf("got a schema that holds %d MiB, want at most 32", got)
	}
	for value, fits := range map[string]bool{`{"p7":"Zoë 2"}`: true, `{"p7":"a-b"}`: false} {
		if _, err := c.Encode([]byte(value), new(schema.Meter)); (err == nil) != fits {
			t.Errorf("%s: got %v, want accepted %v", value, err, fits)
		}
	}
}

func TestExpensiveSchemasAreRejectedByName(t *testing.T) {
	for text, want := range map[string]string{
		withProperties(1000, `"pattern":"%d`+strings.Repeat("x{1000}", 20)+`"`): "regular expression is too large",
		withProperties(60, `"minimum":1%de99999`):                               "digits",
		withProperties(1, `"enum":[%d.1E-999999]`):                              "digits",
		withProperties(1, `"minimum":1%de99999999999999999999`):                 "digits",
	} {
		if _, err := (Language{}).Parse(text, nil, new(schema.Meter)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want an error with %q", text, err, want)
		}
	}
	if _, err := (Language{}).Parse(`{"maximum":1e6000}`, nil, new(schema.Meter)); err != nil {
		t.Errorf("one long number: got %v, want it accepted", err)
	}
	if _, err := (Language{}).Parse(withProperties(2000, `"minimum":-1.797693134862315%de+308,"multipleOf":4.9E-324`), nil, new(schema.Meter)); err != nil {
		t.Errorf("the limits of a double: got %v, want them accepted", err)
	}
}
