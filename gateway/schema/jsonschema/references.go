package jsonschema

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// place is where a schema is that does not say so itself. The domain does not exist, and nothing is ever asked of it. The directories
// keep "../a.json" and "a.json" apart, and no reference has the name of the file.
const (
	directory = "http://registry.invalid/_/_/_/_/"
	place     = directory + "_"
)

// references finds the schema that an address means. The name of a reference is what a $ref says, or the same address relative to
// the root schema.
type references struct {
	byName    map[string]*schema.Dependency
	byAddress map[string]*schema.Dependency
	// definitions has the names that pointers use below $defs.
	definitions map[string]bool
	// taken has the names to which a $ref is known to lead.
	taken map[string]bool
}

func newReferences(all []schema.Dependency) *references {
	r := &references{byName: map[string]*schema.Dependency{}, byAddress: map[string]*schema.Dependency{}, definitions: map[string]bool{},
		taken: map[string]bool{}}
	for i := range all {
		r.byName[plainName(all[i].Name)] = &all[i]
	}
	return r
}

func plainName(ref string) string {
	name, _, _ := strings.Cut(ref, "#")
	return strings.TrimPrefix(name, "./")
}

// resolve returns the address of a reference without its fragment, or base if it is invalid, which the compiler reports.
func resolve(base *url.URL, ref string) *url.URL {
	name, _, _ := strings.Cut(ref, "#")
	relative, err := url.Parse(name)
	if err != nil || name == "" {
		return base
	}
	return base.ResolveReference(relative)
}

// scope is the draft of a subschema, as $schema names it, and the address to which its references are relative.
type scope struct {
	draft string
	base  *url.URL
}

// enter returns the scope of a subschema. Before draft 2019-09, an id beside $ref has no effect.
func (outer scope) enter(s map[string]any) scope {
	inner, key := outer, "$id"
	if draft, _ := s["$schema"].(string); drafts.MatchString(draft) {
		inner.draft = draft
	}
	if strings.Contains(inner.draft, "draft-04") {
		key = "id"
	}
	id, _ := s[key].(string)
	if s["$ref"] == nil || strings.Contains(inner.draft, "draft/") {
		inner.base = resolve(outer.base, id)
	}
	return inner
}

// addRoot notes the addresses that the names have for the root schema. They take precedence.
func (r *references) addRoot(root map[string]any, address *url.URL) {
	if base := (scope{base: address}).enter(root).base; base.Opaque == "" {
		address = base
	}
	for name, used := range r.byName {
		key := resolve(address, name).String()
		if other := r.byAddress[key]; other == nil || used.Name < other.Name { // the same for any order of the map
			r.byAddress[key] = used
		}
	}
}

// add notes where the $ref of a schema leads.
func (r *references) add(s map[string]any, base *url.URL, inRoot bool) {
	ref, _ := s["$ref"].(string)
	if _, name, found := strings.Cut(ref, "#/$defs/"); found {
		r.definitions[name] = true
	}
	used := r.byName[plainName(ref)]
	if used == nil || plainName(ref) == "" {
		return
	}
	if inRoot { // other documents are loaded in any order, on which the verdict must not depend
		r.taken[plainName(ref)] = true
	}
	if base.Opaque != "" { // the compiler takes every relative reference below a URN for the schema itself
		base, _ = url.Parse(place) // a constant
		_, fragment, _ := strings.Cut(ref, "#")
		s["$ref"] = resolve(base, ref).String() + "#" + fragment
	}
	if address := resolve(base, ref).String(); r.byAddress[address] == nil {
		r.byAddress[address] = used
	}
}

// bridge lets pointers into $defs find what a document has below definitions, as they do in Confluent's registry.
func (r *references) bridge(root map[string]any) {
	old, _ := root["definitions"].(map[string]any)
	for name := range old {
		if r.definitions[name] && root["$defs"] == nil {
			root["$defs"] = map[string]any{}
		}
		if defs, ok := root["$defs"].(map[string]any); ok && r.definitions[name] && defs[name] == nil {
			defs[name] = map[string]any{"$ref": "#/definitions/" + name}
		}
	}
}

// find returns the reference with an address. The last resort is the longest name that the address ends with. In a new schema that
// must be unambiguous, or a forgotten reference would silently be replaced by another one.
func (r *references) find(address string, stored bool) (*schema.Dependency, error) {
	found := r.byAddress[address]
	if found != nil {
		return found, nil
	}
	longest, matches := "", 0
	for name := range r.byName {
		if strings.HasSuffix(address, "/"+strings.TrimLeft(name, "./")) {
			matches++
			if len(name) > len(longest) {
				longest = name
			}
		}
	}
	if longest == "" || !stored && (matches > 1 || r.taken[longest]) {
		return nil, fmt.Errorf("$ref leads to %s: register that schema, and add it to the references under the name that $ref has, as "+
			"nothing is fetched", strings.TrimPrefix(address, directory))
	}
	r.taken[longest] = true
	return r.byName[longest], nil
}

// walk calls visit for each subschema of a document, outer ones first, with the address to which its references are relative.
func walk(v any, in scope, visit func(map[string]any, *url.URL)) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			walk(item, in, visit)
		}
	case map[string]any:
		in = in.enter(v)
		visit(v, in.base)
		for key, value := range v {
			switch key {
			case "const", "enum", "default", "examples":
			case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
				named, _ := value.(map[string]any)
				for _, s := range named {
					walk(s, in, visit)
				}
			default:
				walk(value, in, visit)
			}
		}
	}
}
