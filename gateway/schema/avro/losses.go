package avro

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"

	"github.com/troupe/troupe/gateway/schema"
)

// In Avro's JSON, a decimal is a string with a character for each of its bytes. So "12.30" and "n/a" are valid, and are large numbers.
// Decode escapes bytes that look like text, and Encode doubts those that are not escaped.

// isPlainText reports whether bytes are printable ASCII that JSON does not escape.
func isPlainText(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' })
}

// losses compares a text with what the library has decoded from it, to find what would be stored as another number than its author means:
// plain text for a decimal, null or too large a number for a float, or a number that a union rounds though it has a type that holds it.
type losses struct {
	text   schema.Cursor
	byName map[partName]*part
	// members has the sizes of objects, by their distance from the end of the text.
	members map[int]int
	// doubt is the first reason for a schema.Doubt. It does not end the comparison, as an error may follow.
	doubt error
}

// check reads the value of a type, which was decoded to v.
func (l *losses) check(n *node, v any) error {
	members, _ := v.(map[string]any)
	if n.kind == "union" {
		for name, inner := range members {
			if b := l.byName[partName{n, name}]; b != nil {
				return l.checkBranch(n, b.node, inner)
			}
		}
	}
	items, _ := v.([]any)
	text, err := l.text.Read(func(name string) error {
		if n.kind == "array" && len(items) > 0 {
			item := items[0]
			items = items[1:]
			return l.check(n.item, item)
		} else if n.kind == "map" {
			return l.check(n.item, members[name])
		} else if f := l.byName[partName{n, name}]; f != nil {
			return l.checkField(name, f.node, members[f.name])
		}
		return l.check(n, nil) // only reads it
	})
	if err != nil || len(text) == 0 {
		return err
	}
	switch v := v.(type) {
	case *big.Rat:
		if l.doubt == nil && text[0] == '"' && isPlainText(text[1:len(text)-1]) {
			l.doubt = fmt.Errorf("the decimal %.40s would be read as bytes: write a number without quotes, or bytes as \\u00XX", text)
		}
	case float32:
		return checkFloat(n.kind, text, float64(v))
	case float64:
		return checkFloat(n.kind, text, v)
	}
	return nil
}

func (l *losses) checkField(name string, n *node, v any) error {
	doubted := l.doubt != nil
	if err := l.check(n, v); err != nil {
		return inField(name, err)
	}
	if !doubted && l.doubt != nil {
		l.doubt = inField(name, l.doubt)
	}
	return nil
}

// checkFloat rejects NaN and infinity, unless the text names them.
func checkFloat(kind string, text []byte, stored float64) error {
	switch {
	case math.IsInf(stored, 0) && text[0] != '"':
		return fmt.Errorf("%.40s is out of range for a %s", text, kind)
	case math.IsNaN(stored) && text[0] == 'n':
		return fmt.Errorf(`got null, want a %s; write "NaN" if that is meant`, kind)
	}
	return nil
}

// checkBranch reads the value of a union, for which the library has chosen the branch b.
func (l *losses) checkBranch(union, b *node, v any) error {
	if l.isTagged(b) {
		_, err := l.text.Read(func(string) error { return l.check(b, v) })
		return err
	}
	from := l.text
	if err := l.check(b, v); err != nil || b.kind != "float" && b.kind != "double" {
		return err
	}
	text := string(from[:len(from)-len(l.text)])
	for _, kind := range []string{"long", "int", "double"} {
		if l.byName[partName{union, kind}] == nil || !holdsBetter(kind, b.kind, text) {
			continue
		}
		if kind == "double" && l.doubt != nil {
			break
		}
		err := fmt.Errorf("%.40s would be rounded to a %s: name its type, as in {%q: %.40[1]s}", text, b.kind, kind)
		if kind != "double" {
			return err
		}
		l.doubt = err // a program that prints a float sends such numbers
	}
	return nil
}

// isTagged reports whether the next value is an object that names the branch b, and holds its value.
func (l *losses) isTagged(b *node) bool {
	if isObject := l.text.Peek() == '{'; !isObject || b.kind != "record" && b.kind != "map" {
		return isObject
	}
	ahead := l.text[1:]
	name := ahead.Name()
	if name != b.name && name != shortName(b.name) || ahead.Peek() != '{' {
		return false
	}
	if whole := l.text; l.members[len(whole)] == 0 { // a field or key can have the name of its type
		l.countMembers(&whole)
	}
	return l.members[len(l.text)] == 1
}

// countMembers reads a value, and notes all of its objects, so that nested unions don't read them again.
func (l *losses) countMembers(c *schema.Cursor) {
	isObject := c.Peek() == '{'
	at := len(*c)
	_, _ = c.Read(func(string) error { // the closure returns no error
		if isObject {
			l.members[at]++
		}
		l.countMembers(c)
		return nil
	})
}

// holdsBetter reports whether a number that the chosen kind rounds fits another kind.
func holdsBetter(kind, chosen, text string) bool {
	exact, _ := strconv.ParseFloat(text, 64)
	stored := exact
	if chosen == "float" {
		stored, _ = strconv.ParseFloat(text, 32)
	}
	if kind == "double" {
		return stored != exact
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return err == nil && (kind == "long" || n == int64(int32(n))) && strconv.FormatFloat(stored, 'f', 0, 64) != text
}

func isDecimal(attributes map[string]any, n *node) bool {
	_, _, valid := decimalOf(attributes, n)
	return valid
}

// fieldError is an error with the path to its field.
type fieldError struct {
	path string
	err  error
}

func (e *fieldError) Error() string { return fmt.Sprintf("field %s: %v", e.path, e.err) }

func inField(name string, err error) error {
	if inner, ok := errors.AsType[*fieldError](err); ok {
		return &fieldError{fmt.Sprintf("%.200s.%.200s", name, inner.path), inner.err}
	}
	return &fieldError{name, err}
}
