package jsonschema

import (
	"errors"
	"fmt"

	"github.com/santhosh-tekuri/jsonschema/v6"

	clientpattern "github.com/troupe/troupe/actors/pattern"
	"github.com/troupe/troupe/gateway/http/registry/schema"
)

const (
	// maxPatternMemory limits what compiling the patterns of a schema and its references may allocate. Most of it is garbage
	// at once: the schema keeps about a tenth.
	maxPatternMemory = 512 << 20
	// maxValuePatternMemory is the same for one value with the format "regex".
	maxValuePatternMemory = 16 << 20
)

// pattern is a regular expression. Those that only JavaScript knows match nothing here, as they are only compared.
type pattern struct {
	text     string
	compiled *clientpattern.Pattern
}

// String implements jsonschema.Regexp.
func (p pattern) String() string { return p.text }

// MatchString implements jsonschema.Regexp.
func (p pattern) MatchString(s string) bool { return p.compiled != nil && p.compiled.MatchString(s) }

// patternCompiler compiles each pattern of a schema once. The compiled schema keeps it, for values with the format "regex".
type patternCompiler struct {
	// budget, known and meter are nil once the schema is compiled. From then on, several goroutines use the compiler.
	budget *clientpattern.Budget
	known  map[string]pattern
	meter  *schema.Meter
	// cost is the charge for the pattern that is being compiled.
	cost int
	// err is that of the first pattern beyond the budget or the meter's limit.
	err error
}

func newPatternCompiler(m *schema.Meter) *patternCompiler {
	c := &patternCompiler{budget: clientpattern.NewBudget(maxPatternMemory), known: map[string]pattern{}, meter: m}
	c.budget.Reserve = func(bytes int) error {
		if c.err = m.Charge(bytes / 2); c.err == nil { // the rest is garbage before the compilation ends
			c.cost += bytes / 2
		}
		return c.err
	}
	return c
}

func (c *patternCompiler) compile(text string) (jsonschema.Regexp, error) {
	if c.budget == nil {
		compiled, _ := clientpattern.NewBudget(maxValuePatternMemory).Compile(text) // JavaScript may know it
		return pattern{text, compiled}, nil
	}
	p, known := c.known[text]
	if known || c.err != nil {
		p.text = text
		return p, nil
	}
	c.cost = 0
	compiled, err := c.budget.Compile(text)
	c.meter.Release(c.cost * 2 / 3)
	if errors.Is(err, clientpattern.ErrTooLarge) {
		c.err = fmt.Errorf("the patterns of the schema and its references share a budget, which is used up at %.60q; use fewer "+
			"different patterns: %w", text, err)
	}
	c.known[text] = pattern{text, compiled}
	return c.known[text], nil
}
