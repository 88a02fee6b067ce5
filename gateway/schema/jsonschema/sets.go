package jsonschema

import (
	"bytes"
	"encoding/json"
	"slices"
)

// sortSets sorts the lists of a schema whose order has no meaning.
func sortSets(v any, depth int) {
	if depth > maxDepth { // Parse rejects it, and each level encodes all below it
		return
	}
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			sortSets(item, depth+1)
		}
	case map[string]any:
		for key, value := range v {
			sortSets(value, depth+1)
			if list, ok := value.([]any); ok && slices.Contains([]string{"required", "type", "enum"}, key) {
				sortByJSON(list)
			}
		}
	}
}

// sortByJSON replaces the items of a list by their JSON, so that each is encoded once, and sorts them.
func sortByJSON(list []any) {
	for i, item := range list {
		list[i] = json.RawMessage(jsonOf(item))
	}
	slices.SortFunc(list, func(a, b any) int { return bytes.Compare(a.(json.RawMessage), b.(json.RawMessage)) })
}

// jsonOf returns a value as text that is equal for equal values.
func jsonOf(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		return "" // not for what was decoded from JSON
	}
	return string(text)
}
