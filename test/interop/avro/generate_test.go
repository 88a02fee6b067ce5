//go:build e2e

package avro

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

type object = map[string]any

// generator makes a valid schema, and a second one by changing it at random.
type generator struct {
	*rand.Rand
	// names are the full names of the types so far.
	names []string
}

var primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

func pick[T any](g *generator, all ...T) T { return all[g.IntN(len(all))] }

func (g *generator) pair(changes int) (first, second string) {
	g.names = nil
	root := []any{g.record(3)}
	first = encode(root[0])
	for range changes {
		g.change(root)
	}
	return first, pick(g, "", "", "", "/* a \"comment\" */ ") + encode(root[0])
}

func encode(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// named returns a new type. Short names repeat in different namespaces.
func (g *generator) named(kind string) object {
	space, name := pick(g, "a", "a", "b.c"), pick(g, "A", "B", "C")
	if slices.Contains(g.names, space+"."+name) {
		name += fmt.Sprint(len(g.names))
	}
	g.names = append(g.names, space+"."+name)
	if g.IntN(2) == 0 {
		return object{"type": kind, "name": space + "." + name}
	}
	return object{"type": kind, "name": name, "namespace": space}
}

func (g *generator) record(depth int) object {
	r, fields := g.named("record"), []any{}
	for _, name := range []string{"f", "g", "h"}[:1+g.IntN(3)] {
		fields = append(fields, g.field(name, depth-1))
	}
	r["fields"] = fields
	return r
}

func (g *generator) field(name string, depth int) object {
	f := object{"name": name, "type": g.anyType(depth)}
	if _, isUnion := f["type"].([]any); isUnion && g.IntN(2) == 0 {
		f["default"] = nil
	} else if f["type"] == "int" || f["type"] == "double" {
		f["default"] = 1
	}
	return f
}

func (g *generator) anyType(depth int) any {
	if g.IntN(4) > 0 {
		return g.branch(depth)
	}
	union := []any{"null"}
	for range 1 + g.IntN(3) {
		known := len(g.names)
		b := g.branch(depth)
		if slices.ContainsFunc(union, func(other any) bool { return nameOf(other) == nameOf(b) }) {
			g.names = g.names[:known]
		} else {
			union = append(union, b)
		}
	}
	return union
}

func nameOf(t any) string {
	o, ok := t.(object)
	switch {
	case !ok:
		return t.(string)
	case o["namespace"] != nil:
		return fmt.Sprint(o["namespace"], ".", o["name"])
	case o["name"] != nil:
		return o["name"].(string)
	}
	return o["type"].(string)
}

func (g *generator) branch(depth int) any {
	switch n := g.IntN(12); {
	case n < 2 && depth > 0:
		return g.record(depth)
	case n == 2 && depth > 0:
		return object{"type": "array", "items": g.anyType(depth - 1)}
	case n == 3 && depth > 0:
		return object{"type": "map", "values": g.anyType(depth - 1)}
	case n == 4:
		e := g.named("enum")
		e["symbols"] = []any{"X", "Y", "Z"}[:1+g.IntN(3)]
		return e
	case n == 5:
		f := g.named("fixed")
		f["size"] = 1 + g.IntN(2)
		return f
	case n == 6:
		return pick(g, g.names...)
	case n == 7:
		return object{"type": "bytes", "logicalType": "decimal", "precision": 4 + g.IntN(9), "scale": 2}
	}
	return pick(g, primitives...)
}

// attributes are values that changes set, valid and invalid. A decimal keeps its scale, which is where the registry differs.
var attributes = map[string][]any{
	"default": {
		nil, true, 1, 1 << 40, 1.5, json.Number("1.0"), "X", "W", "", "NaN", "1.5f", "€", []any{}, []any{1}, object{}, object{"f": 1},
	},
	"aliases": {
		[]any{}, []any{"f"}, []any{"g", "h"}, []any{"old"}, []any{"A"}, []any{"B", "C"}, []any{"a.A", "b.c.B"}, []any{"x-y"}, "f", nil,
	},
	"name":        {"f", "g", "new", "A", "B", "a.A", "b.c.A", "d.New", "é", "x-y", "1", "", "int", nil},
	"namespace":   {"a", "b.c", "", "d", "shop-eu", "a..b", nil, 1},
	"symbols":     {[]any{"X"}, []any{"Z", "Y", "X", "W"}, []any{}, []any{"X", "X"}, []any{"x-y"}, "X"},
	"size":        {0, 1, 2, -1, "2", 1.5},
	"order":       {"ascending", "DESCENDING", "ignore", "up", nil},
	"doc":         {"text", nil, 1},
	"logicalType": {"date", "uuid", "timestamp-millis", "duration", "big-decimal", "own", 1},
	"precision":   {1, 0, -1, 38, 100_000, "10", nil},
	"own":         {1, "text", object{"type": "record"}},
}

// change changes one place in a list that holds a schema.
func (g *generator) change(root []any) {
	var changes []func()
	var visit func(v any, set func(any))
	setAttribute := func(o object) {
		key := pick(g, append(slices.Sorted(maps.Keys(attributes)), "default", "default", "aliases", "name")...)
		if g.IntN(8) == 0 {
			delete(o, key)
		} else {
			o[key] = pick(g, attributes[key]...)
		}
	}
	visit = func(v any, set func(any)) {
		changes = append(changes, func() {
			set(pick[any](g, g.anyType(1), pick(g, primitives...), []any{"null", v}, object{"type": v}))
		})
		switch v := v.(type) {
		case []any:
			changes = append(changes, func() { set(append(v, g.branch(1))) }, func() { set(v[min(1, len(v)):]) })
			for i := range v {
				visit(v[i], func(to any) { v[i] = to })
			}
		case object:
			changes = append(changes, func() { setAttribute(v) }, func() { setAttribute(v) })
			for _, key := range []string{"items", "values"} {
				if v[key] != nil {
					visit(v[key], func(to any) { v[key] = to })
				}
			}
			fields, _ := v["fields"].([]any)
			for i, f := range fields {
				changes = append(changes, func() { setAttribute(f.(object)) }, func() {
					v["fields"] = pick(g, append(slices.Clone(fields), g.field("new", 1)), slices.Delete(slices.Clone(fields), i, i+1))
				})
				visit(f.(object)["type"], func(to any) { f.(object)["type"] = to })
			}
		}
	}
	visit(root[0], func(to any) { root[0] = to })
	pick(g, changes...)()
}
