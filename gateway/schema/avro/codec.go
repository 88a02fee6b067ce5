package avro

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/schema"
)

// codec implements schema.Codec. The JSON is that of Avro's own JSON encoding: a value of a union names its type, as in {"string": "x"},
// bytes are text with a character for each, and logical types are what they are stored as.
type codec struct {
	// schema encodes values. It is nil if err is set.
	schema   *avro.Schema
	err      error
	root     *node
	defaults amount
	// unions is set if arrays or maps hold unions, whose values take a map each.
	unions bool
	// padding is the most that a number grows by as a decimal.
	padding                int
	hasDecimals, hasFloats bool
	// byName has the fields of all records, also by their aliases, and the branches of all unions.
	byName map[partName]*part
}

type partName struct {
	of   *node
	name string
}

// Codec implements schema.Schema. If the library rejects the schema, values can still be decoded.
func (s *parsed) Codec() (schema.Codec, error) { return s.newCodec(), nil }

func (s *parsed) newCodec() *codec {
	c := &codec{root: s.root, defaults: s.defaults, byName: map[partName]*part{}}
	c.survey(s.root, map[*node]bool{})
	anyName := avro.WithLaxNames(func(string) error { return nil })
	var known avro.SchemaCache
	if len(s.references) > 0 {
		_, c.err = known.Parse(bundle(s.references), anyName)
	}
	if c.err == nil {
		c.schema, c.err = known.Parse(s.text, anyName)
	}
	if c.err != nil {
		c.err = fmt.Errorf("values of this schema can't be encoded: %.1000v", c.err)
	}
	return c
}

// Compiled returns the library's form of a schema that this package has parsed. It has all that encoding and decoding need, and lacks
// what only a reader's schema needs for resolution: the aliases of types and the defaults of enums.
func Compiled(s schema.Schema) (*avro.Schema, error) {
	c := s.(*parsed).newCodec()
	return c.schema, c.err
}

// IsBytes reports whether a schema that this package has parsed is the type bytes alone. Confluent's serializers write such a value
// without its length.
func IsBytes(s schema.Schema) bool { return s.(*parsed).root.kind == "bytes" }

// bundle returns one schema that defines the types of many. Parsed one by one, each would get a copy of all that it refers to.
func bundle(texts []string) string {
	var b strings.Builder
	b.WriteString(`{"type":"record","name":"TroupeRegistryReferences__","fields":[{"name":"none","type":"null"}`)
	for i, text := range texts {
		fmt.Fprintf(&b, `,{"name":"reference%d","type":%s}`, i+1, text)
	}
	return b.String() + "]}"
}

// survey sets unions, padding, hasDecimals, hasFloats and byName.
func (c *codec) survey(n *node, seen map[*node]bool) {
	if n == nil || seen[n] {
		return
	}
	seen[n] = true
	c.unions, c.padding = c.unions || n.item != nil && n.item.kind == "union", max(c.padding, paddingOf(n.attributes, n))
	c.hasDecimals = c.hasDecimals || isDecimal(n.attributes, n)
	c.hasFloats = c.hasFloats || n.kind == "float" || n.kind == "double"
	c.survey(n.item, seen)
	for i, p := range n.parts {
		c.byName[partName{n, p.name}] = &n.parts[i]
		for _, alias := range p.aliases {
			c.byName[partName{n, alias}] = cmp.Or(c.byName[partName{n, alias}], &n.parts[i])
		}
		if p.attributes["logicalType"] != nil {
			c.padding = max(c.padding, paddingOf(p.attributes, p.annotated()))
			c.hasDecimals = c.hasDecimals || isDecimal(p.attributes, p.annotated())
		}
		c.survey(p.node, seen)
	}
}

// paddingOf returns the bytes that a decimal has however small its number is.
func paddingOf(attributes map[string]any, n *node) int {
	if _, scale, valid := decimalOf(attributes, n); valid {
		return min(max(n.size, scale/2), 1<<20)
	}
	return 0
}

// Encode implements schema.Codec. Fields that are missing get their defaults, and a union's value may come without its type.
func (c *codec) Encode(text []byte, m *schema.Meter) ([]byte, error) {
	if c.err != nil {
		return nil, c.err
	}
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
	if c.hasDecimals {
		if err := checkDecimals(c.root, nil, v); err != nil {
			return nil, err
		}
	}
	l := losses{text: text, byName: c.byName, members: map[int]int{}}
	if c.hasDecimals || c.hasFloats {
		if err := l.check(c.root, v); err != nil {
			return nil, err
		}
	}
	data, err := c.schema.Encode(v)
	if err == nil && l.doubt != nil {
		err = schema.Doubt{Reason: l.doubt}
	}
	return data, err
}
