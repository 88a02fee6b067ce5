package avro

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"github.com/troupe/troupe/gateway/schema"
)

// writer makes decoded schemas of nodes. It defines each named type where it is first used, and spells equal schemas alike.
type writer struct {
	// ofType and ofField return the attributes that are kept, in a new map.
	ofType  func(*node) map[string]any
	ofField func(*part) map[string]any
	defined map[string]bool
	deepest int
}

// marshal returns a type as text, and decoded.
func (w *writer) marshal(n *node, m *schema.Meter) (text string, v any, err error) {
	v = w.write(n, "", 1)
	const perLevel = 4 << 10 // the stack; a chain of references can nest deeper than any text
	if err := m.Charge(perLevel * w.deepest); err != nil {
		return "", nil, err
	}
	defer m.Release(perLevel * w.deepest)
	out, err := json.Marshal(v)
	return string(out), v, err
}

func (w *writer) write(n *node, space string, depth int) any {
	w.deepest = max(w.deepest, depth)
	if n.isNamed() && w.defined[n.name] {
		return w.reference(n.name, space)
	}
	if n.kind == "union" {
		all := make([]any, len(n.parts))
		for i, b := range n.parts {
			all[i] = w.write(b.node, space, depth+1)
		}
		return all
	}
	o := w.ofType(n)
	if len(o) == 0 && isPrimitive(n.kind) {
		return n.kind
	}
	if o["type"] = n.attributes["type"]; n.isNamed() {
		w.defined[n.name], o["name"] = true, shortName(n.name)
		if own := namespaceOf(n.name); own != space {
			o["namespace"], space = own, own
		}
	}
	switch n.kind {
	case "array", "map":
		o[contents[n.kind]] = w.write(n.item, space, depth+1)
	case "enum":
		o["symbols"] = n.attributes["symbols"]
	case "fixed":
		o["size"] = n.size
	case "record":
		fields := make([]any, len(n.parts))
		for i := range n.parts {
			f := w.ofField(&n.parts[i])
			f["name"], f["type"] = n.parts[i].name, w.write(n.parts[i].node, space, depth+1)
			fields[i] = f
		}
		o["fields"] = fields
	}
	return o
}

// reference returns the shortest name for a type in a namespace.
func (w *writer) reference(name, space string) string {
	switch short := shortName(name); {
	case namespaceOf(name) == space && !isPrimitive(short):
		return short
	case name == short && w.defined[fullName(name, space)]:
		return "." + name
	}
	return name
}

// completeWriter keeps everything that Java keeps when it prints a schema.
func completeWriter() *writer {
	return &writer{defined: map[string]bool{}, ofType: completeType, ofField: completeField}
}

func completeType(n *node) map[string]any {
	o := without(n.attributes, "type", "name", "namespace", "doc", "aliases", "fields", "items", "values", "symbols", "size")
	if n.isNamed() {
		describe(o, n.attributes, n.aliases)
	}
	if n.kind == "enum" && !n.hasDefault {
		delete(o, "default")
	}
	return o
}

func completeField(f *part) map[string]any {
	o := without(f.attributes, "doc", "aliases", "order")
	if key := f.ownContents(); key != "" { // its type has them, and each level would repeat all below it
		delete(o, key)
	}
	describe(o, f.attributes, f.aliases)
	if order := orderOf(f.attributes); order != "" && order != "ascending" {
		o["order"] = order
	}
	if f.node.kind == "float" || f.node.kind == "double" {
		number, _ := o["default"].(json.Number)
		text, _ := o["default"].(string)
		if value, err := strconv.ParseFloat(string(number)+javaFloat(text), 64); err == nil && !math.IsNaN(value) && !math.IsInf(value, 0) {
			o["default"] = value
		}
	}
	return o
}

func without(attributes map[string]any, keys ...string) map[string]any {
	o := map[string]any{}
	for key, value := range attributes {
		if !slices.Contains(keys, key) {
			o[key] = value
		}
	}
	return o
}

func describe(o, attributes map[string]any, aliases []string) {
	if doc, ok := attributes["doc"].(string); ok {
		o["doc"] = doc
	}
	if len(aliases) > 0 {
		o["aliases"] = aliases
	}
}

// libraryWriter keeps what the library needs to encode values, as far as that is valid: it rejects much that Java ignores.
func libraryWriter(records []*node, d *defaults) *writer {
	aliases := map[*part][]string{} // a value may name a field by them
	for _, r := range records {
		if !slices.ContainsFunc(r.parts, func(f part) bool { return len(f.aliases) > 0 }) {
			continue
		}
		taken := map[string]bool{}
		for _, f := range r.parts {
			taken[f.name] = true
		}
		for i, f := range r.parts {
			for _, alias := range f.aliases {
				if !taken[alias] {
					taken[alias], aliases[&r.parts[i]] = true, append(aliases[&r.parts[i]], alias)
				}
			}
		}
	}
	ofField := func(f *part) map[string]any {
		o := logicalType(f.attributes, f.annotated())
		if value, given := f.attributes["default"]; given && d.missing(f).fit == encodable {
			o["default"] = value
		}
		describe(o, nil, aliases[f])
		return o
	}
	ofType := func(n *node) map[string]any { return logicalType(n.attributes, n) }
	return &writer{defined: map[string]bool{}, ofType: ofType, ofField: ofField}
}

// annotated returns the type to which the library applies a logical type that stands beside the field's type.
func (f *part) annotated() *node { return *f.annotatedSlot() }

// annotatedSlot returns where the field refers to that type.
func (f *part) annotatedSlot() **node {
	if f.node.kind == "union" {
		if i := slices.IndexFunc(f.node.parts, func(b part) bool { return b.node.kind != "null" }); i >= 0 {
			return &f.node.parts[i].node
		}
	}
	return &f.node
}

func logicalType(attributes map[string]any, n *node) map[string]any {
	o := map[string]any{}
	if precision, scale, valid := decimalOf(attributes, n); valid {
		o["logicalType"], o["precision"], o["scale"] = "decimal", precision, scale
	} else if name, ok := attributes["logicalType"].(string); ok && name != "decimal" {
		o["logicalType"] = name
	}
	return o
}
