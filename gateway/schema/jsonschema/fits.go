package jsonschema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/schema"
)

const (
	// maxSteps bounds the work of a comparison. A pair of schemas takes pairSteps, and each item of their lists one.
	maxSteps  = 3_000_000
	pairSteps = 10
	// maxProblems bounds how many problems are reported.
	maxProblems = 20
	// maxPathBytes is the length at which paths in problems are cut. Two cycles of references make paths of any length.
	maxPathBytes = 500
)

// Problems implements schema.Schema.
func (s parsed) Problems(writer schema.Schema, m *schema.Meter) ([]string, error) {
	c := &comparison{known: map[pair][]string{}, split: map[*jsonschema.Schema][]*jsonschema.Schema{},
		weights: map[*jsonschema.Schema]int{}, assumed: map[pair]bool{}, evaluated: map[*jsonschema.Schema]*jsonschema.Schema{}, meter: m}
	compare := func() []string {
		if found := c.fits(s.root, writer.(parsed).root, "#"); len(found) > 0 {
			return found
		}
		return c.compareAnchors(s.anchors, writer.(parsed).anchors)
	}
	found := compare()
	for len(found) == 0 && c.refuted && c.charge(len(c.known), 0) {
		c.refuted = false
		maps.DeleteFunc(c.known, func(_ pair, problems []string) bool { return len(problems) == 0 })
		found = compare()
	}
	switch {
	case c.err != nil || c.unmatched != nil:
		return nil, cmp.Or(c.err, c.unmatched)
	case c.steps > maxSteps:
		return []string{fmt.Sprintf("the schemas are too complex to be compared in %d steps", maxSteps)}, nil
	}
	return found[:min(len(found), maxProblems)], nil
}

// comparison decides whether the values that a writer's schema accepts are accepted by a reader's schema. Both are graphs, as
// references may lead back. So each pair is compared once, and a pair that leads to itself fits if nothing else is wrong.
type comparison struct {
	known map[pair][]string
	// assumed has the pairs that are being compared, and whether they have led to themselves. refuted is set if such a pair did not
	// fit after all: others may have been found to fit because of it, so those are compared again.
	assumed map[pair]bool
	refuted bool
	split   map[*jsonschema.Schema][]*jsonschema.Schema
	weights map[*jsonschema.Schema]int
	// evaluated has the results of withEvaluated.
	evaluated map[*jsonschema.Schema]*jsonschema.Schema
	steps     int
	meter     *schema.Meter
	err       error // of the meter
	// unmatched is the error of a pattern that the result depends on.
	unmatched error
}

type pair struct {
	reader, writer *jsonschema.Schema
	aspect         int // whole, or the number of an aspect
}

// whole means everything that a schema says, and numbers from 0 on are its aspects.
const (
	whole       = -1
	aspectCount = 7
)

// compare compares an aspect of what two schemas say themselves, without the schemas that they combine. Each aspect may be
// ensured by another part of the writer's schema. If the types differ, the others are not compared.
func (c *comparison) compare(aspect int, r, w *jsonschema.Schema, path string) []string {
	return [aspectCount]func(r, w *jsonschema.Schema, path string) []string{
		compareTypes, compareValues, c.compareStrings, c.compareNumbers, c.compareArrays, c.compareObjects, c.compareConditions,
	}[aspect](r, w, path)
}

// weight returns the steps for the lists, texts and numbers of a schema.
func (c *comparison) weight(s *jsonschema.Schema) int {
	n, known := c.weights[s]
	if known {
		return n
	}
	const bytesPerStep = 500
	bytes := len(jsonOf(valuesOf(s)))
	for _, name := range slices.Concat(s.Required, slices.Collect(maps.Keys(s.Properties))) {
		n, bytes = n+1, bytes+len(name)
	}
	for name := range s.DependentSchemas {
		n, bytes = n+1, bytes+len(name)
	}
	for name, needed := range s.DependentRequired {
		n, bytes = n+1+len(needed), bytes+len(name)
	}
	for name, needed := range s.Dependencies {
		list, _ := needed.([]string)
		n, bytes = n+1+len(list), bytes+len(name)
	}
	first, _ := items(s)
	n += len(valuesOf(s)) + len(first) + (len(s.AllOf)+len(s.AnyOf)+len(s.OneOf))/pairSteps + (bytes+numberBits(s)*10)/bytesPerStep
	c.weights[s] = n
	return n
}

