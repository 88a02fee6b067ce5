package jsonschema

import "fmt"

// maxSubschemas limits the objects and booleans of a schema and its references. The compiler's time is quadratic in their number.
const maxSubschemas = 50_000

// cost is the memory for compiling a document.
type cost struct{ kept, temporary, subschemas int }

// charge charges for compiling a document whose long numbers have that many digits.
func (d *documents) charge(doc any, digits int) error {
	c := cost{kept: 16<<10 + digits, temporary: 128<<10 + 20*digits}
	c.add(doc, 0, 0)
	if d.subschemas += c.subschemas; d.subschemas > maxSubschemas {
		return fmt.Errorf("the schema and its references have more than %d objects and booleans", maxSubschemas)
	}
	d.temporary += c.temporary
	return d.meter.Charge(c.kept + c.temporary)
}

// add counts a value. path is the length of its address, which the compiler keeps for each subschema, and builds level by level for
// each value.
func (c *cost) add(v any, depth, path int) {
	c.temporary += 400 + 32*depth + path*(4+depth)/4
	switch v := v.(type) {
	case bool:
		c.addSubschema(path)
	case []any:
		for _, item := range v {
			c.add(item, depth+1, path+len("/1000"))
		}
	case map[string]any:
		for _, key := range []string{"$id", "id"} {
			id, _ := v[key].(string)
			path += escapedLength(id)
		}
		c.addSubschema(path)
		for key, item := range v {
			c.add(item, depth+1, path+1+escapedLength(key))
		}
	}
}

func (c *cost) addSubschema(path int) {
	c.subschemas++
	c.kept += 1000 + 2*path
}

// escapedLength returns at least the length of a text in a URL.
func escapedLength(text string) int {
	n := len(text)
	for _, c := range []byte(text) {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') {
			n += 2
		}
	}
	return n
}
