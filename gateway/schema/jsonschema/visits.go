package jsonschema

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/troupe/troupe/gateway/schema"
)

const (
	// maxVisits bounds how often the validator applies a schema to a part of a value. A schema can apply others twice that do the same,
	// so that a few words take for ever.
	maxVisits = 2_000_000
	// maxWork bounds the time for validating a value. The unit is one instruction of a pattern applied to one byte.
	maxWork = 2_000_000_000
	// maxLevels bounds how deep schemas apply others, over all levels of a value. The validator recurses, and a stack overflow ends
	// the process.
	maxLevels = 20_000
	// levelBytes is the validator's stack for a level, which is copied to one of twice the size when it grows.
	levelBytes = 4 << 10
	// partWork is the work of looking at an item or a property.
	partWork = 50
	// equalWork is that of comparing two values without parts. Numbers are parsed for it.
	equalWork = 200
	// A quick survey gives up after quickVisits and one more for each byte of the value, after quickWork, or at quickLevels.
	quickVisits, quickWork, quickLevels = 200, maxWork / 100, 64
)

var (
	errTooManyVisits = fmt.Errorf("the schema applies others to this value more than %d times: there are too many ways through its parts",
		maxVisits)
	errTooDeep     = fmt.Errorf("the schema applies others to this value more than %d levels deep: use fewer references", maxLevels)
	errTooMuchWork = fmt.Errorf("validating the value would take more than %d steps: use shorter strings or simpler patterns", maxWork)
)

// appendApplied appends the schemas that a schema applies to the value itself, except by dynamic references. Some may be nil.
func appendApplied(all []*jsonschema.Schema, s *jsonschema.Schema) []*jsonschema.Schema {
	return appendConditional(append(append(all, s.AllOf...), s.Ref, s.Not), s)
}

// appendConditional appends the schemas that only some values of a schema match. Some may be nil.
func appendConditional(all []*jsonschema.Schema, s *jsonschema.Schema) []*jsonschema.Schema {
	all = append(append(append(all, s.If, s.Then, s.Else), s.AnyOf...), s.OneOf...)
	if len(s.DependentSchemas)+len(s.Dependencies) == 0 { // even an empty map takes its time
		return all
	}
	for _, d := range s.DependentSchemas {
		all = append(all, d)
	}
	for _, d := range s.Dependencies {
		if d, ok := d.(*jsonschema.Schema); ok {
			all = append(all, d)
		}
	}
	return all
}

// survey finds the usage of a validation, with each pair of a schema and a part of the value looked at once.
//
// Remembering the pairs costs more than an ordinary validation, which repeats few of them. So a quick survey comes first. It remembers
// nothing and needs no memory, and finds the same usage unless it gives up.
type survey struct {
	anchors anchors
	meter   *schema.Meter
	// quick marks a quick survey, and visitsLeft is how many more pairs that looks at.
	quick      bool
	visitsLeft int
	// scalar stands for all values without parts, whose usage depends only on the schema.
	scalar *surveyed
	// cycles counts the schemas that have led to themselves for the same value. work and levels are the survey's own.
	cycles, work, levels int
	err                  error
}

// surveyed is what is known of a part of the value. A quick survey has nil instead.
type surveyed struct {
	known map[*jsonschema.Schema]*usage // nil while it is counted
	parts map[member]*surveyed
}

// member is the name or the index of a part.
type member struct {
	name  string
	index int
}

// chargeVisits charges for validating a value whose text has that size, and rejects one that the validator would take long for.
func chargeVisits(s parsed, value any, size int, m *schema.Meter) error {
	u, err := surveyQuickly(s, value, size)
	if err != nil {
		u, err = surveyFully(s, value, m)
	}
	if err != nil {
		return err
	}
	return m.Charge(u.bytes + levelBytes*u.levels)
}

var errNotQuick = errors.New("the validation needs a full survey")

func surveyQuickly(s parsed, value any, size int) (usage, error) {
	v := survey{anchors: s.anchors, quick: true, visitsLeft: quickVisits + size}
	return v.total(s.root, value, nil)
}