// charge reports whether the comparison continues.
func (c *comparison) charge(steps, bytes int) bool {
	if c.steps += steps; c.steps <= maxSteps {
		if c.err = c.meter.Charge(bytes); c.err != nil {
			c.steps = maxSteps + 1
		}
	}
	return c.steps <= maxSteps
}

// anything accepts every value.
var anything = &jsonschema.Schema{}

// fits returns what the reader does not accept. path is where it is in the schema.
func (c *comparison) fits(r, w *jsonschema.Schema, path string) []string {
	return c.once(pair{r, w, whole}, func() []string {
		var found []string
		for _, part := range parts(r) {
			found = append(found, c.fits(part, w, path)...)
		}
		for _, options := range [][]*jsonschema.Schema{r.AnyOf, r.OneOf} {
			if len(options) > 0 && !c.fitsOne(options, w, path) {
				found = append(found, path+": none of the alternatives accepts all that was accepted before")
				found = append(found, c.explainChoice(options, w, path)...)
			}
		}
		if len(r.OneOf) > 1 && len(w.AnyOf) > 1 && len(w.OneOf) == 0 && c.charge(len(r.OneOf), 0) && shareType(r.OneOf) {
			found = append(found, path+": anyOf has become oneOf, which rejects values that match several alternatives")
		}
		for i := range aspectCount {
			found = append(found, c.fitsIn(i, r, w, path)...)
			if i == 0 && len(found) > 0 {
				break
			}
		}
		return found
	})
}

// once returns the result of compare, which is called once for each pair.
func (c *comparison) once(p pair, compare func() []string) []string {
	if _, open := c.assumed[p]; open {
		c.assumed[p] = true
		return nil
	}
	if found, ok := c.known[p]; ok || p.reader == p.writer || accepts(p.writer, false) {
		return found
	}
	const perPair, perLevel, perItem = 150, 2 << 10, 200
	weight := c.weight(p.reader) + c.weight(p.writer)
	if !c.charge(pairSteps+weight, perPair+perLevel+perItem*weight) {
		return nil
	}
	c.assumed[p] = false
	found := compare()
	c.refuted = c.refuted || c.assumed[p] && len(found) > 0
	delete(c.assumed, p)
	c.meter.Release(perLevel + perItem*weight)
	found = slices.Clone(found[:min(len(found), maxProblems)])
	for _, problem := range found {
		c.charge(0, 16+len(problem))
	}
	c.known[p] = found
	return found
}

// fitsIn compares one aspect. The writer's values may be limited by what it says itself, by a schema that it includes, or by
// each of its alternatives.
func (c *comparison) fitsIn(aspect int, r, w *jsonschema.Schema, path string) []string {
	return c.once(pair{r, w, aspect}, func() []string {
		found := c.compare(aspect, r, w, path)
		if len(found) == 0 {
			return nil
		}
		included := parts(w)
		for _, part := range included {
			other := c.fitsIn(aspect, r, part, path)
			if len(other) == 0 {
				return nil
			}
			if len(included) == 1 {
				found = other // it says more than that the writer is not limited
			}
		}
		for _, options := range c.alternatives(w) {
			if !slices.ContainsFunc(options, func(o *jsonschema.Schema) bool { return len(c.fitsIn(aspect, r, o, path)) > 0 }) {
				return nil
			}
		}
		return found
	})
}

// matches reports whether a string matches a pattern. One that can't be compiled matches nothing, so that its schema
// can evolve. If a match is too long, the comparison has no result.
func (c *comparison) matches(r jsonschema.Regexp, text string) bool {
	p, bytes := r.(pattern), 0
	if p.backtracking != nil {
		bytes = backtrackingBytes(len(text))
	}
	if !c.charge(1+instructions(p)*(1+len(text))/(maxWork/maxSteps), bytes) {
		return false
	}
	defer c.meter.Release(bytes)
	matches, err := p.match(text)
	if err != nil && p.err == nil {
		c.unmatched = err
	}
	return matches
}

