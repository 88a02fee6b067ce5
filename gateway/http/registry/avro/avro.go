// Package avro checks Avro schemas for the schema registry.
//
// It must not resolve anything from outside. Schemas nest a limited number of levels, and a type is compared once with each
// other type, however often it is used. The library has no limit on memory, so memory.go, defaults.go and pairs.go estimate its work
// before it begins.
package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// Language implements schema.Language.
type Language struct{}

type parsed struct {
	*avro.Schema
	root func() (*node, error)
	// defaults is the most that an empty record can stand for.
	defaults amount
}

// names accepts the names that Java accepts, since most registered schemas come from there.
var names = avro.WithLaxNames(avro.JavaNaming)

// Parse implements schema.Language.
func (Language) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	before := m.Used()
	used, defaults, err := survey(text, all, m)
	if err != nil {
		return nil, err
	}
	var known avro.SchemaCache
	var schemas []*avro.Schema
	if len(used) > 0 {
		s, err := known.Parse(bundle(used), names)
		if err != nil {
			return nil, fmt.Errorf("a reference: %w", err)
		}
		schemas = append(schemas, s)
	}
	s, err := known.Parse(text, names)
	if err != nil {
		return nil, err
	}
	m.Release((m.Used() - before - defaults.kept) * 2 / 5)
	return parsed{s, sync.OnceValues(func() (*node, error) { return rootOf(s, schemas) }), defaults.most}, nil
}

// survey charges for parsing a schema. It returns the texts of its references, without those that repeat a schema.
func survey(text string, all []schema.Dependency, m *schema.Meter) (used []string, d *defaults, err error) {
	d = newDefaults()
	seen, levels := map[string]bool{}, 0
	for i, one := range append([]schema.Dependency{{Text: text}}, all...) {
		v, err := decode(one.Text, m)
		if err != nil {
			return nil, nil, err
		}
		sorted, _ := json.Marshal(v) // it was decoded from JSON
		if seen[string(sorted)] {
			continue
		}
		seen[string(sorted)] = true
		copied, size, depth := copies(v)
		cost := parserCost(one.Text) + namesCost(v) + copied
		if i == 0 {
			levels = depth
		} else { // the parser inserts it into the schema, and parses that again
			used, cost = append(used, one.Text), 2*cost+levels*size
		}
		if err := m.Charge(cost); err != nil {
			return nil, nil, err
		}
		d.declare(plainType(v, ""))
	}
	if err := d.countAll(); err != nil {
		return nil, nil, err
	}
	return used, d, m.Charge(d.kept)
}

// bundle returns one schema that defines the types of many. Parsed one by one, each would get a copy of all that it refers to.
func bundle(texts []string) string {
	var b strings.Builder
	b.WriteString(`{"type":"record","name":"TroupeRegistryReferences__","fields":[{"name":"none","type":"null"}`)
	for i, text := range texts {
		fmt.Fprintf(&b, `,{"name":"reference%d","type":%s}`, i+1, text)
	}
	return b.String() + "]}"
}

// Problems implements schema.Schema.
func (s parsed) Problems(writer schema.Schema, m *schema.Meter) ([]string, error) {
	r, err := s.root()
	if err != nil {
		return nil, err
	}
	w, err := writer.(parsed).root()
	if err != nil {
		return nil, err
	}
	if err := (&pairs{m, map[[2]*node]bool{}}).visit(r, w, 0); err != nil {
		return nil, err
	}
	if err = avro.CheckCompatibility(writer.(parsed).Schema, s.Schema); err == nil {
		return nil, nil
	}
	if e := new(avro.CompatibilityError); errors.As(err, &e) {
		return []string{describe(e)}, nil
	}
	return []string{err.Error()}, nil
}

func describe(e *avro.CompatibilityError) string {
	switch {
	case e.ReaderType == "":
		return fmt.Sprintf("%.1000s: %s (written as %s)", e.Path, e.Detail, e.WriterType)
	case e.WriterType == "":
		return fmt.Sprintf("%.1000s: %s (read as %s)", e.Path, e.Detail, e.ReaderType)
	}
	return fmt.Sprintf("%.1000s: %s (written as %s, read as %s)", e.Path, e.Detail, e.WriterType, e.ReaderType)
}
