package jsonschema

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// Confluent's registry does not check schemas against their metaschema, so schemas in use violate it. This file changes the decoded
// copy so that the compiler accepts it. The stored text stays as it is.

// annotations are the keywords that no value depends on.
var annotations = []string{"title", "description", "examples", "$comment", "deprecated", "readOnly", "writeOnly"}

// tidy rewrites what generators put into a subschema, and the compiler rejects.
func tidy(s map[string]any) {
	for _, key := range []string{"$id", "id"} {
		if id, _ := s[key].(string); strings.HasPrefix(id, "#/") { // often copied, and pointers work without it
			delete(s, key)
		}
	}
	if required, ok := s["required"].([]any); ok && len(required) == 0 {
		delete(s, "required")
	}
}

// repair removes the violations of the metaschema that an error of the compiler names from doc, and reports whether there were any
// that can be removed. Duplicates in lists and invalid annotations can be, and in a stored schema any invalid keyword.
func repair(doc any, err error, stored bool) bool {
	e := new(jsonschema.ValidationError)
	return errors.As(err, &e) && repairCauses(doc, e, stored)
}

func repairCauses(doc any, e *jsonschema.ValidationError, stored bool) (repaired bool) {
	if len(e.Causes) == 0 {
		return repairAt(doc, e, stored)
	}
	for _, cause := range relevantCauses(e) {
		repaired = repairCauses(doc, cause, stored) || repaired
	}
	return repaired
}

func repairAt(doc any, e *jsonschema.ValidationError, stored bool) bool {
	var owner map[string]any // the innermost object on the way
	keyword := ""
	for _, step := range e.InstanceLocation {
		switch v := doc.(type) {
		case map[string]any:
			owner, keyword, doc = v, step, v[step]
		case []any:
			i, _ := strconv.Atoi(step) // the validator has written it
			if i >= len(v) {
				return false
			}
			doc = v[i]
		default:
			return false
		}
	}
	list, isList := owner[keyword].([]any)
	_, hasDuplicates := e.ErrorKind.(*kind.UniqueItems)
	limit, isFlag := map[string]string{"exclusiveMinimum": "minimum", "exclusiveMaximum": "maximum"}[keyword], doc == true
	switch {
	case hasDuplicates && isList:
		seen := map[string]bool{}
		owner[keyword] = slices.DeleteFunc(list, func(item any) bool {
			duplicate := seen[jsonOf(item)]
			seen[jsonOf(item)] = true
			return duplicate
		})
	case owner == nil || !stored && !slices.Contains(annotations, keyword):
		return false
	case isFlag && limit != "" && owner[limit] != nil: // as draft 4 writes it
		owner[keyword] = owner[limit]
	default:
		delete(owner, keyword)
	}
	return true
}

// relevantCauses returns the causes of an error. Of alternatives, that is the one which has got furthest into the value.
func relevantCauses(e *jsonschema.ValidationError) []*jsonschema.ValidationError {
	if _, isChoice := e.ErrorKind.(*kind.AnyOf); !isChoice || len(e.Causes) == 0 {
		return e.Causes
	}
	best := slices.MaxFunc(e.Causes, func(a, b *jsonschema.ValidationError) int { return progress(a) - progress(b) })
	return []*jsonschema.ValidationError{best}
}

// progress measures how far an alternative has got. One for another type of value has got least far.
func progress(e *jsonschema.ValidationError) int {
	for len(e.Causes) > 0 {
		e = e.Causes[0]
	}
	switch e.ErrorKind.(type) {
	case *kind.Type, *kind.Enum:
		return 2 * len(e.InstanceLocation)
	}
	return 2*len(e.InstanceLocation) + 1
}
