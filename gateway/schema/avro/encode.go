package avro

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/troupe/troupe/gateway/schema"
)

// encoding writes the bytes of a JSON value.
type encoding struct {
	*codec
	out   []byte
	meter *schema.Meter
	// room is the length of out that has been charged for.
	room int
	// doubt is the first reason for a schema.Doubt. It does not end the work, as an error may follow.
	doubt error
	// minor is the same for a minor one.
	minor error
	// fatal is an error after which a union must not try another branch.
	fatal error
	// steps measures the work so far, and wasted the part of it that went into branches of unions that did not fit.
	steps, wasted int
	// defaults counts the values in out that defaults have supplied.
	defaults int
}

var errManyDefaults = fmt.Errorf("the value leaves out more than %d defaults: split it", maxFilled)

// Encode implements schema.Codec. Fields that are missing get their defaults, and a union's value may come without its type.
func (c *codec) Encode(text []byte, m *schema.Meter) ([]byte, error) {
	shape := schema.ShapeOf(text)
	if shape.Depth > libraryDepth {
		return nil, fmt.Errorf("the value nests more than %d levels", libraryDepth)
	}
	if err := m.Charge(shape.Decoded() + 4*shape.Exponents); err != nil {
		return nil, err
	}
	if !schema.IsJSON(text) {
		return nil, fmt.Errorf("the value is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
	}
	e := encoding{codec: c, out: []byte{}, meter: m, room: len(text)}
	if err := e.value(c.root, schema.NewTree(text, shape)); err != nil {
		return nil, err
	}
	if e.doubt != nil {
		return e.out, schema.Doubt{Reason: e.doubt}
	}
	if e.minor != nil {
		return e.out, schema.Doubt{Reason: e.minor, Minor: true}
	}
	return e.out, nil
}

// reserve charges for more bytes of out. Defaults and decimals make it longer than the JSON.
func (e *encoding) reserve(more int) error {
	if need := len(e.out) + more; need > e.room && e.fatal == nil {
		e.fatal = e.meter.Charge(growth * (need + need/8 - e.room))
		e.room = need + need/8
	}
	return e.fatal
}

func (e *encoding) long(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func appendSized[T string | []byte](to []byte, b T) []byte {
	return append(binary.AppendVarint(to, int64(len(b))), b...)
}

func mismatch(n *node, v schema.Tree) error {
	return fmt.Errorf("got %s, want a value of the type %.200s", v.Shown(), n.name)
}

func (e *encoding) value(n *node, v schema.Tree) error {
	if n.kind == "union" {
		return e.union(n, v)
	}
	err := e.standard(n, v)
	if err != nil && e.hasReadableForm(n, v) {
		return e.readableForm(n, v)
	}
	return err
}

// standard writes a value that is in Avro's JSON encoding, or is a decimal's number. n is no union.
func (e *encoding) standard(n *node, v schema.Tree) error {
	e.steps++
	switch kind := v.Kind(); {
	case n.kind == "record" && kind == "object":
		return e.record(n, v)
	case n.kind == "array" && kind == "array":
		return e.array(n, v)
	case n.kind == "map" && kind == "object":
		return e.entries(n, v)
	case kind == "object" || kind == "array":
		return mismatch(n, v)
	}
	e.steps += len(v.Text()) / 16
	return e.scalar(n, v)
}

func (e *encoding) record(n *node, v schema.Tree) error {
	given, err := e.fields(n, v)
	if err != nil {
		return err
	}
	for i := range n.parts {
		if err := e.field(&n.parts[i], given[i]); err != nil {
			return schema.InField(n.parts[i].name, err)
		}
	}
	return nil
}

// fields returns the members of an object in the order of a record's fields, with nil for those that get their defaults.
func (e *encoding) fields(n *node, v schema.Tree) ([]schema.Tree, error) {
	e.steps += len(n.parts)
	given := make([]schema.Tree, len(n.parts))
	for member := range v.Parts() {
		e.steps++
		i, known := e.byName[partName{n, member.Name()}]
		if !known {
			return nil, fmt.Errorf("record %.200q has no field %.200q", n.name, member.Name())
		}
		if given[i] != nil && given[i].Name() != member.Name() {
			return nil, fmt.Errorf("%.200q and %.200q name the same field of record %.200q", given[i].Name(), member.Name(), n.name)
		}
		given[i] = member
	}
	for i := range n.parts {
		if given[i] == nil && e.filled[&n.parts[i]] == nil {
			return nil, fmt.Errorf("record %.200q missing required field %.200q", n.name, n.parts[i].name)
		}
	}
	return given, nil
}

func (e *encoding) field(f *part, v schema.Tree) error {
	if v == nil {
		e.defaults += f.defaultValues
		if e.defaults > maxFilled {
			e.fatal = cmp.Or(e.fatal, errManyDefaults)
		}
		if err := e.reserve(len(e.filled[f])); err != nil {
			return err
		}
		e.out = append(e.out, e.filled[f]...)
		return nil
	}
	doubted, hadMinor := e.doubt != nil, e.minor != nil
	err := e.value(f.node, v)
	if !doubted && e.doubt != nil {
		e.doubt = schema.InField(f.name, e.doubt)
	}
	if !hadMinor && e.minor != nil {
		e.minor = schema.InField(f.name, e.minor)
	}
	return err
}

func (e *encoding) array(n *node, v schema.Tree) error {
	count := 0
	for range v.Parts() {
		count++
	}
	e.steps += count / 16
	if count > 0 {
		e.long(count)
	}
	for item := range v.Parts() {
		if err := e.value(n.item, item); err != nil {
			return err
		}
	}
	e.long(0)
	return nil
}

// entries writes a map in the order of its text, so that a key which is decoded and encoded again keeps its bytes.
func (e *encoding) entries(n *node, v schema.Tree) error {
	last := map[string]schema.Tree{}
	for member := range v.Parts() {
		e.steps++
		last[member.Name()] = member
	}
	if len(last) > 0 {
		e.long(len(last))
	}
	for member := range v.Parts() {
		if &last[member.Name()][0] != &member[0] { // the key comes again
			continue
		}
		e.steps += len(member.Name()) / 16
		e.out = appendSized(e.out, member.Name())
		if err := e.value(n.item, member); err != nil {
			return err
		}
	}
	e.long(0)
	return nil
}
