package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// maxDefaults is how many values one empty record may stand for. Records whose defaults are empty records double that number with
	// each level, and the library writes all of them down.
	maxDefaults = 20_000
	// maxFilled is how many values may be missing in a value that is encoded.
	maxFilled = 2_000_000
)

var errDefaults = fmt.Errorf("the defaults of a record stand for more than %d values: records in them leave out too much", maxDefaults)

// amount is a number of values, and the memory that encoding them takes.
type amount struct{ values, bytes int }

// The memory of a value, and what a map or a union adds.
const valueBytes, mapBytes = 100, 350

// endless is more than any limit allows.
var endless = amount{maxDefaults + 1, 1 << 30}

func (a amount) plus(b amount) amount {
	return amount{min(a.values+b.values, endless.values), min(a.bytes+b.bytes, endless.bytes)}
}

// fit says how well a default fits its type.
type fit int

const (
	invalid fit = iota
	// tolerated is accepted by Java's parser, and can't be encoded: any text for an enum, for example.
	tolerated
	encodable
)

// filling is what a default stands for.
type filling struct {
	amount
	fit fit
}

func (f filling) with(part filling) filling {
	return filling{f.plus(part.amount), min(f.fit, part.fit)}
}

// defaults checks the defaults of fields, and counts the values that records get when theirs are missing.
type defaults struct {
	known map[*part]filling
	// depth is how many values contain the one that is being counted.
	steps, depth int
	// kept is the memory in which the library keeps all defaults.
	kept int
}

// countAll sets kept, and the defaultValues of fields. Unless it is lenient, it rejects invalid defaults.
func (d *defaults) countAll(records []*node, lenient bool) error {
	for _, r := range records {
		var n amount
		for i := range r.parts {
			f := &r.parts[i]
			one := d.missing(f)
			if value, given := f.attributes["default"]; given && one.fit == invalid && !lenient {
				return place{r.name, f.name}.errorf("invalid default: got %s, want a value of the type %.200s", shown(value), f.node.name)
			}
			n, f.defaultValues = n.plus(one.amount), one.values
		}
		if n.values > maxDefaults || d.steps > maxFilled {
			return errDefaults
		}
		d.kept += n.bytes / 2
	}
	return nil
}

// missing returns what a field gets if a value leaves it out. The library fills in null if a union begins with it.
func (d *defaults) missing(f *part) filling {
	value, given := f.attributes["default"]
	if !given {
		if f.node.kind == "union" && len(f.node.parts) > 0 && f.node.parts[0].node.kind == "null" {
			return filling{fit: encodable}
		}
		return filling{}
	}
	if known, ok := d.known[f]; ok {
		return known
	}
	d.known[f] = filling{endless, encodable} // a default that contains itself has no end
	d.known[f] = d.count(f.node, value)
	return d.known[f]
}

func (d *defaults) count(n *node, value any) filling {
	if d.steps++; d.steps > maxFilled || d.depth > maxDefaults { // the second bounds the stack
		return filling{endless, encodable}
	}
	if n.kind == "union" {
		return d.union(n, value)
	}
	d.depth++
	defer func() { d.depth-- }()
	all := filling{amount{1, valueBytes}, encodable}
	list, isList := value.([]any)
	object, isObject := value.(map[string]any)
	switch {
	case n.kind == "array" && isList:
		for _, item := range list {
			all = all.with(d.count(n.item, item))
		}
	case n.kind == "map" && isObject:
		all.bytes += mapBytes
		for key, item := range object {
			all.bytes += 4 * len(key)
			all = all.with(d.count(n.item, item))
		}
	case n.kind == "record" && isObject:
		all.bytes += mapBytes
		for i := 0; i < len(n.parts) && all.fit != invalid; i++ {
			if item, given := object[n.parts[i].name]; given {
				all = all.with(d.count(n.parts[i].node, item))
			} else {
				all, d.steps = all.with(d.missing(&n.parts[i])), d.steps+1
			}
		}
	default:
		text, _ := value.(string)
		number, _ := value.(json.Number)
		d.steps += (len(text) + len(number)) / 100
		all.bytes, all.fit = all.bytes+4*len(text), scalarFit(n, value)
	}
	return all
}

// union returns what the first of the branches that fit best makes of a value.
func (d *defaults) union(n *node, value any) (best filling) {
	for i := 0; i < len(n.parts) && best.fit != encodable; i++ {
		if one := d.count(n.parts[i].node, value); one.fit > best.fit {
			best = one
		}
	}
	if value != nil {
		best.bytes += mapBytes
	}
	return best
}

func scalarFit(n *node, value any) fit {
	ok := false
	switch value := value.(type) {
	case nil:
		ok = n.kind == "null"
	case bool:
		ok = n.kind == "boolean"
	case json.Number:
		ok = n.kind == "float" || n.kind == "double" || n.kind == "int" && isWhole(value, 32) || n.kind == "long" && isWhole(value, 64)
	case string:
		return textFit(n, value)
	}
	if ok {
		return encodable
	}
	return invalid
}

// isWhole reports whether a number is an integer of a size. Unlike in Java, it may be written as 1.0.
func isWhole(number json.Number, bits int) bool {
	if _, err := strconv.ParseInt(string(number), 10, bits); !strings.ContainsAny(string(number), ".eE") {
		return err == nil
	}
	f, err := number.Float64()
	return err == nil && f == math.Trunc(f) && -math.Ldexp(1, bits-1) <= f && f < math.Ldexp(1, bits-1)
}

func textFit(n *node, text string) fit {
	ok := true
	switch n.kind {
	case "string":
	case "enum":
		ok = n.isSymbol[quoted(text)]
	case "bytes", "fixed":
		isWide := func(r rune) bool { return r > 0xff }
		ok = !strings.ContainsFunc(text, isWide) && (n.kind == "bytes" || utf8.RuneCountInString(text) == n.size)
	case "float", "double": // such as "NaN"
		if ok = isFloat(text); !ok && !isFloat(javaFloat(text)) {
			return invalid
		}
	default:
		return invalid
	}
	if ok {
		return encodable
	}
	return tolerated
}

// javaFloat removes what Java allows around a number, as in " 1.5f".
func javaFloat(text string) string { return strings.TrimRight(strings.TrimSpace(text), "fFdD") }

func isFloat(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil || errors.Is(err, strconv.ErrRange)
}
