package search

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// comparison is a condition on something with a name.
type comparison struct {
	name string
	op   operator
	// with is what to compare with. It is a number, too, if numeric is set. It may also be a moment, or a UUID.
	with     string
	number   decimal
	numeric  bool
	moment   moment
	isUUID   bool
	contains *text
	// inZone is the instant that moment stands for in the zone of the search.
	inZone time.Time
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
	namePart = lazyregexp.New(`^(?:"[^"]*"|\['[^']*'\]|[^=!<>~])*`)
	// foreignOperator, foreignName and conjunction find what other query languages have, and would never match here.
	foreignOperator = lazyregexp.New(`^(?:<>|=>|=~|~=|===|!==|=<[\s\d])`)
	foreignName     = lazyregexp.New(`(?i)^[^"']*(?::\s|\s(?:contains|like|in|is)\s)|["']\s*:`)
	conjunction     = lazyregexp.New(`(?i)(?:\sand\s|\sor\s|&&|\|\|).*[=<>~]`)
	// quoted is a value that is in quotes as a whole.
	quoted = lazyregexp.New(`^(?:"[^"]*"|'[^']*')$`)
	uuid   = lazyregexp.New(`^(?i)[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	// padded is digits with a leading zero, such as a postal code.
	padded = lazyregexp.New(`^0\d`)
	// lostPlus is a timestamp whose + a URL has turned into a space.
	lostPlus = lazyregexp.New(`^\d{4}-\d\d-\d\dT[\d:.]+ \d\d(:?\d\d)?$`)
)

// parseComparison parses "NAME", or "NAME OPERATOR VALUE". A value in quotes is text, never a number.
func parseComparison(text string, zone *time.Location) (*comparison, error) {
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
	inQuotes := c.parseValue(zone)
	if c.op.orders() && !inQuotes && lostPlus.MatchString(c.with) {
		return nil, fmt.Errorf("invalid time: got %.80q, want an offset like +01:00. In a URL, write + as %%2B. "+
			"Put a text in quotes", c.with)
	}
	if c.op == containing {
		c.contains = newText(c.with)
	}
	return c, nil
}

// parseValue removes the quotes of with, and determines what else it is than a text.
func (c *comparison) parseValue(zone *time.Location) (inQuotes bool) {
	n := len(c.with)
	inQuotes = n >= 2 && (c.with[0] == '"' || c.with[0] == '\'') && c.with[n-1] == c.with[0]
	if inQuotes {
		c.with = c.with[1 : n-1]
	} else if c.op.orders() || !padded.MatchString(c.with) {
		c.number, c.numeric = parseDecimal(c.with)
	}
	if !inQuotes || c.op.orders() {
		c.moment, c.isUUID = parseMoment(c.with), uuid.MatchString(c.with)
		c.inZone = c.moment.in(zone)
	}
	return inQuotes
}

// storedDigits is the length of the days since 1970. Fewer digits would be found in many a stored time, and in JSON's escapes.
const storedDigits = 5

// mayBeStoredTime reports whether the value may be the number that a date or time is stored as.
func (c *comparison) mayBeStoredTime() bool {
	return c.numeric && (c.op != containing || len(c.with) >= storedDigits)
}

func (op operator) orders() bool {
	return op == less || op == lessOrEqual || op == greater || op == greaterOrEqual
}

// kind is the type of a value.
type kind int

const (
	isText kind = iota
	isNumber
	isOther // true, false, null, an object or an array
)

// judge compares a value. For unequal it returns the verdict of equal.
func (c *comparison) judge(value string, k kind) verdict {
	switch c.op {
	case exists:
		return selected
	case containing:
		if k == isOther {
			return verdictOf(c.contains.inUnescaped([]byte(value)))
		}
		return verdictOf(c.contains.in([]byte(value)))
	}
	order, ordered := c.order(value, k)
	switch {
	case ordered:
		return verdictOf(c.op.accepts(order))
	case c.op.orders() && (k != isOther || value != "null"):
		return incomparable
	case k == isNumber && c.moment.unit != noTime: // it may be that time, in a unit that no schema names
		return incomparable
	}
	return verdictOf(!c.op.orders() && value == c.with)
}

// order compares a value with that of the condition. Only two numbers, two moments of a unit, or two texts have an order.
// A text with digits is greater or less as a number, but equal only to the same text: 1e2 and 100 are different ids.
func (c *comparison) order(value string, k kind) (order int, ordered bool) {
	switch {
	case k == isOther:
		return 0, false
	case c.numeric && (k == isNumber || c.op.orders()):
		number, ok := parseDecimal(value)
		return number.compare(c.number), ok
	case c.moment.unit != noTime:
		m := parseMoment(value)
		if m.unit == noTime && beginsAsDate(value) && beginsAsDate(c.with) { // such as one with the name of its zone
			break
		}
		if m.hasOffset {
			return m.Compare(c.inZone), m.unit == c.moment.unit
		}
		return m.Compare(c.moment.Time), m.unit == c.moment.unit
	case c.isUUID && strings.EqualFold(value, c.with):
		return 0, true
	}
	return strings.Compare(value, c.with), k == isText
}

func (op operator) accepts(order int) bool {
	switch op {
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

func verdictOf(holds bool) verdict {
	if holds {
		return selected
	}
	return rejected
}

// seen is what a record has under a name, of which there can be several.
type seen struct{ any, fits, incomparable bool }

func (s *seen) add(v verdict) {
	s.any, s.fits, s.incomparable = true, s.fits || v == selected, s.incomparable || v == incomparable
}

// decide returns the verdict of the condition. Something without the name is not unequal.
func (s *seen) decide(op operator) verdict {
	switch {
	case s.fits:
		return verdictOf(op != unequal)
	case s.incomparable:
		return incomparable
	}
	return verdictOf(op == unequal && s.any)
}
