package avro

import (
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// namesCost estimates the memory for the full names in a schema.
func namesCost(v any) int { return 6 * nameBytes(v, 0) }

// nameBytes returns by how much the names in a schema can grow if each gets its namespace. space is the length of the one around it.
func nameBytes(v any, space int) (n int) {
	switch v := v.(type) {
	case string:
		return space
	case []any:
		for _, item := range v {
			n += nameBytes(item, space)
		}
	case map[string]any:
		name, _ := v["name"].(string)
		own, _ := v["namespace"].(string)
		space = max(space, len(own), strings.LastIndexByte(name, '.'))
		for _, item := range v {
			n += nameBytes(item, space)
		}
	}
	return n
}

// parserCost estimates the memory that the library takes for a text, without its names and defaults.
func parserCost(s schema.Shape) int {
	return 16<<10 + 16*s.Bytes + 1200*s.Objects + 500*s.Strings + 100*s.Values
}

// copies estimates the library's copies of a schema: it keeps one of each named type, with all that is defined in it. size is the memory
// of one copy, and depth how many named types nest.
func copies(v any) (all, size, depth int) {
	add := func(part any) {
		a, s, d := copies(part)
		all, size, depth = all+a, size+s+32, max(depth, d)
	}
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			add(item)
		}
	case map[string]any:
		size = 320
		for _, item := range v {
			add(item)
		}
		if kind, _ := v["type"].(string); isNamedKind(kind) {
			all, depth = all+size, depth+1
		}
	}
	return all, size, depth
}
