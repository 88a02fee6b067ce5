package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// In Avro's JSON, a decimal is a string with a character for each of its bytes. So "12.30" and "n/a" are valid, and are large numbers.
// Decode escapes bytes that look like text, and CheckLosses finds those that are not escaped.

// isPlainText reports whether bytes are printable ASCII that JSON does not escape.
func isPlainText(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' })
}

// CheckLosses returns an error if a value that Encode accepts would be stored as another number than its author means: plain text for a
// decimal, null or too large a number for a float, or a number that a union would round though it has a type that holds it. s is of
// this package, and the value has no white space around it.
func CheckLosses(s schema.Schema, text []byte) error {
	p := s.(*parsed)
	mentions := func(text string) bool {
		return strings.Contains(text, `"decimal"`) || strings.Contains(text, `"float"`) || strings.Contains(text, `"double"`)
	}
	if !mentions(p.text) && !slices.ContainsFunc(p.references, mentions) {
		return nil
	}
	return checkLosses(p.root, nil, text)
}

// checkLosses checks the value of a type. ofField has the attributes of its field, which may name the logical type.
func checkLosses(n *node, ofField map[string]any, text []byte) error {
	if len(text) == 0 { // a field that is left out
		return nil
	}
	var members map[string]json.RawMessage
	var items []json.RawMessage
	switch n.kind {
	case "bytes", "fixed":
		if (isDecimal(n.attributes, n) || isDecimal(ofField, n)) && text[0] == '"' && isPlainText(text[1:len(text)-1]) {
			return fmt.Errorf("the decimal %.40s would be read as bytes: write a number without quotes, or bytes as \\u00XX", text)
		}
	case "float", "double":
		return checkFloat(n.kind, string(text))
	case "union":
		return checkBranches(n, ofField, text)
	case "record":
		_ = json.Unmarshal(text, &members) // Encode has accepted it
		for _, f := range n.parts {
			for _, name := range append([]string{f.name}, f.aliases...) {
				if err := checkLosses(f.node, f.attributes, members[name]); err != nil {
					return inField(name, err)
				}
			}
		}
	case "map":
		_ = json.Unmarshal(text, &members)
		items = slices.Collect(maps.Values(members))
	case "array":
		_ = json.Unmarshal(text, &items)
	}
	for _, item := range items {
		if err := checkLosses(n.item, nil, item); err != nil {
			return err
		}
	}
	return nil
}

// checkFloat rejects what the library would store as NaN or as infinity.
func checkFloat(kind, text string) error {
	bits := 64
	if kind == "float" {
		bits = 32
	}
	if _, err := strconv.ParseFloat(text, bits); errors.Is(err, strconv.ErrRange) {
		return fmt.Errorf("%.40s is out of range for a %s", text, kind)
	}
	if text == "null" {
		return fmt.Errorf(`got null, want a %s; write "NaN" if that is meant`, kind)
	}
	return nil
}

// checkBranches checks the branch that a value names, or else the first that takes it.
func checkBranches(n *node, ofField map[string]any, text []byte) error {
	var tagged map[string]json.RawMessage
	if text[0] == '{' && json.Unmarshal(text, &tagged) == nil && len(tagged) == 1 {
		for _, b := range n.parts {
			for _, name := range []string{b.node.name, shortName(b.node.name), b.node.kind + ".decimal"} {
				if tagged[name] != nil {
					return checkLosses(b.node, ofField, tagged[name])
				}
			}
		}
	}
	for i, b := range n.parts {
		if !takes(b.node, ofField, text) {
			continue
		}
		for _, later := range n.parts[i+1:] {
			if holdsBetter(later.node.kind, b.node.kind, string(text)) {
				return fmt.Errorf("%.40s would be rounded to a %s: name its type, as in {%q: %.40[1]s}", text, b.node.kind, later.node.kind)
			}
		}
		return checkLosses(b.node, ofField, text)
	}
	return nil
}

// takes reports whether a branch accepts a value that comes without its type. It is false for null and booleans, which lose nothing.
func takes(n *node, ofField map[string]any, text []byte) bool {
	isNumber := text[0] == '-' || '0' <= text[0] && text[0] <= '9'
	switch n.kind {
	case "record", "map":
		return text[0] == '{'
	case "array":
		return text[0] == '['
	case "string":
		return text[0] == '"'
	case "enum":
		return slices.Contains(n.symbols, string(text))
	case "bytes", "fixed":
		return text[0] == '"' || isNumber && (isDecimal(n.attributes, n) || isDecimal(ofField, n))
	case "int", "long":
		f, err := strconv.ParseFloat(string(text), 64)
		return err == nil && f == math.Trunc(f) && (math.Abs(f) <= math.MaxInt32 || n.kind == "long" && math.Abs(f) <= math.MaxInt64)
	}
	return isNumber && (n.kind == "float" || n.kind == "double")
}

// holdsBetter reports whether a number that the chosen kind rounds fits another kind.
func holdsBetter(kind, chosen, text string) bool {
	if chosen != "float" && chosen != "double" {
		return false
	}
	exact, _ := strconv.ParseFloat(text, 64)
	stored := exact
	if chosen == "float" {
		stored, _ = strconv.ParseFloat(text, 32)
	}
	if _, err := strconv.ParseInt(text, 10, 64); err == nil && (kind == "long" || kind == "int") {
		return strconv.FormatFloat(stored, 'f', 0, 64) != text
	}
	return kind == "double" && stored != exact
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
