// Package jsonschema checks JSON Schemas for the schema registry, of the drafts 4 to 2020-12.
//
// Problems (fits.go) decides whether every value that one schema accepts is accepted by another. It must not report values that
// don't exist, so it follows the rules of both schemas as far as a comparison can, and says so where it can't. It must not fetch
// anything: references lead to the schema itself, or to those that come with it. No pair of schemas is compared in more than
// maxSteps steps. The library has no limits, so memory.go and visits.go estimate its work before it begins.
package jsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// Language implements schema.Language.
type Language struct{}

type parsed struct{ root *jsonschema.Schema }

// place is where a schema is that does not say so itself. The domain does not exist, and nothing is ever asked of it.
const place = "http://registry.invalid/schema.json"

// Parse implements schema.Language. A schema without $schema is of draft 7, as in other registries.
func (Language) Parse(text string, all []schema.Dependency, m *schema.Meter) (schema.Schema, error) {
	docs := &documents{all: all, meter: m}
	doc, err := docs.decode(text)
	if err != nil {
		return nil, err
	}
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	c.UseLoader(docs)
	patterns := newPatternCompiler(m)
	c.UseRegexpEngine(patterns.compile)
	if err := c.AddResource(place, doc); err != nil {
		return nil, err
	}
	root, err := c.Compile(place)
	if err := cmp.Or(patterns.err, docs.err, err); err != nil {
		return nil, shorten(err)
	}
	*patterns = patternCompiler{}
	m.Release(docs.temporary)
	return parsed{root}, nil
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
	all   []schema.Dependency
	meter *schema.Meter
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
		return nil, fmt.Errorf("a JSON Schema is JSON: %w", err)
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

// Load implements jsonschema.URLLoader. The name of a reference is what $ref says, relative or not.
func (d *documents) Load(url string) (doc any, err error) {
	for _, used := range d.all {
		if url == used.Name || strings.HasSuffix(url, "/"+strings.TrimLeft(used.Name, "./")) {
			if doc, err = d.decode(used.Text); err != nil {
				d.err = fmt.Errorf("the reference %.200s: %w", used.Name, err) // the compiler does not wrap it
			}
			return doc, err
		}
	}
	return nil, fmt.Errorf("$ref leads to %s: register that schema, and add it to the references, as nothing is fetched", url)
}

// Store implements schema.Language. It removes the whitespace between the parts of the schema, and nothing else.
func (Language) Store(text string, m *schema.Meter) (string, error) {
	if err := m.Charge(schema.ShapeOf(text).Decoded()); err != nil {
		return "", err
	}
	var out strings.Builder
	var raw json.RawMessage
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return "", fmt.Errorf("a JSON Schema is JSON: %w", err)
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
		return "", fmt.Errorf("a JSON Schema is JSON: %w", err)
	}
	if loose {
		sortSets(v, 0)
	}
	out, err := json.Marshal(v) // sorts the keys of objects
	return string(out), err
}

// Names implements schema.Language: it returns the title.
func (Language) Names(text string, _ *schema.Meter) []string {
	var o struct{ Title string }
	if json.Unmarshal([]byte(text), &o) != nil || o.Title == "" {
		return nil
	}
	return []string{o.Title}
}
