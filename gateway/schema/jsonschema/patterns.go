package jsonschema

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	clientpattern "github.com/troupe/troupe/actors/pattern"
	"github.com/troupe/troupe/gateway/schema"
)

const (
	// maxPatternMemory limits what compiling the patterns of a schema and its references may allocate. Most of it is garbage
	// at once: the schema keeps about a tenth.
	maxPatternMemory = 512 << 20
	// maxValuePatternMemory is the same for one value with the format "regex".
	maxValuePatternMemory = 16 << 20
)

// pattern is a regular expression. It has one of linear, backtracking and err.
type pattern struct {
	text         string
	linear       *clientpattern.Pattern
	backtracking *program
	// err is why it can't be matched.
	err error
}

// newPattern compiles a pattern with RE2 if it can, which is faster and has no limit for a match.
func newPattern(text string, budget *clientpattern.Budget) pattern {
	p := pattern{text: text}
	if p.linear, p.err = budget.Compile(text); !errors.As(p.err, new(*syntax.Error)) {
		return p
	}
	t, err := translate(text)
	if p.err = err; err != nil {
		return p
	}
	re, err := budget.Parse(strings.Join(t.pieces, ""))
	e := new(syntax.Error)
	switch {
	case err == nil:
		p.backtracking = newProgram(re, t)
	case !errors.As(err, &e):
		p.err = err
	case e.Code == syntax.ErrInvalidCharRange && strings.HasPrefix(strings.ToLower(e.Expr), `\p`):
		p.err = fmt.Errorf("%w %.40s", errUnsupported, e.Expr)
	default:
		p.err = &syntax.Error{Code: e.Code, Expr: text} // and not a part of the translation
	}
	return p
}

// syntaxError returns why no dialect accepts the pattern, or nil.
func (p pattern) syntaxError() error {
	if e := new(syntax.Error); errors.As(p.err, &e) {
		return errors.New(e.Code.String())
	}
	return nil
}

// String implements jsonschema.Regexp.
func (p pattern) String() string { return p.text }

// undecided is the error for a string of which it is not known whether it matches a pattern.
type undecided struct{ error }

func (p pattern) match(s string) (matches bool, err error) {
	switch err = p.err; {
	case p.linear != nil:
		matches = p.linear.MatchString(s)
	case p.backtracking != nil:
		matches, err = p.backtracking.match(s)
	}
	if err != nil {
		return false, undecided{fmt.Errorf("the value can't be checked against the pattern %.100q: %.300v", p.text, err)}
	}
	return matches, nil
}

// MatchString implements jsonschema.Regexp. Below "not" either result can accept an invalid value, so if there is none, it panics
// with an undecided, from which validate recovers.
func (p pattern) MatchString(s string) bool {
	matches, err := p.match(s)
	if err != nil {
		panic(err)
	}
	return matches
}

// instructions returns the work of matching one byte with a pattern, which may be nil.
func instructions(r jsonschema.Regexp) int {
	switch p, _ := r.(pattern); {
	case p.linear != nil:
		return p.linear.Instructions
	case p.backtracking != nil:
		return p.backtracking.stepsPerByte()
	}
	return 0
}

// patternCompiler compiles each pattern of a schema once. The compiled schema keeps it, for values with the format "regex".
type patternCompiler struct {
	// budget, known and meter are nil once the schema is compiled. From then on, several goroutines use the compiler.
	budget *clientpattern.Budget
	known  map[string]pattern
	meter  *schema.Meter
	// lenient accepts invalid patterns, and backtracks is set once a pattern needs backtracking.
	lenient, backtracks bool
	// cost is the charge for the pattern that is being compiled.
	cost int
	// err is that of the first pattern beyond the budget or the meter's limit.
	err error
}

func newPatternCompiler(m *schema.Meter, lenient bool) *patternCompiler {
	c := &patternCompiler{budget: clientpattern.NewBudget(maxPatternMemory), known: map[string]pattern{}, meter: m, lenient: lenient}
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
		p := newPattern(text, clientpattern.NewBudget(maxValuePatternMemory))
		return p, p.syntaxError()
	}
	p, known := c.known[text]
	if !known && c.err == nil {
		c.cost = 0
		p = newPattern(text, c.budget)
		c.meter.Release(c.cost * 2 / 3)
		if errors.Is(p.err, clientpattern.ErrTooLarge) {
			c.err = fmt.Errorf("the patterns of the schema and its references share a budget, which is used up at %.60q; use fewer "+
				"different patterns: %w", text, p.err)
		}
		c.known[text], c.backtracks = p, c.backtracks || p.backtracking != nil
	}
	if p.text = text; c.lenient {
		return p, nil
	}
	return p, p.syntaxError()
}
