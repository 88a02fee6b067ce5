package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/http/registry/schema"
)

// codec implements schema.Codec. The JSON is that of Avro's own JSON encoding: a value of a union names its type, as in {"string": "x"},
// bytes are text with a character for each, and logical types are what they are stored as.
type codec struct {
	schema   *avro.Schema
	root     *node
	defaults amount
	// unions is set if arrays or maps hold unions, whose values take a map each.
	unions bool
	// padding is the most that a number grows by as a decimal.
	padding int
}

// Codec implements schema.Schema.
func (s parsed) Codec() (schema.Codec, error) {
	root, err := s.root()
	if err != nil {
		return nil, err
	}
	c := &codec{schema: s.Schema, root: root, defaults: s.defaults}
	c.survey(root, map[*node]bool{})
	return c, nil
}

// rootOf returns the graph of a schema's types. used defines those of its references.
func rootOf(s *avro.Schema, used []*avro.Schema) (*node, error) {
	g := graph{}
	for _, u := range used {
		g.declare(u.Root())
	}
	top := s.Root()
	g.declare(top)
	return g.node(top, "")
}

// survey sets unions and padding.
func (c *codec) survey(n *node, seen map[*node]bool) {
	if n == nil || seen[n] {
		return
	}
	seen[n] = true
	c.unions, c.padding = c.unions || n.item != nil && n.item.kind == "union", max(c.padding, n.padding)
	c.survey(n.item, seen)
	for _, p := range n.parts {
		c.survey(p.node, seen)
	}
}

// Encode implements schema.Codec. Fields that are missing get their defaults, and a union's value may come without its type.
func (c *codec) Encode(text []byte, m *schema.Meter) ([]byte, error) {
	shape := schema.ShapeOf(text)
	if shape.Objects*c.defaults.values > maxFilled {
		return nil, fmt.Errorf("the value may leave out more than %d defaults: split it", maxFilled)
	}
	wrapped := shape.Members
	if c.unions {
		wrapped = shape.Values
	}
	decimals := 4 * (shape.Exponents + shape.Values*c.padding)
	if err := m.Charge(shape.Decoded() + wrapped*mapBytes + decimals + shape.Objects*c.defaults.bytes); err != nil {
		return nil, err
	}
	var v any
	if err := c.schema.DecodeJSON(text, &v, avro.TaggedUnions(), avro.RejectUnknownKeys()); err != nil {
		return nil, err
	}
	return c.schema.Encode(v)
}

// node is a type as Decode and pairs need it.
type node struct {
	name    string // as a union's value names it
	aliases []string
	kind    string
	parts   []part // the fields of a record, the branches of a union
	item    *node  // of an array or a map
	symbols []string
	size    int
	padding int // the bytes that a decimal has however small its number is
}

// part is a field or a branch, with the JSON that stands before its value.
type part struct {
	label   string
	name    string
	aliases []string
	*node
}

// graph has the named types, each with its definition until it is used.
type graph map[string]*named

type named struct {
	definition *avro.SchemaNode
	node       *node
}

func fullName(n *avro.SchemaNode) string {
	if n.Namespace == "" || strings.Contains(n.Name, ".") {
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

// isNamed reports whether a node defines a type with a name.
func isNamed(n *avro.SchemaNode) bool { return isNamedKind(n.Type) && n.Name != "" }

func isNamedKind(kind string) bool {
	return kind == "record" || kind == "error" || kind == "enum" || kind == "fixed"
}

// declare finds the definitions of the named types in a schema.
func (g graph) declare(n *avro.SchemaNode) {
	if isNamed(n) && g[fullName(n)] == nil {
		g[fullName(n)] = &named{definition: n}
	}
	for i := range n.Fields {
		g.declare(&n.Fields[i].Type)
	}
	for i := range n.Branches {
		g.declare(&n.Branches[i])
	}
	for _, one := range []*avro.SchemaNode{n.Items, n.Values} {
		if one != nil {
			g.declare(one)
		}
	}
}

var errUnknownName = errors.New("the schema uses a type that it does not define")

// find returns the full name of a type that a node defines or names. Names without a namespace are first looked for in the one
// around them.
func (g graph) find(n *avro.SchemaNode, space string) string {
	if isNamed(n) {
		return fullName(n)
	}
	if full := space + "." + n.Type; g[full] != nil && !isPrimitive(n.Type) && !strings.Contains(n.Type, ".") {
		return full
	}
	return strings.TrimPrefix(n.Type, ".") // which names a type without a namespace
}

// node returns a type that is used in a namespace. Types that contain themselves make it a cycle.
func (g graph) node(n *avro.SchemaNode, space string) (*node, error) {
	name := g.find(n, space)
	known := g[name]
	if known == nil {
		to := &node{name: name}
		return to, g.fill(to, n, space)
	}
	if known.node == nil {
		known.node = &node{name: name}
		if err := g.fill(known.node, known.definition, namespaceOf(name)); err != nil {
			return nil, err
		}
	}
	return known.node, nil
}

func (g graph) fill(to *node, n *avro.SchemaNode, space string) (err error) {
	to.kind, to.size, to.aliases = n.Type, n.Size, n.Aliases
	if n.LogicalType == "decimal" {
		to.padding = min(max(n.Size, n.Scale/2), 1<<20)
	}
	switch n.Type {
	case "record", "error":
		to.kind = "record"
		for i := range n.Fields {
			field, err := g.node(&n.Fields[i].Type, space)
			if err != nil {
				return err
			}
			to.parts = append(to.parts, part{quoted(n.Fields[i].Name) + ":", n.Fields[i].Name, n.Fields[i].Aliases, field})
		}
	case "union":
		for i := range n.Branches {
			branch, err := g.node(&n.Branches[i], space)
			if err != nil {
				return err
			}
			to.parts = append(to.parts, part{"{" + quoted(branch.name) + ":", branch.name, branch.aliases, branch})
		}
	case "array":
		to.item, err = g.node(n.Items, space)
	case "map":
		to.item, err = g.node(n.Values, space)
	case "enum":
		for _, s := range n.Symbols {
			to.symbols = append(to.symbols, quoted(s))
		}
	case "fixed":
	default:
		if !isPrimitive(n.Type) {
			return fmt.Errorf("%w: %.100q", errUnknownName, n.Type)
		}
	}
	return err
}

func quoted(s string) string {
	text, err := json.Marshal(s)
	if err != nil {
		return `""` // not for a string
	}
	return string(text)
}
