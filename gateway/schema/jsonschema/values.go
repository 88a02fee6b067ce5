package jsonschema

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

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

func (c *comparison) compareStrings(r, w *jsonschema.Schema, path string) []string {
	if !typesOf(w)["string"] {
		return nil
	}
	samePattern := r.Pattern == nil || w.Pattern != nil && w.Pattern.String() == r.Pattern.String()
	found := compareLengths(r, w.MinLength, w.MaxLength, path)
	if !samePattern {
		found = append(found, fmt.Sprintf("%s: the pattern %.60q is new", path, r.Pattern))
	}
	return unlessListed(found, w, func(v any) bool {
		text, isString := v.(string)
		length := utf8.RuneCountInString(text)
		return !isString || len(compareLengths(r, &length, &length, path)) == 0 && (samePattern || c.matches(r.Pattern, text))
	})
}

func compareLengths(r *jsonschema.Schema, shortest, longest *int, path string) []string {
	return slices.Concat(least(r.MinLength, shortest, path, "minLength"), most(r.MaxLength, longest, path, "maxLength"))
}

// unlessListed returns what was found about a limit, unless the writer lists its values and each of them is within it.
func unlessListed(found []string, w *jsonschema.Schema, allows func(any) bool) []string {
	if len(found) > 0 && valuesOf(w) != nil && !slices.ContainsFunc(valuesOf(w), func(v any) bool { return !allows(v) }) {
		return nil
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

func (c *comparison) compareNumbers(r, w *jsonschema.Schema, path string) []string {
	if types := typesOf(w); !types["number"] && !types["integer"] {
		return nil
	}
	return unlessListed(compareRanges(r, w, path), w, func(v any) bool {
		text, isNumber := v.(json.Number)
		if !isNumber || !c.charge(1+(numberBits(r)+4*int(digits(text)))/50, 0) {
			return true
		}
		n, ok := new(big.Rat).SetString(text.String())
		only := &jsonschema.Schema{Minimum: n, Maximum: n, MultipleOf: n}
		return ok && len(compareRanges(r, only, path)) == 0
	})
}

func compareRanges(r, w *jsonschema.Schema, path string) []string {
	var found []string
	if !within(lower(r), lower(w), 1) {
		found = append(found, path+": numbers below the minimum were accepted")
	}
	if !within(upper(r), upper(w), -1) {
		found = append(found, path+": numbers above the maximum were accepted")
	}
	if r.MultipleOf != nil && (w.MultipleOf == nil || !new(big.Rat).Quo(w.MultipleOf, r.MultipleOf).IsInt()) {
		found = append(found, fmt.Sprintf("%s: numbers that are not a multiple of %.60s were accepted", path, r.MultipleOf.RatString()))
	}
	return found
}

// bound is a limit of numbers. It has no value if there is none.
type bound struct {
	value     *big.Rat
	exclusive bool
}

func lower(s *jsonschema.Schema) bound { return stricter(s.Minimum, s.ExclusiveMinimum, 1) }
func upper(s *jsonschema.Schema) bound { return stricter(s.Maximum, s.ExclusiveMaximum, -1) }

func stricter(inclusive, exclusive *big.Rat, sign int) bound {
	if a, b := (bound{inclusive, false}), (bound{exclusive, true}); !within(a, b, sign) {
		return a
	}
	return bound{exclusive, true}
}

// within reports whether the writer's limit is as strict as the reader's. sign is 1 for a lower and -1 for an upper limit.
func within(r, w bound, sign int) bool {
	if r.value == nil || w.value == nil {
		return r.value == nil
	}
	order := w.value.Cmp(r.value) * sign
	return order > 0 || order == 0 && (w.exclusive || !r.exclusive)
}
