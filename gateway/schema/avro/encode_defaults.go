package avro

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
)

// fill returns the bytes of a field that a value leaves out, or nil if it can't be left out. Parsing has bounded their size and depth.
func (c *codec) fill(f *part) []byte {
	if b, known := c.filled[f]; known {
		return b
	}
	c.filled[f] = nil // a default that contains itself does not fit
	if value, given := f.attributes["default"]; given {
		c.filled[f] = c.appendDefault([]byte{}, f.node, value)
	}
	if c.filled[f] == nil && f.node.kind == "union" && len(f.node.parts) > 0 && f.node.parts[0].node.kind == "null" {
		c.filled[f] = []byte{0}
	}
	return c.filled[f]
}

// appendDefault returns nil if a default does not fit its type. Unlike values, defaults never name the branch of a union.
func (c *codec) appendDefault(to []byte, n *node, value any) []byte {
	list, isList := value.([]any)
	object, isObject := value.(map[string]any)
	switch {
	case to == nil:
		return nil
	case n.kind == "union":
		return c.appendUnionDefault(to, n, value)
	case n.kind == "record" && isObject:
		for i := 0; i < len(n.parts) && to != nil; i++ {
			if item, given := object[n.parts[i].name]; given {
				to = c.appendDefault(to, n.parts[i].node, item)
			} else if b := c.fill(&n.parts[i]); b != nil {
				to = append(to, b...)
			} else {
				return nil
			}
		}
		return to
	case n.kind == "array" && isList:
		return appendBlock(to, list, func(to []byte, item any) []byte { return c.appendDefault(to, n.item, item) })
	case n.kind == "map" && isObject:
		return appendBlock(to, slices.Sorted(maps.Keys(object)), func(to []byte, key string) []byte {
			return c.appendDefault(appendSized(to, key), n.item, object[key])
		})
	case scalarFit(n, value) == encodable:
		return c.appendScalarDefault(to, n, value)
	}
	return nil
}

func appendBlock[T any](to []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	if len(items) > 0 {
		to = binary.AppendVarint(to, int64(len(items)))
	}
	for _, item := range items {
		if to = appendItem(to, item); to == nil {
			return nil
		}
	}
	return append(to, 0)
}

// appendUnionDefault takes the first branch that fits. A text such as "1.5" is a number only if it fits nothing else.
func (c *codec) appendUnionDefault(to []byte, n *node, value any) (asFloat []byte) {
	_, isText := value.(string)
	for i, b := range n.parts {
		all := c.appendDefault(binary.AppendVarint(to, int64(i)), b.node, value)
		switch isFloat := b.node.kind == "float" || b.node.kind == "double"; {
		case all == nil:
		case !isText || !isFloat:
			return all
		case asFloat == nil:
			asFloat = slices.Clone(all[len(to):])
		}
	}
	if asFloat == nil {
		return nil
	}
	return append(to, asFloat...)
}

func (c *codec) appendScalarDefault(to []byte, n *node, value any) []byte {
	text, _ := value.(string)
	number, _ := value.(json.Number)
	switch n.kind {
	case "boolean":
		return appendBoolean(to, value == true)
	case "int", "long":
		if whole, err := parseInteger(n, []byte(number)); err == nil {
			return binary.AppendVarint(to, whole)
		}
		return nil
	case "float", "double":
		f, _ := strconv.ParseFloat(text+string(number), bitsOf(n)) // beyond the range, it is infinite, as in Java
		return appendFloat(to, n, f)
	case "string":
		return appendSized(to, text)
	case "enum":
		return binary.AppendVarint(to, int64(c.byName[partName{n, text}]))
	case "bytes", "fixed":
		b, _ := bytesOf(text)
		l := c.logical[n]
		if _, _, valid := splitBigDecimal(b); l.meaning == bigDecimal && !valid {
			return nil
		}
		return appendBytes(to, n, l.normalize(n, b, lowestDefaultScale))
	}
	return to
}
