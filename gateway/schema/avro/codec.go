package avro

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe/troupe/gateway/schema"
)

// codec implements schema.Codec. The JSON is that of Avro's own JSON encoding: a value of a union names its type, as in {"string": "x"},
// bytes are text with a character for each, and logical types are what they are stored as. The readable rendering differs in the
// last of these (logical.go).
type codec struct {
	root *node
	// readable selects the readable forms of logical types.
	readable bool
	logical  map[*node]logical
	// byName has the positions of the fields of all records, the symbols of all enums and the branches of all unions, under each name
	// that a value may use.
	byName map[partName]int
	// firstObject has the first record or map of each union.
	firstObject map[*node]*node
	// filled has the bytes of the fields that a value may leave out.
	filled map[*part][]byte
}

type partName struct {
	of   *node
	name string
}

// Codec implements schema.Schema.
func (s *parsed) Codec() (schema.Codec, error) {
	c := &codec{root: s.root, logical: map[*node]logical{}, byName: map[partName]int{},
		firstObject: map[*node]*node{}, filled: map[*part][]byte{}}
	c.survey(s.root, nil, map[*node]bool{})
	for _, r := range s.records {
		for i := range r.parts {
			c.fill(&r.parts[i])
		}
	}
	return c, nil
}

// Readable implements schema.Readable.
func (c *codec) Readable() schema.Codec {
	readable := *c
	readable.readable = true
	return &readable
}

// Compiled returns the library's form of a schema that this package has parsed. It has all that encoding and decoding need, and lacks
// what only a reader's schema needs for resolution: the aliases of types and the defaults of enums.
func Compiled(of schema.Schema) (compiled *avro.Schema, err error) {
	s := of.(*parsed)
	anyName := avro.WithLaxNames(func(string) error { return nil })
	var known avro.SchemaCache
	if len(s.references) > 0 {
		_, err = known.Parse(bundle(s.references), anyName)
	}
	if err == nil {
		compiled, err = known.Parse(s.text, anyName)
	}
	if err != nil {
		return nil, fmt.Errorf("values of this schema can't be encoded: %.1000v", err)
	}
	return compiled, nil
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

// survey sets logical, byName and firstObject. field is the nearest one around the type, and may name its logical type.
func (c *codec) survey(n *node, field *part, seen map[*node]bool) {
	if n == nil || seen[n] {
		return
	}
	seen[n] = true
	l := logicalOf(n.attributes, n)
	if l.name == "" && field != nil && field.annotated() == n {
		l = logicalOf(field.attributes, n)
	}
	if l = cmp.Or(l, connectTypeOf(n)); l != (logical{}) {
		c.logical[n] = l
	}
	c.survey(n.item, nil, seen)
	for i, p := range n.parts {
		if n.kind == "record" {
			field = &n.parts[i]
		}
		c.survey(p.node, field, seen)
		c.byName[partName{n, p.name}] = i
	}
	switch n.kind {
	case "enum":
		symbols, _ := stringsOf(n.attributes["symbols"])
		for i, symbol := range symbols {
			c.byName[partName{n, symbol}] = i
		}
	case "record":
		for i, f := range n.parts {
			for _, alias := range f.aliases {
				c.addName(n, alias, i)
			}
		}
	case "union":
		c.surveyUnion(n)
	}
}

// surveyUnion adds the other names of branches, unless they are ambiguous: "long.timestamp-millis", and names without their namespace.
func (c *codec) surveyUnion(n *node) {
	claims := map[string][]int{}
	for i, b := range n.parts {
		if name := c.logical[b.node].name; name != "" {
			claims[b.node.kind+"."+name] = append(claims[b.node.kind+"."+name], i)
		}
		if b.node.isNamed() {
			claims[shortName(b.name)] = append(claims[shortName(b.name)], i)
		}
		if takesObject(b.node) && c.firstObject[n] == nil {
			c.firstObject[n] = b.node
		}
	}
	for name, branches := range claims {
		if len(branches) == 1 {
			c.addName(n, name, branches[0])
		}
	}
}

// addName gives a part another name, unless that is taken.
func (c *codec) addName(of *node, name string, position int) {
	if _, taken := c.byName[partName{of, name}]; !taken {
		c.byName[partName{of, name}] = position
	}
}
