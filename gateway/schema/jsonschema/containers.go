package jsonschema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// none accepts no value.
var none = &jsonschema.Schema{Bool: new(bool)}

// schemaOf returns what a keyword with a boolean or a schema accepts. A keyword that is missing accepts everything.
func schemaOf(v any) *jsonschema.Schema {
	switch v := v.(type) {
	case bool:
		if !v {
			return none
		}
	case *jsonschema.Schema:
		if v != nil {
			return v
		}
	}
	return anything
}

func (c *comparison) compareObjects(r, w *jsonschema.Schema, path string) []string {
	if !typesOf(w)["object"] {
		return nil
	}
	found := slices.Concat(least(r.MinProperties, w.MinProperties, path, "minProperties"),
		most(r.MaxProperties, w.MaxProperties, path, "maxProperties"), c.compareRequired(r, w, path))
	own := len(r.Properties) + len(w.Properties) // the weights have them
	if r, w = c.withEvaluated(r), c.withEvaluated(w); !c.charge(len(r.Properties)+len(w.Properties)-own, 0) {
		return nil
	}
	names := slices.Sorted(maps.Keys(r.Properties))
	for name := range w.Properties {
		if r.Properties[name] == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		found = append(found, c.compareProperty(r, w, path, name)...)
	}
	if c.steps += len(r.PatternProperties) * len(w.PatternProperties); c.steps > maxSteps {
		return nil
	}
	found = append(found, c.comparePatterns(r, w, path)...)
	if rest := c.fits(others(r), others(w), at(path, "additionalProperties")); len(rest) > 0 {
		found = append(found, path+": properties that the schema does not list were accepted")
	}
	if r.PropertyNames != nil {
		found = append(found, c.fits(r.PropertyNames, or(w.PropertyNames), at(path, "propertyNames"))...)
	}
	return found
}

// comparePatterns compares patternProperties. Whether different patterns match the same names is not known, so the names of a
// pattern that was removed count as unlisted only if no pattern is new.
func (c *comparison) comparePatterns(r, w *jsonschema.Schema, path string) []string {
	var found []string
	path, added := at(path, "patternProperties"), false
	for p, s := range r.PatternProperties {
		before := patterned(w, p)
		added = added || before == nil
		found = append(found, c.fits(s, cmp.Or(before, others(w)), path)...)
	}
	for p, s := range w.PatternProperties {
		if !added && patterned(r, p) == nil && len(c.fits(others(r), s, path)) > 0 {
			found = append(found, fmt.Sprintf("%s: the pattern %.60q was removed, and its properties are not accepted as others", path, p))
		}
	}
	return found
}

// compareProperty compares what two schemas accept as the value of a property.
func (c *comparison) compareProperty(r, w *jsonschema.Schema, path, name string) []string {
	writes := c.property(w, name)
	for _, read := range c.property(r, name) {
		fits := func(write *jsonschema.Schema) []string { return c.fits(read, write, at(path, "properties/"+name)) }
		switch {
		case slices.ContainsFunc(writes, func(write *jsonschema.Schema) bool { return len(fits(write)) == 0 }):
		case read == none:
			return []string{fmt.Sprintf("%s: the property %.200q was removed, and others are not accepted", path, name)}
		case w.Properties[name] == nil && writes[0] == anything:
			return []string{fmt.Sprintf("%s: the property %.200q is new, and any value could have been there, as the object was open",
				path, name)}
		default:
			return fits(writes[0])
		}
	}
	return nil
}

// property returns the schemas that all apply to the value of a property. There is at least one.
func (c *comparison) property(s *jsonschema.Schema, name string) []*jsonschema.Schema {
	var all []*jsonschema.Schema
	if p := s.Properties[name]; p != nil {
		all = append(all, p)
	}
	for p, value := range s.PatternProperties {
		if !c.charge(pairSteps, 0) {
			break
		}
		if c.matches(p, name) {
			all = append(all, value)
		}
	}
	if all == nil {
		return []*jsonschema.Schema{others(s)}
	}
	return all
}

// others returns what a schema accepts as the value of properties that it does not list.
func others(s *jsonschema.Schema) *jsonschema.Schema {
	if s.AdditionalProperties == nil && s.UnevaluatedProperties != nil {
		return boolean(s.UnevaluatedProperties)
	}
	return boolean(schemaOf(s.AdditionalProperties))
}

// boolean returns the one value that stands for the schema true or false.
func boolean(s *jsonschema.Schema) *jsonschema.Schema {
	switch {
	case accepts(s, true):
		return anything
	case accepts(s, false):
		return none
	}
	return s
}

