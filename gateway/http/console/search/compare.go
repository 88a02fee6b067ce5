package search

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// comparison is a condition on something with a name.
type comparison struct {
	name string
	op   operator
	// with is what to compare with. It is a number, too, if numeric is set.
	with     string
	number   decimal
	numeric  bool
	contains *text
}

type operator string

const (
	exists         operator = ""
	equal          operator = "="
	unequal        operator = "!="
	less           operator = "<"
	lessOrEqual    operator = "<="
	greater        operator = ">"
	greaterOrEqual operator = ">="
	containing     operator = "~"
)

// operators lists those that begin with another one first.
var operators = []operator{"==", unequal, lessOrEqual, greaterOrEqual, equal, less, greater, containing}

var (
	// namePart is what stands before the operator. A name in quotes may contain the signs of operators.
	namePart = regexp.MustCompile(`^(?:"[^"]*"|\['[^']*'\]|[^=!<>~])*`)
	// foreignOperator, foreignName and conjunction find what other query languages have, and would never match here.
	foreignOperator = regexp.MustCompile(`^(?:<>|=>|=~|~=|===|!==|=<[\s\d])`)
	foreignName     = regexp.MustCompile(`(?i)^[^"']*(?::\s|\s(?:contains|like|in|is)\s)|["']\s*:`)
	conjunction     = regexp.MustCompile(`(?i)(?:\sand\s|\sor\s|&&|\|\|).*[=<>~]`)
	// quoted is a value that is in quotes as a whole.
	quoted = regexp.MustCompile(`^(?:"[^"]*"|'[^']*')$`)
)

// parseComparison parses "NAME", or "NAME OPERATOR VALUE". A value in quotes is text, never a number.
func parseComparison(text string) (*comparison, error) {
	c := &comparison{name: strings.TrimSpace(text)}
	at := len(namePart.FindString(text))
	if foreignOperator.MatchString(text[at:]) || at == len(text) && foreignName.MatchString(c.name) {
		return nil, fmt.Errorf("invalid condition %.80q: write NAME = VALUE, with one of = != < <= > >= and ~ for contains", text)
	}
	if at < len(text) {
		for _, op := range operators {
			if rest, found := strings.CutPrefix(text[at:], string(op)); found {
				c.name, c.op, c.with = strings.TrimSpace(text[:at]), op, strings.TrimSpace(rest)
				break
			}
		}
		if c.op == exists {
			return nil, fmt.Errorf("%.80q: ! is no operator. Write !=", text)
		}
	}
	if c.op == "==" {
		c.op = equal
	}
	if c.name == "" {
		return nil, errors.New("a condition needs a name, such as customer.city = Oslo")
	}
	if !quoted.MatchString(c.with) && conjunction.MatchString(c.with) {
		return nil, fmt.Errorf("invalid condition %.80q: it has one comparison. Add a condition for each further one, or put a text in "+
			"quotes", text)
	}
	if n := len(c.with); n >= 2 && (c.with[0] == '"' || c.with[0] == '\'') && c.with[n-1] == c.with[0] {
		c.with = c.with[1 : n-1]
	} else {
		c.number, c.numeric = parseDecimal(c.with)
	}
	if c.op == containing {
		c.contains = newText(c.with)
	}
	return c, nil
}

// kind is the type of a value.
type kind int

const (
	isText kind = iota
	isNumber
	isOther // true, false, null, an object or an array
)

// fits reports whether a value fits. For unequal it reports the opposite.
func (c *comparison) fits(value string, k kind) bool {
	switch c.op {
	case exists:
		return true
	case containing:
		return c.contains.in([]byte(value))
	}
	order, ordered := strings.Compare(value, c.with), k == isText && !c.numeric
	if c.numeric && k != isOther {
		if number, ok := parseDecimal(value); ok {
			order, ordered = number.compare(c.number), true
		}
	}
	if !ordered && c.op != equal && c.op != unequal {
		return false // only two numbers, or two texts, have an order
	}
	switch c.op {
	case less:
		return order < 0
	case lessOrEqual:
		return order <= 0
	case greater:
		return order > 0
	case greaterOrEqual:
		return order >= 0
	}
	return order == 0
}

// seen is what a record has under a name, of which there can be several.
type seen struct{ any, fits bool }

func (s *seen) add(fits bool) { s.any, s.fits = true, s.fits || fits }

// decide reports whether the condition holds. Something without the name is not unequal.
func (s *seen) decide(op operator) bool {
	if op == unequal {
		return s.any && !s.fits
	}
	return s.fits
}
