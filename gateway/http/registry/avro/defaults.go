package avro

import (
	"fmt"
)

const (
	// maxDefaults is how many values one empty record may stand for. Records whose defaults are empty records double that number with
	// each level, and the parser writes all of them down.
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

// defaults counts the values that records get when theirs are missing.
type defaults struct {
	types map[string]map[string]any // by full name
	known map[fieldKey]amount
	steps int
	// most is the most that an empty record stands for, and kept the memory in which the parser keeps all defaults.
	most amount
	kept int
}

func newDefaults() *defaults {
	return &defaults{types: map[string]map[string]any{}, known: map[fieldKey]amount{}}
}

type fieldKey struct {
	record string
	index  int
}

// countAll sets most and kept for the types that were declared.
func (d *defaults) countAll() error {
	for name, t := range d.types {
		var n amount
		for i := range fieldsOf(t) {
			one, _ := d.missing(name, i)
			n = n.plus(one)
		}
		if n.values > maxDefaults || d.steps > maxFilled {
			return errDefaults
		}
		d.most = amount{max(d.most.values, n.values), max(d.most.bytes, n.bytes)}
		d.kept += n.bytes / 2
	}
	return nil
}

func (d *defaults) declare(v any) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			d.declare(one)
		}
	case map[string]any:
		if name, ok := v["name"].(string); ok && fieldsOf(v) != nil {
			d.types[name] = v
		}
		for _, f := range fieldsOf(v) {
			if f, ok := f.(map[string]any); ok {
				d.declare(f["type"])
			}
		}
		d.declare(v["items"])
		d.declare(v["values"])
		if _, named := v["type"].(string); !named {
			d.declare(v["type"])
		}
	}
}

func fieldsOf(t map[string]any) []any {
	all, _ := t["fields"].([]any)
	return all
}

// missing returns how many values a field's default is, and whether it has one.
func (d *defaults) missing(record string, index int) (amount, bool) {
	k := fieldKey{record, index}
	f, _ := fieldsOf(d.types[record])[index].(map[string]any)
	value, ok := f["default"]
	if n, known := d.known[k]; known || !ok {
		return n, ok
	}
	d.known[k] = endless // a default that contains itself has no end
	n, _ := d.count(f["type"], value)
	d.known[k] = n
	return n, true
}

// count returns how many values a default of a type is, and false if it is none of that type.
func (d *defaults) count(t, value any) (amount, bool) {
	if d.steps++; d.steps > maxFilled {
		return endless, true
	}
	if name, ok := t.(string); ok && d.types[name] != nil {
		return d.record(name, value)
	}
	if branches, ok := t.([]any); ok {
		for _, branch := range branches {
			if n, fits := d.count(branch, value); fits {
				if value != nil {
					n.bytes += mapBytes
				}
				return n, true
			}
		}
		return amount{1, valueBytes}, true
	}
	o, _ := t.(map[string]any)
	if name, ok := o["name"].(string); ok && d.types[name] != nil {
		return d.record(name, value)
	}
	n := amount{1, valueBytes}
	switch value := value.(type) {
	case string:
		n.bytes += 4 * len(value)
	case []any:
		for _, one := range value {
			more, _ := d.count(o["items"], one)
			n = n.plus(more)
		}
		return n, o["type"] == "array"
	case map[string]any:
		n.bytes += mapBytes
		for key, one := range value {
			more, _ := d.count(o["values"], one)
			n = n.plus(more).plus(amount{bytes: 4 * len(key)})
		}
		return n, o["type"] == "map"
	}
	return n, true
}

func (d *defaults) record(name string, value any) (amount, bool) {
	given, ok := value.(map[string]any)
	n := amount{1, valueBytes + mapBytes}
	for i, f := range fieldsOf(d.types[name]) {
		f, _ := f.(map[string]any)
		field, _ := f["name"].(string)
		if one, there := given[field]; there {
			more, _ := d.count(f["type"], one)
			n = n.plus(more)
			continue
		}
		more, has := d.missing(name, i)
		n, ok = n.plus(more), ok && has
	}
	return n, ok
}