// patterned returns what a schema has under the same pattern, or nil.
func patterned(s *jsonschema.Schema, pattern jsonschema.Regexp) *jsonschema.Schema {
	for p, value := range s.PatternProperties {
		if p.String() == pattern.String() {
			return value
		}
	}
	return nil
}

// compareRequired finds properties that had not to be there. One with a default may be missing.
func (c *comparison) compareRequired(r, w *jsonschema.Schema, path string) []string {
	var found []string
	required := map[string]bool{}
	for _, name := range w.Required {
		required[name] = true
	}
	for _, name := range r.Required {
		if p := r.Properties[name]; !required[name] && (p == nil || p.Default == nil) {
			found = append(found, fmt.Sprintf("%s: the property %.200q is required, and was not", path, name))
		}
	}
	reads, readSchemas := dependencies(r)
	writes, writeSchemas := dependencies(w)
	for name, needed := range reads {
		if c.steps += len(needed) * len(writes[name]); c.steps > maxSteps {
			return nil
		}
		for _, n := range needed {
			if !slices.Contains(writes[name], n) && !required[n] {
				found = append(found, fmt.Sprintf("%s: the property %.200q is required beside %.200q, and was not", path, n, name))
			}
		}
	}
	for name, s := range readSchemas {
		found = append(found, c.fits(s, or(writeSchemas[name]), at(path, "dependencies/"+name))...)
	}
	return found
}

// dependencies returns the properties and the schemas that properties require, in the keywords of any draft.
func dependencies(s *jsonschema.Schema) (map[string][]string, map[string]*jsonschema.Schema) {
	if len(s.Dependencies) == 0 {
		return s.DependentRequired, s.DependentSchemas
	}
	names, schemas := map[string][]string{}, map[string]*jsonschema.Schema{}
	maps.Copy(names, s.DependentRequired)
	maps.Copy(schemas, s.DependentSchemas)
	for name, needed := range s.Dependencies {
		if list, ok := needed.([]string); ok {
			names[name] = slices.Concat(names[name], list)
		} else {
			schemas[name] = schemaOf(needed)
		}
	}
	return names, schemas
}

func (c *comparison) compareArrays(r, w *jsonschema.Schema, path string) []string {
	if !typesOf(w)["array"] {
		return nil
	}
	found := slices.Concat(least(r.MinItems, w.MinItems, path, "minItems"), most(r.MaxItems, w.MaxItems, path, "maxItems"))
	if r.UniqueItems && !w.UniqueItems {
		found = append(found, path+": arrays with equal items were accepted")
	}
	if r.Contains != nil {
		found = append(found, c.compareContains(r, w, path)...)
	}
	own := len(r.PrefixItems) + len(w.PrefixItems)
	r, w = c.withEvaluated(r), c.withEvaluated(w)
	c.charge(len(r.PrefixItems)+len(w.PrefixItems)-own, 0)
	reads, readsRest := items(r)
	writes, writesRest := items(w)
	for i := range max(len(reads), len(writes)) {
		read, write := readsRest, writesRest
		if i < len(reads) {
			read = reads[i]
		}
		if i < len(writes) {
			write = writes[i]
		}
		found = append(found, c.fits(read, write, at(path, fmt.Sprint("items/", i)))...)
	}
	return append(found, c.fits(readsRest, writesRest, at(path, "items"))...)
}

// compareContains compares how many items must and may match "contains".
func (c *comparison) compareContains(r, w *jsonschema.Schema, path string) []string {
	one := 1
	var fewest *int // of the writer's items that match the reader's schema
	largest := w.MaxItems
	if w.Contains != nil && len(c.fits(r.Contains, w.Contains, path)) == 0 {
		fewest = cmp.Or(w.MinContains, &one)
	}
	if r.MaxContains != nil && w.MaxContains != nil && (largest == nil || *w.MaxContains < *largest) &&
		len(c.fits(w.Contains, r.Contains, path)) == 0 {
		largest = w.MaxContains
	}
	if fewest == nil && r.MinContains == nil {
		return []string{path + ": arrays without an item that matches \"contains\" were accepted"}
	}
	return slices.Concat(least(cmp.Or(r.MinContains, &one), fewest, path, "minContains"), most(r.MaxContains, largest, path, "maxContains"))
}

// items returns what a schema accepts as the first items of an array, and as those after them.
func items(s *jsonschema.Schema) (first []*jsonschema.Schema, rest *jsonschema.Schema) {
	first, after := s.PrefixItems, s.Items
	if list, ok := s.Items.([]*jsonschema.Schema); ok {
		first, after = list, s.AdditionalItems
	}
	if after != nil {
		return first, schemaOf(after)
	}
	return first, cmp.Or(s.Items2020, s.UnevaluatedItems, anything)
}