// fitsOne reports whether one of the reader's options accepts all values of the writer, or if the writer has alternatives,
// one for each of them.
func (c *comparison) fitsOne(options []*jsonschema.Schema, w *jsonschema.Schema, path string) bool {
	if slices.ContainsFunc(options, func(r *jsonschema.Schema) bool { return len(c.fits(r, w, path)) == 0 }) {
		return true
	}
	if !c.charge(pairSteps+len(options)/pairSteps, 512) {
		return true
	}
	defer c.meter.Release(512)
	for _, alternatives := range c.alternatives(w) {
		if !slices.ContainsFunc(alternatives, func(o *jsonschema.Schema) bool { return !c.fitsOne(options, o, path) }) {
			return true
		}
	}
	// A part that leads back to w would have been compared already.
	return slices.ContainsFunc(parts(w), func(part *jsonschema.Schema) bool {
		return part != w && c.fitsOne(options, part, path)
	})
}

// shareType reports whether two of the schemas may accept values of the same type.
func shareType(all []*jsonschema.Schema) bool {
	taken := map[string]bool{}
	for _, s := range all {
		if s.Ref != nil && s.Types == nil {
			s = s.Ref
		}
		types := typesOf(&jsonschema.Schema{Types: s.Types})
		types["integer"] = types["integer"] || types["number"]
		for name, accepted := range types {
			if accepted && taken[name] {
				return true
			}
			taken[name] = taken[name] || accepted
		}
	}
	return false
}

// parts returns the schemas that a schema includes.
func parts(s *jsonschema.Schema) []*jsonschema.Schema {
	all := slices.Clone(s.AllOf)
	if s.Ref != nil {
		all = append(all, s.Ref)
	}
	if s.RecursiveRef != nil {
		all = append(all, s.RecursiveRef)
	}
	if s.DynamicRef != nil && s.DynamicRef.Ref != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	return all
}

// alternatives returns the lists of schemas of which each value of s matches one: anyOf, oneOf, and the types if there are
// several.
func (c *comparison) alternatives(s *jsonschema.Schema) [][]*jsonschema.Schema {
	var all [][]*jsonschema.Schema
	for _, options := range [][]*jsonschema.Schema{s.AnyOf, s.OneOf, c.byType(s)} {
		if len(options) > 0 {
			all = append(all, options)
		}
	}
	return all
}

// byType splits a schema of several types into one for each.
func (c *comparison) byType(s *jsonschema.Schema) []*jsonschema.Schema {
	if s.Types == nil || len(s.Types.ToStrings()) < 2 {
		return nil
	}
	if c.split[s] == nil {
		for _, name := range s.Types.ToStrings() {
			one := *s
			one.Types = new(jsonschema.Types)
			one.Types.Add(name)
			c.split[s] = append(c.split[s], &one)
		}
	}
	return c.split[s]
}

// accepts reports whether s is the schema true or false.
func accepts(s *jsonschema.Schema, everything bool) bool {
	return s.Bool != nil && *s.Bool == everything
}

// compareConditions compares not, if, then and else.
func (c *comparison) compareConditions(r, w *jsonschema.Schema, path string) []string {
	var found []string
	if r.Not != nil && (w.Not == nil || len(c.fits(w.Not, r.Not, path)) > 0) {
		found = append(found, path+": values that match \"not\" were accepted")
	}
	if r.If == nil || r.Then == nil && r.Else == nil {
		return found
	}
	same := w.If != nil && len(c.fits(r.If, w.If, path)) == 0 && len(c.fits(w.If, r.If, path)) == 0
	if !same || len(c.fits(or(r.Then), or(w.Then), path)) > 0 || len(c.fits(or(r.Else), or(w.Else), path)) > 0 {
		found = append(found, path+": the condition of \"if\" is new, or asks for more")
	}
	return found
}

// or returns s, or a schema that accepts everything if there is none.
func or(s *jsonschema.Schema) *jsonschema.Schema {
	if s == nil {
		return anything
	}
	return s
}

func at(path, part string) string {
	if len(path) > maxPathBytes {
		return path
	}
	return fmt.Sprintf("%s/%.200s", path, part)
}
