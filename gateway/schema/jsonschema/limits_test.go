package jsonschema

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema"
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

// Without the limits, each of these takes seconds, and twice as long for each further level.
func TestDynamicReferencesAndComparisonsCountTowardsTheLimits(t *testing.T) {
	doubling := func(levels int, last string) (defs string) {
		for i := range levels {
			defs += fmt.Sprintf(`"d%d":{"allOf":[{"$ref":"#/$defs/d%d"},{"$ref":"#/$defs/d%[2]d"}]},`, i, i+1)
		}
		return defs + fmt.Sprintf(`"d%d":%s`, levels, last)
	}
	var chain string
	for i := range 2000 {
		chain += fmt.Sprintf(`"c%d":{"$ref":"#/$defs/c%d"},`, i, i+1)
	}
	numbers := "[" + strings.Repeat("1,", 2000)
	for _, c := range []struct{ name, text, value string }{
		{"$dynamicRef", modern(`"$ref":"inner","$defs":{"a/b %":{"$dynamicAnchor":"x","$ref":"#/$defs/d0"},` + doubling(20, "{}") +
			`,"inner":{"$id":"inner","$dynamicRef":"#x","$defs":{"x":{"$dynamicAnchor":"x"}}}}`), "1"},
		{"$recursiveRef", `{"$schema":"https://json-schema.org/draft/2019-09/schema","$recursiveAnchor":true,"allOf":[{"$ref":"inner"},` +
			`{"$ref":"inner"}],"$defs":{"inner":{"$id":"inner","$recursiveAnchor":true,"items":{"$recursiveRef":"#"}}}}`,
			strings.Repeat("[", 19) + strings.Repeat("]", 19)},
		{"a chain", modern(`"$ref":"#/$defs/c0","$defs":{` + chain + `"c2000":{"$ref":"#/$defs/d0"},` + doubling(18, "{}") + "}"), "1"},
		{"const", modern(`"$ref":"#/$defs/d0","$defs":{` + doubling(13, `{"const":[`+numbers+`1]]}`) + "}"), "[" + numbers + "1]]"},
		{"uniqueItems", modern(`"$ref":"#/$defs/d0","$defs":{` + doubling(13, `{"uniqueItems":true}`) + "}"),
			"[" + numbers + "1]," + numbers + "2]]"},
	} {
		_, err := codecOf(t, c.text).Encode([]byte(c.value), new(schema.Meter))
		if !errors.Is(err, errTooManyVisits) && !errors.Is(err, errTooMuchWork) {
			t.Errorf("%s: got %v, want a limit", c.name, err)
		}
	}
	tree := codecOf(t, modern(`"$dynamicAnchor":"x","$ref":"inner","maxItems":1,"$defs":{"inner":{"$id":"inner","$dynamicAnchor":"x",`+
		`"items":{"$dynamicRef":"#x"}}}`))
	if _, err := tree.Encode([]byte(strings.Repeat("[", 100)+strings.Repeat("]", 100)), new(schema.Meter)); err != nil {
		t.Errorf("a deep value of an extended schema: got %v, want it accepted", err)
	}
}

// The validator's stack grows with the product of the references in a chain and the depth of the value.
func TestChainsOfReferencesCountForEachLevelOfAValue(t *testing.T) {
	const links = 50
	var defs string
	for i := range links {
		defs += fmt.Sprintf(`"d%d":{"$ref":"#/$defs/d%d"},`, i, i+1)
	}
	c := codecOf(t, modern(fmt.Sprintf(`"$ref":"#/$defs/d0","$defs":{%s"d%d":{"items":{"$ref":"#/$defs/d0"}}}`, defs, links)))
	for depth, want := range map[int]error{10: nil, maxLevels / links: errTooDeep} {
		m := new(schema.Meter)
		if _, err := c.Encode([]byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)), m); !errors.Is(err, want) {
			t.Errorf("%d levels: got %v, want %v", depth, err, want)
		} else if stack := depth * links * levelBytes; err == nil && m.Used() < stack {
			t.Errorf("%d levels: got a charge of %d bytes, want at least %d", depth, m.Used(), stack)
		}
	}
}
