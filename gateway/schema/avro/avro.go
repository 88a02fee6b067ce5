// Package avro checks Avro schemas for the schema registry, and converts their values.
//
// Avro's Java library decides which schemas are valid (parse.go, defaults.go) and compatible (compatible.go), since Confluent's registry
// and serializers use it. test/interop compares the two. Values are converted here (decode.go, encode*.go). The Go client's
// serializer uses a Go library, which gets a schema without the parts that it would reject (write.go). That library has no limit on
// memory, so memory.go and defaults.go estimate its work before it begins. The package must not resolve anything from outside.
package avro

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/gateway/schema"
)

// Language implements schema.Language, schema.Lenient and schema.Meaningful.
type Language struct{}

// graph is a schema with its references.
type graph struct {
	root *node
	// used are the schemas of the references, and records the records in all schemas.
	used, records []*node
	// inherited is how many of the records are from references.
	inherited int
	// shapes are those of the texts of used, and then of root.
	shapes []schema.Shape
}

// read parses a schema. Its references are stored schemas, so they are always read leniently.
func read(text string, all []schema.Dependency, lenient bool, m *schema.Meter) (*graph, error) {
	g, p := &graph{used: make([]*node, len(all))}, &parser{lenient: true, types: map[string]*node{}}
	parse := func(to **node, text string) error {
		v, shape, err := decode(text, m)
		if err != nil {
			return err
		}
		g.shapes = append(g.shapes, shape)
		if err := m.Charge(shape.Decoded() + namesCost(v)); err != nil { // nodes take less than the decoded text
			return err
		}
		return p.parse(to, v, "")
	}
	for i, d := range all {
		if err := parse(&g.used[i], d.Text); err != nil {
			return nil, fmt.Errorf("the reference %.200q: %w", d.Name, err)
		}
	}
	if err := p.finish(); err != nil {
		return nil, fmt.Errorf("a reference: %w", err)
	}
	p.lenient, g.inherited = lenient, len(p.records)
	if err := parse(&g.root, text); err != nil {
		return nil, err
	}
	g.records = p.records
	return g, p.finish()
}

// separateAnnotatedTypes gives each field that names a logical type its own copy of a fixed, since other fields may use the same fixed
// with another meaning. No other named type can have a logical type.
func (g *graph) separateAnnotatedTypes() {
	for _, r := range g.records {
		for i := range r.parts {
			f := &r.parts[i]
			if to := f.annotatedSlot(); (*to).kind == "fixed" && f.attributes["logicalType"] != nil {
				own := **to
				*to = &own
			}
		}
	}
}

type parsed struct {
	*graph
	// references and text are the schema for the library.
	references []string
	text       string
}

// Parse implements schema.Language.
func (Language) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return parseSchema(text, all, false, m)
}

// ParseStored implements schema.Lenient. It accepts any names, and defaults, aliases and orders that are invalid.
func (Language) ParseStored(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return parseSchema(text, all, true, m)
}

func parseSchema(text string, all []schema.Dependency, lenient bool, m *schema.Meter) (schema.Schema, error) {
	before := m.Used()
	g, err := read(text, all, lenient, m)
	if err != nil {
		return nil, err
	}
	g.separateAnnotatedTypes()
	d := &defaults{known: map[*part]filling{}}
	if err := d.countAll(g.records[:g.inherited], true); err != nil {
		return nil, err
	}
	if err := d.countAll(g.records[g.inherited:], lenient); err != nil {
		return nil, err
	}
	s := &parsed{graph: g}
	if err := s.writeForLibrary(libraryWriter(g.records, d), m); err != nil {
		return nil, err
	}
	m.Release((m.Used() - before) / 3)
	if err := m.Charge(d.kept); err != nil {
		return nil, err
	}
	return s, nil
}

// writeForLibrary sets references and text, and charges for what the library makes of them.
func (s *parsed) writeForLibrary(w *writer, m *schema.Meter) error {
	sizes := 0
	for i, n := range append(slices.Clip(s.used), s.root) {
		isReference, cost := i < len(s.used), parserCost(s.shapes[i])
		if err := m.Charge(max(0, cost-s.shapes[i].Decoded())); err != nil { // read has charged the rest
			return err
		}
		text, v, err := w.marshal(n, m)
		if err != nil {
			return err
		}
		copied, size, depth := copies(v)
		if isReference { // the library inserts it into the schema, and parses that again
			s.references, sizes, cost = append(s.references, text), sizes+size, cost+2*copied+namesCost(v)
		} else {
			s.text, cost = text, copied+depth*sizes
		}
		if err := m.Charge(cost); err != nil {
			return err
		}
	}
	return nil
}

// Problems implements schema.Schema. It returns the first problem.
func (s *parsed) Problems(writer schema.Schema, m *schema.Meter) ([]string, error) {
	c := comparison{meter: m, known: map[[2]*node]*problem{}, branches: map[*node]map[branchKey][]*node{}}
	if p := c.reads(s.root, writer.(*parsed).root); p != nil && c.err == nil {
		return []string{p.String()}, nil
	}
	return nil, c.err
}

// Resolved implements schema.Resolved.
func (g *graph) Resolved(m *schema.Meter) (string, error) {
	for _, shape := range g.shapes {
		if err := m.Charge(shape.Decoded()); err != nil {
			return "", err
		}
	}
	text, _, err := completeWriter().marshal(g.root, m)
	return text, err
}

// Meaning implements schema.Meaningful. Classes that are generated from a schema carry it as Java prints it, with the types of its
// references written out.
func (Language) Meaning(text string, all []schema.Dependency, m *schema.Meter) (string, error) {
	g, err := read(text, all, true, m)
	if err != nil {
		return "", err
	}
	return g.Resolved(m)
}