func surveyFully(s parsed, value any, m *schema.Meter) (usage, error) {
	defer m.ReleaseTo(m.Used())
	v := survey{anchors: s.anchors, meter: m, scalar: new(surveyed)}
	return v.total(s.root, value, new(surveyed))
}

func (v *survey) total(root *jsonschema.Schema, value any, at *surveyed) (usage, error) {
	u := v.count(root, value, at).below(value)
	v.allows(u)
	return u, v.err
}

// allows reports whether the survey continues.
func (v *survey) allows(u usage) bool {
	switch {
	case v.err != nil:
	case v.quick && (v.visitsLeft < 0 || v.work > quickWork || v.levels > quickLevels):
		v.err = errNotQuick
	case u.visits >= maxVisits:
		v.err = errTooManyVisits
	case max(u.work, v.work) > maxWork:
		v.err = errTooMuchWork
	case max(u.levels, v.levels) > maxLevels:
		v.err = errTooDeep
	}
	return v.err == nil
}

func (v *survey) charge(bytes int) {
	if v.err == nil {
		v.err = v.meter.Charge(bytes)
	}
}

// count returns the usage for applying a schema, which may be nil, to a part of the value.
func (v *survey) count(s *jsonschema.Schema, value any, at *surveyed) (u usage) {
	if s == nil || v.err != nil {
		return u
	}
	v.levels++
	if v.quick {
		v.visitsLeft--
		u = v.addParts(v.countSelf(s, value, at), s, value, at)
	} else {
		u = v.countOnce(s, value, at)
	}
	v.levels--
	return u
}

// countOnce is count for a full survey.
func (v *survey) countOnce(s *jsonschema.Schema, value any, at *surveyed) usage {
	if u, ok := at.known[s]; ok && u != nil {
		return *u
	} else if ok { // the validator ends here
		v.cycles++
		return ownUsage(s)
	}
	if at.known == nil {
		v.charge(200)
		at.known = map[*jsonschema.Schema]*usage{}
	}
	const perPair, perLevel = 100, 1 << 10
	v.charge(perPair + perLevel)
	if !v.allows(usage{}) {
		return usage{}
	}
	defer v.meter.Release(perLevel)
	at.known[s] = nil
	cycles := v.cycles
	u := v.countSelf(s, value, at)
	at.known[s] = &u
	if v.cycles != cycles { // on another way to it, the validator ends elsewhere
		defer delete(at.known, s)
	}
	u = v.addParts(u, s, value, at)
	return u
}

// countSelf returns the usage of a schema and of those that it applies to the same value.
func (v *survey) countSelf(s *jsonschema.Schema, value any, at *surveyed) usage {
	u := ownUsage(s)
	if !v.allows(u) {
		return u
	}
	for _, other := range appendApplied(make([]*jsonschema.Schema, 0, 8), s) {
		v.work += partWork
		if other == nil {
			continue
		}
		u = u.plus(v.count(other, value, at))
		if !v.allows(u) {
			return u
		}
	}
	if s.RecursiveRef != nil || s.DynamicRef != nil {
		u = u.plus(v.countDynamic(s, value, at))
	}
	if value != nil {
		u = u.plus(v.countComparisons(s, value))
	}
	u.work += u.visits // to find cycles, each visit looks at all schemas that have led to it
	return u
}

// countDynamic returns the usage for the dynamic references of a schema, as if each led to its most expensive target.
func (v *survey) countDynamic(s *jsonschema.Schema, value any, at *surveyed) (u usage) {
	all, err := v.anchors.targets(s)
	v.err = cmp.Or(v.err, err)
	for _, targets := range all {
		var most usage
		for _, target := range targets {
			if v.work += partWork; v.allows(most) {
				most = most.or(v.count(target, value, at))
			}
		}
		u = u.plus(most)
	}
	return u
}

