package jsonschema

import (
	"maps"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// unevaluatedProperties and unevaluatedItems apply only to what no other part of a schema declares, such as one in allOf. So a schema
// with these keywords is compared as one that declares all that itself.

// evaluator is a schema that another applies to the value itself. It is certain if each value must match it.
type evaluator struct {
	*jsonschema.Schema
	certain bool
}

// evaluators returns those of a schema, also indirect ones.
func (c *comparison) evaluators(s *jsonschema.Schema) []evaluator {
	all, seen := []evaluator{{s, true}}, map[evaluator]bool{{s, true}: true}
	add := func(list []*jsonschema.Schema, certain bool) {
		for _, part := range list {
			if e := (evaluator{part, certain}); part != nil && !seen[e] && c.charge(1+c.weight(part), 100+1000*c.weight(part)) {
				all, seen[e] = append(all, e), true
			}
		}
		c.charge(len(list), 0)
	}
	for i := 0; i < len(all); i++ {
		add(parts(all[i].Schema), all[i].certain)
		add(appendConditional(nil, all[i].Schema), false)
	}
	return all[1:]
}

// withEvaluated returns a schema with the properties and items that its evaluators declare.
func (c *comparison) withEvaluated(s *jsonschema.Schema) *jsonschema.Schema {
	if s.UnevaluatedProperties == nil && s.UnevaluatedItems == nil {
		return s
	}
	if known := c.evaluated[s]; known != nil {
		return known
	}
	whole, all := *s, c.evaluators(s)
	c.charge(pairSteps, 1000+100*c.weight(s))
	if s.UnevaluatedProperties != nil && s.AdditionalProperties == nil {
		c.addProperties(&whole, all)
	}
	if first, _ := items(s); s.UnevaluatedItems != nil && !hasRest(s) {
		whole.Items, whole.PrefixItems = nil, first[:len(first):len(first)]
		addItems(&whole, all)
	}
	c.evaluated[s] = &whole
	return &whole
}

func (c *comparison) addProperties(s *jsonschema.Schema, all []evaluator) {
	names, patterns := map[string]*jsonschema.Schema{}, map[jsonschema.Regexp]*jsonschema.Schema{}
	for _, e := range all {
		if others(e.Schema) != none && (e.AdditionalProperties != nil || e.UnevaluatedProperties != nil) {
			s.UnevaluatedProperties = nil
		}
		for name, p := range e.Properties {
			names[name] = e.narrow(names[name], p)
		}
		for pattern, p := range e.PatternProperties {
			if c.charge(1, 1000) {
				patterns[pattern] = e.narrow(patterns[pattern], p)
			}
		}
	}
	maps.Copy(names, s.Properties)
	maps.Copy(patterns, s.PatternProperties)
	s.Properties, s.PatternProperties = names, patterns
}

func addItems(s *jsonschema.Schema, all []evaluator) {
	own := len(s.PrefixItems)
	for _, e := range all {
		first, rest := items(e.Schema)
		if !accepts(rest, false) && (hasRest(e.Schema) || e.UnevaluatedItems != nil) {
			s.UnevaluatedItems = nil
		}
		for i := own; i < len(first); i++ {
			if i == len(s.PrefixItems) {
				s.PrefixItems = append(s.PrefixItems, nil)
			}
			s.PrefixItems[i] = e.narrow(s.PrefixItems[i], first[i])
		}
	}
}

// hasRest reports whether a schema has a keyword for all items after the first ones, other than unevaluatedItems.
func hasRest(s *jsonschema.Schema) bool {
	_, isSchema := s.Items.(*jsonschema.Schema)
	return isSchema || s.Items2020 != nil || s.AdditionalItems != nil
}

// narrow returns what is known of a property or an item, which may be nil so far, once an evaluator has declared it.
func (e evaluator) narrow(known, declared *jsonschema.Schema) *jsonschema.Schema {
	switch {
	case !e.certain:
		return or(known)
	case known == nil || known == anything:
		return declared
	}
	return &jsonschema.Schema{AllOf: []*jsonschema.Schema{known, declared}}
}
