package jsonschema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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
)

var (
	errTooManyVisits = fmt.Errorf("the schema applies others to this value more than %d times: there are too many ways through its parts",
		maxVisits)
	errTooDeep     = fmt.Errorf("the schema applies others to this value more than %d levels deep: use fewer references", maxLevels)
	errTooMuchWork = fmt.Errorf("validating the value would take more than %d steps: use shorter strings or simpler patterns", maxWork)
)

// applied returns the schemas that a schema applies to the value itself, except by dynamic references. Some may be nil.
func applied(s *jsonschema.Schema) []*jsonschema.Schema {
	return slices.Concat(s.AllOf, []*jsonschema.Schema{s.Ref, s.Not}, conditional(s))
}

// conditional returns the schemas that only some values of a schema match. Some may be nil.
func conditional(s *jsonschema.Schema) []*jsonschema.Schema {
	all := slices.Concat([]*jsonschema.Schema{s.If, s.Then, s.Else}, s.AnyOf, s.OneOf)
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

// usage is what the validator takes for applying a schema to a value.
type usage struct {
	// visits includes the values of enums.
	visits, work int
	// perByte is the additional work for each byte, if the value is a string.
	perByte int
	// errors is how many errors it may collect, and bytes their memory if the value is the root.
	errors, bytes int
	// levels is the depth of its recursion.
	levels int
}

// plus adds the usage for the same value.
func (u usage) plus(o usage) usage {
	return usage{u.visits + o.visits, u.work + o.work, u.perByte + o.perByte, u.errors + o.errors, u.bytes + o.bytes,
		max(u.levels, o.levels)}
}

// or returns the usage if either of two schemas is applied.
func (u usage) or(o usage) usage {
	return usage{max(u.visits, o.visits), max(u.work, o.work), max(u.perByte, o.perByte), max(u.errors, o.errors), max(u.bytes, o.bytes),
		max(u.levels, o.levels)}
}

// below returns the usage for a part of a value. Each error has a copy of the path to its part.
func (u usage) below(part any) usage {
	text, _ := part.(string)
	return usage{visits: u.visits, work: u.work + min(u.perByte, maxWork)*len(text), errors: u.errors, bytes: u.bytes + 16*u.errors,
		levels: u.levels}
}

// ownUsage returns the usage of a schema without those that it applies.
func ownUsage(s *jsonschema.Schema) usage {
	u := usage{visits: 1, work: numberBits(s), perByte: 1 + instructions(s.Pattern), errors: 1, bytes: 200 + 32*len(s.Required)}
	if u.work > 0 {
		u.bytes += 400 // the number, written in full
	}
	if s.Enum != nil {
		u.visits += len(s.Enum.Values)
	}
	if s.Format != nil && s.Format.Name == "regex" {
		u.perByte += 5000
	}
	u.work += instructions(s.Pattern) + partWork*(len(s.Dependencies)+len(s.DependentRequired))
	return u
}

// survey finds the usage of a validation, with each pair of a schema and a part of the value looked at once.
type survey struct {
	anchors anchors
	meter   *schema.Meter
	// scalar stands for all values without parts, whose usage depends only on the schema.
	scalar surveyed
	// cycles counts the schemas that have led to themselves for the same value. work and levels are the survey's own.
	cycles, work, levels int
	err                  error
}

// surveyed is a part of the value.
type surveyed struct {
	value any
	known map[*jsonschema.Schema]*usage // nil while it is counted
	parts map[any]*surveyed             // by name or index
}

// chargeVisits charges for validating a value, and rejects one that the validator would take long for.
func chargeVisits(s parsed, value any, m *schema.Meter) error {
	before, v := m.Used(), &survey{anchors: s.anchors, meter: m}
	u := v.count(s.root, &surveyed{value: value}).below(value)
	m.ReleaseTo(before)
	if !v.allows(u) {
		return v.err
	}
	return m.Charge(u.bytes + levelBytes*u.levels)
}

// allows reports whether the survey continues.
func (v *survey) allows(u usage) bool {
	switch {
	case v.err != nil:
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

func (v *survey) count(s *jsonschema.Schema, at *surveyed) usage {
	if s == nil || v.err != nil {
		return usage{}
	}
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
	v.levels++
	defer func() { v.levels-- }()
	if !v.allows(usage{}) {
		return usage{}
	}
	defer v.meter.Release(perLevel)
	at.known[s] = nil
	u, cycles := ownUsage(s), v.cycles
	for _, part := range applied(s) {
		v.work += partWork
		if u = u.plus(v.count(part, at)); !v.allows(u) {
			return u
		}
	}
	u = u.plus(v.countDynamic(s, at)).plus(v.countComparisons(s, at.value))
	u.work += u.visits                        // to find cycles, each visit looks at all schemas that have led to it
	if at.known[s] = &u; v.cycles != cycles { // on another way to it, the validator ends elsewhere
		defer delete(at.known, s)
	}
	u = u.plus(v.countParts(s, at))
	u.levels++
	return u
}

// countDynamic returns the usage for the dynamic references of a schema, as if each led to its most expensive target.
func (v *survey) countDynamic(s *jsonschema.Schema, at *surveyed) (u usage) {
	all, err := v.anchors.targets(s)
	v.err = cmp.Or(v.err, err)
	for _, targets := range all {
		var most usage
		for _, target := range targets {
			if v.work += partWork; v.allows(most) {
				most = most.or(v.count(target, at))
			}
		}
		u = u.plus(most)
	}
	return u
}

// countComparisons returns the usage for const, enum and uniqueItems if they compare values with parts.
func (v *survey) countComparisons(s *jsonschema.Schema, value any) usage {
	size, rounds := 0, 1
	if value != nil && s.Const != nil {
		size += sizeOf(*s.Const)
	}
	if value != nil && s.Enum != nil {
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

// countParts returns the usage for the properties or items of a value.
func (v *survey) countParts(s *jsonschema.Schema, at *surveyed) (u usage) {
	add := func(key, value any, schemas []*jsonschema.Schema) bool {
		v.work, u.work = v.work+partWork, u.work+partWork
		for _, p := range schemas {
			if p != nil && v.allows(u) {
				u = u.plus(v.count(p, v.part(at, key, value)).below(value))
			}
		}
		return v.allows(u)
	}
	switch value := at.value.(type) {
	case map[string]any:
		matching := patternWork(s)
		for name, one := range value {
			work := matching * (1 + len(name))
			v.work += work
			u = u.plus(usage{work: work, bytes: 32}).plus(v.count(s.PropertyNames, &v.scalar).below(name))
			if !v.allows(u) || !add(name, one, propertySchemas(s, name)) {
				break
			}
		}
	case []any:
		for i, one := range value {
			if !add(i, one, itemSchemas(s, i)) {
				break
			}
		}
	}
	return u
}

// patternWork returns the work of matching one byte of a property's name.
func patternWork(s *jsonschema.Schema) (n int) {
	for p := range s.PatternProperties {
		n += instructions(p)
	}
	return n
}

func (v *survey) part(of *surveyed, key, value any) *surveyed {
	switch value.(type) {
	case map[string]any, []any:
	default:
		return &v.scalar
	}
	if of.parts == nil {
		v.charge(250)
		of.parts = map[any]*surveyed{}
	}
	if of.parts[key] == nil {
		v.charge(100)
		of.parts[key] = &surveyed{value: value}
	}
	return of.parts[key]
}

func propertySchemas(s *jsonschema.Schema, name string) []*jsonschema.Schema {
	all := []*jsonschema.Schema{s.UnevaluatedProperties}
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

func itemSchemas(s *jsonschema.Schema, i int) []*jsonschema.Schema {
	all := []*jsonschema.Schema{s.Contains, s.UnevaluatedItems}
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

const (
	// maxDigits is the limit of a number's text and of its exponent, since the validator writes numbers in full.
	maxDigits = 400
	// maxValueDepth is how deep a value may nest.
	maxValueDepth = 500
)

// checkValue refuses values that the validator can't handle.
func checkValue(v any, depth int) error {
	switch v := v.(type) {
	case map[string]any:
		for _, one := range v {
			if err := checkValue(one, depth+1); err != nil {
				return err
			}
		}
	case []any:
		for _, one := range v {
			if err := checkValue(one, depth+1); err != nil {
				return err
			}
		}
	case fmt.Stringer: // a json.Number
		text := v.String()
		_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
		exponent = strings.TrimLeft(exponent, "+-0")
		if len(text) > maxDigits || len(exponent) > 3 || len(exponent) == 3 && exponent > "400" {
			return fmt.Errorf("the number %.40s has more than %d digits", text, maxDigits)
		}
	}
	if depth > maxValueDepth {
		return fmt.Errorf("the value nests more than %d levels", maxValueDepth)
	}
	return nil
}
