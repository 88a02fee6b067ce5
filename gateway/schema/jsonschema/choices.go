package jsonschema

import (
	"regexp"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// explainedLevels is how many references and nested alternatives an explanation follows. They may form a cycle.
const explainedLevels = 8

// explainChoice says why none of the reader's options accepts the writer's values. It returns the problems of the option that has most
// likely replaced the writer's alternative, or nothing if no option has its type.
func (c *comparison) explainChoice(options []*jsonschema.Schema, w *jsonschema.Schema, path string) []string {
	w = c.rejectedAlternative(options, w, path)
	var closest []string
	for _, r := range options {
		found := c.fits(r, w, path)
		switch {
		case len(compareTypes(target(r), target(w), path)) > 0:
		case r.Ref != nil && w.Ref != nil && r.Ref.Location == w.Ref.Location:
			return found
		case closest == nil || distance(found) < distance(closest):
			closest = found
		}
	}
	return closest
}

// rejectedAlternative returns the first of the writer's alternatives that fits no option, or the writer if it has none.
func (c *comparison) rejectedAlternative(options []*jsonschema.Schema, w *jsonschema.Schema, path string) *jsonschema.Schema {
	for range explainedLevels {
		all := slices.Concat(c.alternatives(target(w))...)
		i := slices.IndexFunc(all, func(o *jsonschema.Schema) bool { return !c.fitsOne(options, o, path) })
		if i < 0 {
			break
		}
		w = all[i]
	}
	return w
}

// target returns the schema that a reference without a type of its own leads to.
func target(s *jsonschema.Schema) *jsonschema.Schema {
	for i := 0; i < explainedLevels && s.Ref != nil && s.Types == nil; i++ {
		s = s.Ref
	}
	return s
}

// distance measures how much an option differs from the writer's alternative. A constant usually tells the alternatives apart, so an
// option that rejects one is further away than any other.
func distance(problems []string) int {
	if slices.ContainsFunc(problems, rejectsValue.MatchString) {
		return maxProblems + len(problems)
	}
	return len(problems)
}

// rejectsValue matches a problem of compareValues.
var rejectsValue = regexp.MustCompile(`: the value .* was accepted$`)
