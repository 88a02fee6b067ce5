// Package jsonschema checks JSON Schemas for the schema registry, of the drafts 4 to 2020-12.
//
// Problems (fits.go) decides whether every value that one schema accepts is accepted by another. It must not report values that
// don't exist, so it follows the rules of both schemas as far as a comparison can, and says so where it can't. It must not fetch
// anything: references lead to the schema itself, or to those that come with it. No pair of schemas is compared in more than
// maxSteps steps. Patterns are matched by RE2 where it can, and else by backtrack.go. The library has no limits, so memory.go and
// visits.go estimate its work before it begins.
package jsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/schema"
)

// Language implements schema.Language.
type Language struct{}

type parsed struct {
	root    *jsonschema.Schema
	anchors anchors
	// backtracks is set if one of its patterns does.
	backtracks bool
}

// maxRepairs limits how often a schema is compiled again, after violations of the metaschema were removed from it or a reference.
const maxRepairs = 8

// Parse implements schema.Language. A schema without $schema is of draft 7, as in other registries.
func (Language) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return compile(text, all, false, m)
}

// ParseStored implements schema.Lenient. Invalid keywords are left out, and an invalid pattern fails only the values that it applies to.
func (Language) ParseStored(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	return compile(text, all, true, m)
}

func compile(text string, all []schema.Dependency, stored bool, m *schema.Meter) (schema.Schema, error) {
	docs := &documents{references: newReferences(all), stored: stored, meter: m, byAddress: map[string]any{}}
	doc, err := docs.load(place, text)
	if err != nil {
		return nil, err
	}
	patterns := newPatternCompiler(m, stored)
	for repairs := 0; ; repairs++ {
		c := jsonschema.NewCompiler()
		c.DefaultDraft(jsonschema.Draft7)
		c.UseLoader(docs)
		c.UseRegexpEngine(patterns.compile)
		if err := c.AddResource(place, doc); err != nil {
			return nil, err
		}
		root, err := c.Compile(place)
		if err = cmp.Or(patterns.err, docs.err, err); err == nil {
			s := parsed{root: root, anchors: findAnchors(c, docs.byAddress, root)}
			s.backtracks = patterns.backtracks
			*patterns = patternCompiler{}
			m.Release(docs.temporary)
			return s, nil
		}
		if repairs == maxRepairs || !docs.repair(err) {
			return nil, shorten(err)
		}
		if err := m.Charge(docs.temporary / (repairs + 1)); err != nil {
			return nil, err
		}
		docs.temporary += docs.temporary / (repairs + 1)
	}
}

// shorten keeps the first reason why a schema does not match the metaschema. There can be one for each of its values.
func shorten(err error) error {
	if e := new(jsonschema.SchemaValidationError); errors.As(err, &e) {
		return fmt.Errorf("it is not valid against the metaschema: %.500s", firstCause(e.Err))
	}
	return err
}

// documents decodes a schema and what it refers to, and charges for compiling them. The compiler loads a reference once for each
// address that leads to it.
type documents struct {
	references *references
	stored     bool
	byAddress  map[string]any
	meter      *schema.Meter
	// temporary is the part of the charges that the compiled schema does not keep.
	temporary  int
	subschemas int
	err        error // of the last Load
}

// decode reads a schema, and removes a $schema that names no draft, as its default is meant.
func (d *documents) decode(text string) (any, error) {
	if err := d.meter.Charge(schema.ShapeOf(text).Decoded()); err != nil {
		return nil, err
	}
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, notJSON(text, err)
	}
	if effort(doc, 0, 0) > maxEffort {
		return nil, fmt.Errorf("the schema is too large: it may have %d objects, %d levels, lists of 7000 items, references of %d bytes",
			maxEffort/objectEffort, maxDepth, maxReferenceBytes)
	}
	var numbers longNumbers
	if err := numbers.add(doc); err != nil {
		return nil, err
	}
	if err := d.charge(doc, int(numbers.digits)); err != nil {
		return nil, err
	}
	if o, ok := doc.(map[string]any); ok {
		if draft, _ := o["$schema"].(string); !drafts.MatchString(draft) {
			delete(o, "$schema")
		}
	}
	return doc, nil
}