// countComparisons returns the usage for const, enum and uniqueItems if they compare values with parts.
func (v *survey) countComparisons(s *jsonschema.Schema, value any) usage {
	size, rounds := 0, 1
	if s.Const != nil {
		size += sizeOf(*s.Const)
	}
	if s.Enum != nil {
		size += sizeOf(s.Enum.Values) - len(s.Enum.Values) // visits has those
	}
	if list, ok := value.([]any); ok && s.UniqueItems {
		if size += sizeOf(list); len(list) <= 20 { // the validator compares each with all before it, and hashes only longer lists
			rounds = max(1, len(list)/2)
		}
	}
	v.work += size * partWork
	return usage{work: size * rounds * equalWork}
}

// sizeOf counts the values in a value, and long texts as several.
func sizeOf(v any) int {
	n := 1
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			n += sizeOf(item)
		}
	case map[string]any:
		for name, item := range v {
			n += len(name)/equalWork + sizeOf(item)
		}
	case string:
		n += len(v) / equalWork
	}
	return n
}

// addParts completes the usage of a schema with that for the properties or items of a value.
func (v *survey) addParts(self usage, s *jsonschema.Schema, value any, at *surveyed) usage {
	if value == nil {
		self.levels++
		return self
	}
	var u usage
	add := func(key member, one any, schemas []*jsonschema.Schema) bool {
		v.work, u.work = v.work+partWork, u.work+partWork
		for _, p := range schemas {
			if p != nil && v.allows(u) {
				u = u.plus(v.countPart(p, at, key, one).below(one))
			}
		}
		return v.allows(u)
	}
	schemas := make([]*jsonschema.Schema, 0, 4)
	switch value := value.(type) {
	case map[string]any:
		matching := patternWork(s)
		for name, one := range value {
			work := matching * (1 + len(name))
			v.work += work
			u = u.plus(usage{work: work, bytes: 32})
			if s.PropertyNames != nil {
				u = u.plus(v.count(s.PropertyNames, nil, v.scalar).below(name))
			}
			if !v.allows(u) || !add(member{name: name}, one, appendPropertySchemas(schemas, s, name)) {
				break
			}
		}
	case []any:
		for i, one := range value {
			if !add(member{index: i}, one, appendItemSchemas(schemas, s, i)) {
				break
			}
		}
	}
	u = u.plus(self)
	u.levels++
	return u
}

// patternWork returns the work of matching one byte of a property's name.
func patternWork(s *jsonschema.Schema) (n int) {
	for p := range s.PatternProperties {
		n += instructions(p)
	}
	return n
}

// countPart returns the usage for applying a schema to a property or an item.
func (v *survey) countPart(s *jsonschema.Schema, of *surveyed, key member, value any) usage {
	switch value.(type) {
	case map[string]any, []any:
	default:
		return v.count(s, nil, v.scalar)
	}
	if v.quick {
		return v.count(s, value, nil)
	}
	if of.parts == nil {
		v.charge(350)
		of.parts = map[member]*surveyed{}
	}
	if of.parts[key] == nil {
		v.charge(100)
		of.parts[key] = new(surveyed)
	}
	return v.count(s, value, of.parts[key])
}

// appendPropertySchemas appends the schemas of a property to an empty list. Some may be nil.
func appendPropertySchemas(all []*jsonschema.Schema, s *jsonschema.Schema, name string) []*jsonschema.Schema {
	all = append(all, s.UnevaluatedProperties)
	if p := s.Properties[name]; p != nil {
		all = append(all, p)
	}
	for pattern, p := range s.PatternProperties {
		if pattern.MatchString(name) {
			all = append(all, p)
		}
	}
	if others, ok := s.AdditionalProperties.(*jsonschema.Schema); ok && len(all) == 1 {
		all = append(all, others)
	}
	return all
}

func appendItemSchemas(all []*jsonschema.Schema, s *jsonschema.Schema, i int) []*jsonschema.Schema {
	all = append(all, s.Contains, s.UnevaluatedItems)
	first, rest := s.PrefixItems, s.Items2020
	switch items := s.Items.(type) {
	case *jsonschema.Schema:
		return append(all, items)
	case []*jsonschema.Schema:
		first = items
		rest, _ = s.AdditionalItems.(*jsonschema.Schema)
	}
	if i < len(first) {
		return append(all, first[i])
	}
	return append(all, rest)
}
