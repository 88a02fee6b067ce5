package jsonschema

import "github.com/santhosh-tekuri/jsonschema/v6"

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
