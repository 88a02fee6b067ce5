package jsonschema

import (
	"fmt"
	"maps"
	"reflect"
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
	for p, s := range r.PatternProperties {
		found = append(found, c.fits(s, patterned(w, p.String()), at(path, "patternProperties"))...)
	}
	if rest := c.fits(others(r), others(w), at(path, "additionalProperties")); len(rest) > 0 {
		found = append(found, path+": properties that the schema does not list were accepted")
	}
	if r.PropertyNames != nil {
		found = append(found, c.fits(r.PropertyNames, or(w.PropertyNames), at(path, "propertyNames"))...)
	}
	return found
}

// compareProperty compares what two schemas accept as the value of a property.
func (c *comparison) compareProperty(r, w *jsonschema.Schema, path, name string) []string {
	reads, writes := c.property(r, name), c.property(w, name)
	switch found := c.fits(reads, writes, at(path, "properties/"+name)); {
	case len(found) == 0:
		return nil
	case reads == none:
		return []string{fmt.Sprintf("%s: the property %.200q was removed, and others are not accepted", path, name)}
	case w.Properties[name] == nil && writes == anything:
		return []string{fmt.Sprintf("%s: the property %.200q is new, and any value could have been there, as the object was open",
			path, name)}
	default:
		return found
	}
}

// property returns what a schema accepts as the value of a property.
func (c *comparison) property(s *jsonschema.Schema, name string) *jsonschema.Schema {
	if p := s.Properties[name]; p != nil {
		return p
	}
	if c.steps += pairSteps*len(s.PatternProperties) + patternWork(s)*len(name)/(maxWork/maxSteps); c.steps > maxSteps {
		return anything
	}
	for p, value := range s.PatternProperties {
		if p.MatchString(name) {
			return value
		}
	}
	return others(s)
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

// patterned returns what a schema accepts for the properties that match a pattern.
func patterned(s *jsonschema.Schema, pattern string) *jsonschema.Schema {
	for p, value := range s.PatternProperties {
		if p.String() == pattern {
			return value
		}
	}
	return others(s)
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
	for name, needed := range r.DependentRequired {
		if c.steps += len(needed) * len(w.DependentRequired[name]); c.steps > maxSteps {
			return nil
		}
		for _, n := range needed {
			if !slices.Contains(w.DependentRequired[name], n) && !required[n] {
				found = append(found, fmt.Sprintf("%s: the property %.200q is required beside %.200q, and was not", path, n, name))
			}
		}
	}
	for name, s := range r.DependentSchemas {
		found = append(found, c.fits(s, or(w.DependentSchemas[name]), at(path, "dependentSchemas/"+name))...)
	}
	for name, needed := range r.Dependencies {
		if s, ok := needed.(*jsonschema.Schema); ok {
			found = append(found, c.fits(s, schemaOf(w.Dependencies[name]), at(path, "dependencies/"+name))...)
		} else if !reflect.DeepEqual(needed, w.Dependencies[name]) {
			found = append(found, fmt.Sprintf("%s: what is required beside the property %.200q has changed", path, name))
		}
	}
	return found
}

func (c *comparison) compareArrays(r, w *jsonschema.Schema, path string) []string {
	if !typesOf(w)["array"] {
		return nil
	}
	found := slices.Concat(least(r.MinItems, w.MinItems, path, "minItems"), most(r.MaxItems, w.MaxItems, path, "maxItems"))
	if r.UniqueItems && !w.UniqueItems {
		found = append(found, path+": arrays with equal items were accepted")
	}
	if r.Contains != nil && (w.Contains == nil || len(c.fits(r.Contains, w.Contains, path)) > 0) {
		found = append(found, path+": arrays without an item that matches \"contains\" were accepted")
	}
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

// items returns what a schema accepts as the first items of an array, and as those after them.
func items(s *jsonschema.Schema) (first []*jsonschema.Schema, rest *jsonschema.Schema) {
	switch {
	case s.PrefixItems != nil || s.Items2020 != nil:
		return s.PrefixItems, or(s.Items2020)
	case s.Items == nil && s.UnevaluatedItems != nil:
		return nil, s.UnevaluatedItems
	}
	if list, ok := s.Items.([]*jsonschema.Schema); ok {
		return list, schemaOf(s.AdditionalItems)
	}
	return nil, schemaOf(s.Items)
}