const (
	// maxEffort bounds the time that the compiler takes. It compares each item of a list with the others, and each object with
	// those before it.
	maxEffort    = 50_000_000
	objectEffort = 5000
	// maxDepth is how deep the JSON of a schema may nest.
	maxDepth = 200
	// maxReferenceBytes is the limit of $id and $ref, which the compiler repeats for each object below them.
	maxReferenceBytes = 2000
)

// effort returns a measure of the time and memory that the compiler takes, which is above maxEffort if a value nests too deep. path
// is the length of the keys that lead to the value, as the compiler keeps them for each object.
func effort(v any, depth, path int) int {
	if depth > maxDepth {
		return maxEffort + 1
	}
	n := 0
	switch v := v.(type) {
	case []any:
		n = len(v) * len(v)
		for _, item := range v {
			n += effort(item, depth+1, path)
		}
	case map[string]any:
		n = objectEffort + path
		for key, item := range v {
			if text, ok := item.(string); ok && len(text) > maxReferenceBytes && (key == "$id" || key == "id" || key == "$ref") {
				return maxEffort + 1
			}
			n += effort(item, depth+1, path+len(key))
		}
	}
	return n
}

var drafts = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]|draft/(2019-09|2020-12))/schema#?$`)

// Load implements jsonschema.URLLoader.
func (d *documents) Load(address string) (any, error) {
	if doc, ok := d.byAddress[address]; ok {
		return doc, nil
	}
	used, err := d.references.find(address, d.stored)
	if err != nil {
		d.err = err // the compiler does not wrap it
		return nil, err
	}
	doc, err := d.load(address, used.Text)
	if err != nil {
		d.err = fmt.Errorf("the reference %.200s: %w", used.Name, err)
	}
	return doc, err
}

// load decodes the document with an address, and prepares it for the compiler.
func (d *documents) load(address, text string) (any, error) {
	doc, err := d.decode(text)
	if err != nil {
		return nil, err
	}
	base, err := url.Parse(address)
	if root, ok := doc.(map[string]any); ok && err == nil {
		if address == place {
			if err := d.meter.Charge(len(d.references.byName) * addressBytes); err != nil {
				return nil, err
			}
			d.references.addRoot(root, base)
		}
		walk(root, scope{base: base}, func(s map[string]any, base *url.URL) {
			tidy(s)
			d.references.add(s, base, address == place)
		})
		d.references.bridge(root)
	}
	d.byAddress[address] = doc
	return doc, err
}

// addressBytes is the memory for the address of a reference.
const addressBytes = 4 * maxReferenceBytes

// repair reports whether an error of the compiler was about the metaschema, and its document could be repaired.
func (d *documents) repair(err error) bool {
	e := new(jsonschema.SchemaValidationError)
	if !errors.As(err, &e) {
		return false
	}
	address, pointer, _ := strings.Cut(e.URL, "#")
	return pointer == "" && repair(d.byAddress[address], e.Err, d.stored)
}

// Store implements schema.Language. It removes the whitespace between the parts of the schema, and nothing else.
func (Language) Store(text string, m *schema.Meter) (string, error) {
	if err := m.Charge(schema.ShapeOf(text).Decoded()); err != nil {
		return "", err
	}
	var out strings.Builder
	var raw json.RawMessage
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return "", notJSON(text, err)
	}
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	err := e.Encode(raw)
	return strings.TrimSpace(out.String()), err
}

// Identity implements schema.Language. The order of keys does not count, and if loose is set, nor does that of lists which
// are sets.
func (Language) Identity(text string, loose bool, m *schema.Meter) (string, error) {
	if err := m.Charge(2 * schema.ShapeOf(text).Decoded()); err != nil {
		return "", err
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return "", notJSON(text, err)
	}
	if loose {
		sortSets(v, 0)
	}
	out, err := json.Marshal(v) // sorts the keys of objects
	return string(out), err
}

func notJSON(text string, err error) error {
	return fmt.Errorf("a JSON Schema is JSON: %w", schema.WithPosition(text, err))
}

// Names implements schema.Language: it returns the title.
func (Language) Names(text string, _ *schema.Meter) []string {
	var o struct{ Title string }
	if json.Unmarshal([]byte(text), &o) != nil || o.Title == "" {
		return nil
	}
	return []string{o.Title}
}
