package jsonschema

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

var allTypes = []string{"null", "boolean", "number", "integer", "string", "array", "object"}

// typesOf returns the types of the values that a schema may accept, as far as it says itself. A number may be an integer.
func typesOf(s *jsonschema.Schema) map[string]bool {
	names := allTypes
	if s.Types != nil {
		names = s.Types.ToStrings()
	}
	types := map[string]bool{}
	for _, n := range names {
		types[n] = true
	}
	if values := valuesOf(s); values != nil {
		of := map[string]bool{}
		for _, v := range values {
			of[typeOfValue(v)] = true
		}
		maps.DeleteFunc(types, func(n string, _ bool) bool { return !of[n] && !(n == "integer" && of["number"]) })
	}
	return types
}

func typeOfValue(v any) string {
	switch v.(type) {
	case nil:
		return "null"
	case bool:
		return "boolean"
	case string:
		return "string"
	case []any:
		return "array"
	case map[string]any:
		return "object"
	}
	return "number"
}

func compareTypes(r, w *jsonschema.Schema, path string) []string {
	if accepts(r, false) {
		return []string{path + ": nothing is accepted any more"}
	}
	if r.Types == nil {
		return nil
	}
	reads, writes := typesOf(&jsonschema.Schema{Types: r.Types}), typesOf(w)
	for _, t := range allTypes {
		if writes[t] && !reads[t] && !(t == "integer" && reads["number"]) {
			before := "any type"
			if w.Types != nil {
				before = strings.Join(w.Types.ToStrings(), " or ")
			}
			return []string{fmt.Sprintf("%s: the type was %s and is now %s", path, before, strings.Join(r.Types.ToStrings(), " or "))}
		}
	}
	return nil
}

// valuesOf returns the values that a schema lists, or nil if it lists none.
func valuesOf(s *jsonschema.Schema) []any {
	switch {
	case s.Const != nil:
		return []any{*s.Const}
	case s.Enum != nil:
		return s.Enum.Values
	}
	return nil
}

// compareValues compares enum and const.
func compareValues(r, w *jsonschema.Schema, path string) []string {
	reads, writes := valuesOf(r), valuesOf(w)
	if reads == nil {
		return nil
	}
	if writes == nil {
		return []string{path + ": other values than those of the enum were accepted"}
	}
	known := map[string]bool{}
	for _, v := range reads {
		known[jsonOf(v)] = true
	}
	for _, v := range writes {
		if !known[jsonOf(v)] {
			return []string{fmt.Sprintf("%s: the value %.60s was accepted", path, jsonOf(v))}
		}
	}
	return nil
}

func compareStrings(r, w *jsonschema.Schema, path string) []string {
	if valuesOf(w) != nil || !typesOf(w)["string"] {
		return nil // compareValues has seen them
	}
	found := slices.Concat(least(r.MinLength, w.MinLength, path, "minLength"), most(r.MaxLength, w.MaxLength, path, "maxLength"))
	if r.Pattern != nil && (w.Pattern == nil || w.Pattern.String() != r.Pattern.String()) {
		found = append(found, fmt.Sprintf("%s: the pattern %.60q is new", path, r.Pattern))
	}
	return found
}

// least and most compare limits of a count.
func least(r, w *int, path, name string) []string {
	if r != nil && *r > 0 && (w == nil || *w < *r) {
		return []string{fmt.Sprintf("%s: less than %s %d was accepted", path, name, *r)}
	}
	return nil
}

func most(r, w *int, path, name string) []string {
	if r != nil && (w == nil || *w > *r) {
		return []string{fmt.Sprintf("%s: more than %s %d was accepted", path, name, *r)}
	}
	return nil
}

func compareNumbers(r, w *jsonschema.Schema, path string) []string {
	if types := typesOf(w); valuesOf(w) != nil || !types["number"] && !types["integer"] {
		return nil
	}
	var found []string
	if lower(r) != nil && !within(lower(r), r.ExclusiveMinimum != nil, lower(w), w.ExclusiveMinimum != nil, 1) {
		found = append(found, path+": numbers below the minimum were accepted")
	}
	if upper(r) != nil && !within(upper(r), r.ExclusiveMaximum != nil, upper(w), w.ExclusiveMaximum != nil, -1) {
		found = append(found, path+": numbers above the maximum were accepted")
	}
	if r.MultipleOf != nil && (w.MultipleOf == nil || !new(big.Rat).Quo(w.MultipleOf, r.MultipleOf).IsInt()) {
		found = append(found, fmt.Sprintf("%s: numbers that are not a multiple of %.60s were accepted", path, r.MultipleOf.RatString()))
	}
	return found
}

func lower(s *jsonschema.Schema) *big.Rat {
	if s.ExclusiveMinimum != nil {
		return s.ExclusiveMinimum
	}
	return s.Minimum
}

func upper(s *jsonschema.Schema) *big.Rat {
	if s.ExclusiveMaximum != nil {
		return s.ExclusiveMaximum
	}
	return s.Maximum
}

// within reports whether the writer's limit is as strict as the reader's. sign is 1 for a lower and -1 for an upper limit.
func within(r *big.Rat, rExcludes bool, w *big.Rat, wExcludes bool, sign int) bool {
	if w == nil {
		return false
	}
	order := w.Cmp(r) * sign
	return order > 0 || order == 0 && (wExcludes || !rExcludes)
}
