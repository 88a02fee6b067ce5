package avro

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// node is a type. Types that contain themselves make a cycle of nodes.
type node struct {
	// name is how a union's value names the type: the full name, or else the kind.
	name, kind string
	// attributes is the object that defines the type, or nil.
	attributes map[string]any
	aliases    []string // full names
	parts      []part   // the fields of a record, the branches of a union
	item       *node    // of an array or a map
	// symbols are those of an enum, as JSON. hasDefault is set if it has one of them as its default.
	symbols    []string
	isSymbol   map[string]bool
	hasDefault bool
	size       int
}

// part is a field or a branch, with the JSON that stands before its value.
type part struct {
	label, name string
	aliases     []string
	attributes  map[string]any
	node        *node
	// defaultValues is how many values the default of a field stands for.
	defaultValues int
}

// ownContents returns the attribute with the contents of a field that is its own type, or "" for other fields.
func (f *part) ownContents() string {
	if kind, _ := f.attributes["type"].(string); f.attributes[contents[kind]] != nil {
		return contents[kind]
	}
	return ""
}

func (n *node) isNamed() bool { return isNamedKind(n.kind) }

func isNamedKind(kind string) bool {
	return kind == "record" || kind == "error" || kind == "enum" || kind == "fixed"
}

func isPrimitive(name string) bool {
	switch name {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string":
		return true
	}
	return false
}

// fullName returns the name that a definition or an alias has in a namespace. A leading dot stands for no namespace.
func fullName(name, space string) string {
	switch last := strings.LastIndexByte(name, '.'); {
	case last == 0:
		return name[1:]
	case last > 0 || space == "":
		return name
	}
	return space + "." + name
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func namespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }

// integer returns an attribute that is a number of 32 bits.
func integer(attribute any) (int, bool) {
	text, _ := attribute.(json.Number)
	n, err := strconv.ParseInt(string(text), 10, 32)
	return int(n), err == nil
}

// decimalDigits is the highest precision with which the library converts numbers.
const decimalDigits = 1 << 16

// decimalOf returns the precision and the scale of attributes that make a type a valid decimal. Avro ignores invalid logical types.
func decimalOf(attributes map[string]any, n *node) (precision, scale int, valid bool) {
	precision, _ = integer(attributes["precision"])
	scale, valid = integer(attributes["scale"])
	_, hasScale := attributes["scale"]
	room := 0
	switch n.kind {
	case "bytes":
		room = decimalDigits
	case "fixed":
		room = min(decimalDigits, int(math.Log10(2)*float64(8*n.size-1)))
	}
	return precision, scale, attributes["logicalType"] == "decimal" && (valid || !hasScale) && 0 < precision && precision <= room &&
		0 <= scale && scale <= precision
}

func quoted(s string) string {
	text, _ := json.Marshal(s) // it can't fail for a string
	return string(text)
}
